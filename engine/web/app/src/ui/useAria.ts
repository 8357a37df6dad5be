// React Aria is a fifth of the script, and no screen needs it until a menu or a dialog opens.

import { createStore } from '@/store';
import { useEffect } from 'react';
import { attempt } from './overlays';

const loaded = createStore<typeof import('./aria') | null>(null);
const load = async () => loaded.set(await import('./aria'));

/** Loads React Aria at the user's first input, so that the first menu opens without delay. */
export function preloadAria() {
  for (const input of ['pointermove', 'pointerdown', 'keydown']) {
    // A failure is reported when a component needs the result.
    addEventListener(input, () => void load().catch(() => undefined), { once: true });
  }
}

/** Returns React Aria's components, or null until they are loaded. */
export function useAria(needed = true) {
  const aria = loaded.use();
  useEffect(() => {
    if (needed && !aria) void attempt(load);
  }, [needed, aria]);
  return aria;
}
