// The service worker, which lets the application start without a connection, and announces new mail.
//
// It holds the files of one release and nothing of a user, and leaves the API, JMAP and DAV alone.
// A push has all that its notification shows; `features/mail/push.ts` makes the subscription.
// The start page comes from the server whenever that answers, so a new release applies at once.
// scripts/pack.js puts `RELEASE` before this text, which makes each release a new worker.

const PREFIX = 'pages-';
const CACHE = PREFIX + RELEASE.id;
const START_PAGE = '/webmail';
/** The screens that are of use offline. */
const SCREENS = /^\/(webmail(\/.*)?|sign-in)?$/;
const FILES = new Set([...RELEASE.assets, '/mail/frame']);
/** After this time without a response, the stored start page is shown. */
const START_MAX_MS = 4000;
const FILE_MAX_MS = 60_000;
/**
 * Requests that bypass the worker, in browsers that have static routes. In Chromium, one that wakes
 * the old worker while the new one takes over leaves the new one waiting.
 */
const ROUTES = ['/api/*', '/jmap/*', '/dav/*'].map((pathname) => ({
  condition: { urlPattern: { pathname } },
  source: 'network',
}));

/** Fetches one file at a time, which leaves the other connections to the page. */
async function install() {
  const cache = await caches.open(CACHE);
  for (const path of [START_PAGE, ...FILES]) {
    const mode = path.startsWith('/assets/') ? 'default' : 'reload';
    await cache.add(new Request(path, { cache: mode, signal: AbortSignal.timeout(FILE_MAX_MS) }));
  }
  // During an upgrade, the nodes of a cluster serve different releases.
  const named = (await (await stored(START_PAGE)).text()).match(/\/assets\/[\w.-]+/g);
  if (!named.every((path) => FILES.has(path))) throw new Error('The release has changed.');
  await self.skipWaiting();
}

async function activate() {
  const old = (await caches.keys()).filter((name) => name.startsWith(PREFIX) && name !== CACHE);
  await Promise.all([...old.map((name) => caches.delete(name)), self.clients.claim()]);
}

const stored = (path) => caches.match(path, { cacheName: CACHE, ignoreVary: true });

async function startPage(request) {
  const fresh = fetch(request);
  const late = new Promise((resolve) => setTimeout(resolve, START_MAX_MS));
  const response = await Promise.race([fresh, late]).catch(() => undefined);
  return response?.status < 500 ? response : ((await stored(START_PAGE)) ?? fresh);
}

self.addEventListener('install', (event) => {
  event.waitUntil(install());
  event.addRoutes?.(ROUTES);
});
self.addEventListener('activate', (event) => event.waitUntil(activate()));
self.addEventListener('fetch', (event) => {
  const { request } = event;
  const { origin, pathname } = new URL(request.url);
  if (request.method !== 'GET' || origin !== location.origin) return;
  if (FILES.has(pathname)) {
    event.respondWith(stored(pathname).then((response) => response ?? fetch(request)));
  } else if (request.mode === 'navigate' && SCREENS.test(pathname)) {
    event.respondWith(startPage(request));
  }
});

/** The open windows of the webmail, beginning with the one that had the focus last. */
async function webmailWindows() {
  const all = await self.clients.matchAll({ type: 'window', includeUncontrolled: true });
  return all.filter(({ url }) => /^\/webmail(\/|$)/.test(new URL(url).pathname));
}

/** Safari ends a subscription whose pushes show nothing, even while the page is in front. */
async function mustShow() {
  const subscription = await self.registration.pushManager.getSubscription();
  return /^https:\/\/[^/]*\.push\.apple\.com\//.test(subscription?.endpoint ?? '');
}

async function receive(message) {
  if (message['@type'] === 'PushVerification') {
    // The page that has just subscribed is waiting for it, so the user need not be told.
    const channel = new BroadcastChannel('push-verification');
    channel.postMessage(message);
    return channel.close();
  }
  if ((await webmailWindows()).some(({ focused }) => focused) && !(await mustShow())) return;
  const { newMail = [], team } = message;
  for (const { id: bareId, sender, subject } of newMail) {
    // The pages put the ID of a shared account before the IDs of its emails.
    const id = team ? `${team.accountId}_${bareId}` : bareId;
    const title = (sender || location.host) + (team ? ` → ${team.name}` : '');
    // With the tag, a message that is pushed again replaces its notification.
    const options = { body: subject, tag: id, icon: '/icon-192.png', data: { email: id } };
    await self.registration.showNotification(title, options);
  }
}

/** An open page navigates by itself, because loading another would interrupt a draft. */
async function openEmail(id) {
  const [path, [page]] = [`/webmail?email=${encodeURIComponent(id)}`, await webmailWindows()];
  if (!page) return self.clients.openWindow(path);
  page.postMessage({ open: path });
  return page.focus();
}

self.addEventListener('push', (event) => event.waitUntil(receive(event.data?.json() ?? {})));
self.addEventListener('notificationclick', (event) => {
  const { notification } = event;
  notification.close();
  if (notification.data?.email) event.waitUntil(openEmail(notification.data.email));
});
