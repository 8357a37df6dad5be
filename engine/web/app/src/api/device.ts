// Whose device this is, and the storage of the copy that its owner can read offline.
//
// The copy is one cache. A writer opens it before it asks the server for anything, and a cache that
// has been deleted stays unreachable, so a late response cannot bring back an erased copy.

import { createStore, forget, recall, remember } from '@/store';

const OWNER_KEY = 'device-owner';
const COPY = 'offline-copy';
/** A device that stays offline never learns of a revocation, so its copy expires. */
const COPY_MAX_MS = 30 * 86_400_000;

/** Whether the copy stands in for the server. */
export const isOffline = createStore(false);

/** Browsers offer service workers and caches only with HTTPS. */
export const canKeepCopy = () => 'caches' in globalThis && 'serviceWorker' in navigator;

/** The username of the user who has marked this device as their own. */
export const deviceOwner = createStore(recall(OWNER_KEY));

globalThis.addEventListener?.('storage', () => deviceOwner.set(recall(OWNER_KEY)));

/** Erases the copy, and leaves the mark, so that the owner's next session makes a new one. */
export async function eraseCopy() {
  // A browser that refuses storage has no copy.
  await globalThis.caches?.delete(COPY).catch(() => undefined);
}

/**
 * Starts the application anew, because it shows the copy of a user who is no longer signed in. IDs
 * are unique only within an account, so the URL is dropped too.
 */
export async function leaveCopy() {
  await eraseCopy();
  location.replace('/');
}

/** Marks the device, or with null removes the mark. Either erases the copy. */
export async function setDeviceOwner(username: string | null) {
  forget(OWNER_KEY);
  await eraseCopy();
  if (username) remember(OWNER_KEY, username);
  deviceOwner.set(recall(OWNER_KEY));
}

/** Ends this browser's push subscription, and closes its notifications. False if there is none. */
export async function endPush() {
  const registration = await navigator.serviceWorker?.getRegistration();
  const subscription = await registration?.pushManager?.getSubscription();
  if (!registration || !subscription) return false;
  for (const shown of await registration.getNotifications()) shown.close();
  await subscription.unsubscribe();
  return true;
}

/** Opens the copy for writing, if the device is this user's. */
export async function openCopy(username: string) {
  return recall(OWNER_KEY) === username ? caches.open(COPY) : undefined;
}

/** Reads an entry of the copy. */
export async function readCopy<T>(path: string): Promise<T | undefined> {
  if (!recall(OWNER_KEY)) return undefined;
  const entry = await caches.match(path, { cacheName: COPY }).catch(() => undefined);
  return entry?.json() as Promise<T> | undefined;
}

/** The entry that lets the application start. */
export const START_ENTRY = '/start';

/** Reads a member of the start entry. Erases a copy that has expired. */
export async function readStart<T>(name: 'access' | 'session'): Promise<T | undefined> {
  const start = await readCopy<{ savedAt: number } & Record<typeof name, T>>(START_ENTRY);
  if (!start || Date.now() - start.savedAt < COPY_MAX_MS) return start?.[name];
  await eraseCopy();
  return undefined;
}
