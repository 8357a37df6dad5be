import { useSyncExternalStore } from 'react';

/** A value outside the component tree. `use` subscribes a component to it. */
export function createStore<T>(initial: T) {
  let value = initial;
  const listeners = new Set<() => void>();
  const get = () => value;
  const subscribe = (listener: () => void) => {
    listeners.add(listener);
    return () => void listeners.delete(listener);
  };
  const set = (next: T) => {
    value = next;
    listeners.forEach((listener) => listener());
  };
  return { get, set, subscribe, use: () => useSyncExternalStore(subscribe, get) };
}

/** Reads what `remember` has kept. Storage may be switched off. */
export function recall(key: string): string | null {
  try {
    return localStorage.getItem(key);
  } catch {
    return null;
  }
}

/**
 * Keeps a value in this browser, if it allows that: an unsaved draft, or the language and the theme
 * for the sign-in page. Preferences belong on the server.
 */
export function remember(key: string, value: string) {
  try {
    localStorage.setItem(key, value);
  } catch {
    // The value then lasts until the page is closed.
  }
}

/** Removes a value that `remember` has kept. */
export function forget(key: string) {
  try {
    localStorage.removeItem(key);
  } catch {
    // Without storage there is nothing to remove.
  }
}
