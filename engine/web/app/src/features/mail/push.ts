// Subscribes this browser to the announcement of new mail (RFC 8620 §7.2), which `worker.js` shows.
//
// The subscription belongs to the session, and lasts exactly as long. It counts as being in effect only
// when the server has it as verified, and for the URL that the browser has now.

import { endPush, pause } from '@/api';
import { installWorker } from '@/features/offline/worker';
import { checked, getSession, jmap, type GetResponse, type SetResponse } from '@/jmap';
import { createStore } from '@/store';

/** The longest wait for the browser's push service, and again for the verification code. */
const SERVICE_MAX_MS = 30_000;
/** The channel on which the worker passes the verification code on. */
const CHANNEL = 'push-verification';

type PushState = 'off' | 'unsupported' | 'starting' | 'on' | 'failed';
export const pushState = createStore<PushState>('off');

interface Subscription {
  id: string;
  deviceClientId: string;
  verificationCode: string | null;
}

interface Verification {
  pushSubscriptionId: string;
  verificationCode: string;
}

const canPush = () =>
  'serviceWorker' in navigator && 'PushManager' in window && 'locks' in navigator;

async function inTime<T>(promise: Promise<T>): Promise<T> {
  const done = await Promise.race([promise.then((value) => ({ value })), pause(SERVICE_MAX_MS)]);
  if (!done) throw new Error('The push service does not answer.');
  return done.value;
}

/** The server never returns the URL of a subscription, so a digest of it serves as the name. */
async function nameOf({ endpoint }: PushSubscription) {
  const digest = await crypto.subtle.digest('SHA-256', new TextEncoder().encode(endpoint));
  return btoa(String.fromCharCode(...new Uint8Array(digest)));
}

const stored = async () => (await jmap<GetResponse<Subscription>>('PushSubscription/get')).list;
const change = async (args: object) =>
  checked(await jmap<SetResponse<Subscription>>('PushSubscription/set', args));

async function destroy(all: Subscription[]) {
  if (all.length > 0) await change({ destroy: all.map(({ id }) => id) });
}

async function create(made: PushSubscription) {
  const channel = new BroadcastChannel(CHANNEL);
  try {
    // The code can arrive before the response. The URL is new, so no other code comes to it.
    const arrival = new Promise<Verification>((resolve) => {
      channel.onmessage = ({ data }: MessageEvent<Verification>) => resolve(data);
    });
    const device = {
      deviceClientId: await nameOf(made),
      url: made.endpoint,
      keys: made.toJSON().keys,
      types: ['EmailDelivery'],
      announcesMail: true,
    };
    await change({ create: { device } });
    const { pushSubscriptionId, verificationCode } = await inTime(arrival);
    await change({ update: { [pushSubscriptionId]: { verificationCode } } });
  } finally {
    channel.close();
  }
}

async function subscribe() {
  if (pushState.get() !== 'on') pushState.set('starting');
  const [{ pushKey }, { pushManager }] = await Promise.all([getSession(), installWorker()]);
  const [all, present] = await Promise.all([stored(), inTime(pushManager.getSubscription())]);
  const name = present && (await nameOf(present));
  if (all.some((one) => one.deviceClientId === name && one.verificationCode)) return;
  pushState.set('starting');
  // The present URL may be another user's, or one that the push service has forgotten.
  await Promise.all([destroy(all), inTime(endPush())]);
  const options = { userVisibleOnly: true, applicationServerKey: pushKey };
  await create(await inTime(pushManager.subscribe(options)));
}

async function reach(isOn: boolean): Promise<PushState> {
  if (isOn && Notification.permission === 'granted') {
    await subscribe();
    return 'on';
  }
  if (await inTime(endPush())) await destroy(await stored());
  return 'off';
}

let wanted = false;
let isWaiting = false;

/** Makes the subscription agree with the setting and the browser's permission. Tabs take turns. */
export function syncPush(isOn: boolean) {
  wanted = isOn;
  if (!('Notification' in window) || !canPush()) return pushState.set('unsupported');
  if (isWaiting) return;
  isWaiting = true;
  const run = async () => {
    isWaiting = false;
    pushState.set(await reach(wanted));
  };
  navigator.locks.request('push', run).catch(() => {
    isWaiting = false;
    pushState.set(wanted ? 'failed' : 'off');
  });
}
