// The event stream (RFC 8620 §7.3), which all listeners of the page share.

import { api, deviceOwner, watchdog } from '@/api';
import { getSession, reloadSession, sharedAccounts } from './client';

const PING_SECONDS = 30;
const BACKOFF_MS = { min: 1000, max: 30_000 };

/** Receives the account that has changed, as `accountOf` names it. */
type Listener = (account: string) => void;

const listeners = new Set<{ types: string[]; listener: Listener; shared: boolean }>();
let source: EventSource | undefined;
let timer: ReturnType<typeof setTimeout> | undefined;
let silence: ReturnType<typeof watchdog> | undefined;
let backoff = BACKOFF_MS.min;

function notify(account: string, changed?: string[]) {
  for (const { types, listener, shared } of [...listeners]) {
    if (account && !shared) continue;
    if (!changed || types.some((type) => changed.includes(type))) listener(account);
  }
}

const notifyShared = () => sharedAccounts.get()?.forEach((_, account) => notify(account));
// Other rights show other folders and emails.
sharedAccounts.subscribe(notifyShared);

/** Tells every listener that anything may have changed. */
export function notifyAll() {
  notify('');
  notifyShared();
}

function close() {
  silence?.stop();
  clearTimeout(timer);
  source?.close();
  source = undefined;
}

function connectIn(delayMs: number) {
  clearTimeout(timer);
  timer = setTimeout(() => void connect(), delayMs);
}

function retry() {
  close();
  // A stream does not tell why it failed. If the session has ended, this erases the offline copy.
  if (deviceOwner.get()) void api.GET('/session');
  connectIn(backoff);
  backoff = Math.min(2 * backoff, BACKOFF_MS.max);
}

async function connect() {
  const session = await getSession().catch(() => undefined);
  close();
  if (listeners.size === 0) return;
  if (!session) return retry();
  const url = session.eventSourceUrl
    .replace('{types}', '*')
    .replace('{closeafter}', 'no')
    .replace('{ping}', String(PING_SECONDS));
  // A connection can die silently, so missing pings end it.
  silence = watchdog();
  silence.signal.onabort = retry;
  const expectPing = () => silence?.reset(2500 * PING_SECONDS);
  source = new EventSource(url);
  source.onerror = retry;
  source.onopen = () => {
    backoff = BACKOFF_MS.min;
    expectPing();
    // Anything may have changed while there was no stream.
    notifyAll();
  };
  source.addEventListener('ping', expectPing);
  source.addEventListener('state', ({ data }: MessageEvent<string>) => {
    const { changed } = JSON.parse(data) as { changed: Record<string, object> };
    expectPing();
    for (const [id, states] of Object.entries(changed)) {
      if (id === session.accountId) notify('', Object.keys(states));
      else if (sharedAccounts.get()?.has(id)) notify(id, Object.keys(states));
      else void reloadSession();
    }
  });
}

globalThis.addEventListener?.('online', () => listeners.size > 0 && connectIn(0));

/**
 * Calls `listener` when objects of these types may have changed in the user's own account, or with
 * `shared` in any. Returns what ends that.
 */
export function onChange(types: string[], listener: Listener, { shared = false } = {}): () => void {
  const entry = { types, listener, shared };
  if (listeners.add(entry).size === 1 && !source) connectIn(0);
  return () => {
    listeners.delete(entry);
    if (listeners.size === 0) close();
  };
}
