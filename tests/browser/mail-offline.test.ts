// Installation, and reading offline on the user's own device.

import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, connect, type AddressInfo, type Socket } from 'node:net';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import {
  axe,
  fakeClock,
  screenshot,
  settled,
  signIn,
  useSite,
  waitFor,
  type Page,
  type View,
} from './harness';
import { PAGES } from './server';
import { append, imap, message, newUser, openMessage, row } from './webmail';

const pages = mkdtempSync(join(tmpdir(), 'pages-'));
cpSync(PAGES, pages, { recursive: true });
afterAll(() => rmSync(pages, { recursive: true }));
const site = useSite({ pages });

/** A network that can fail, for the service worker too. It leads to the `http` listener. */
async function network() {
  const sockets = new Set<Socket>();
  let state: 'up' | 'down' | 'silent' = 'up';
  const keep = (socket: Socket) => (sockets.add(socket), socket.on('error', () => undefined));
  const relay = createServer((client) => {
    keep(client);
    if (state === 'down') client.destroy();
    if (state === 'up')
      client.pipe(keep(connect(site.node.port('http'), '127.0.0.1'))).pipe(client);
  }).listen(0, '127.0.0.1');
  await once(relay, 'listening');
  const set = (next: typeof state) => {
    state = next;
    sockets.forEach((socket) => socket.destroy());
  };
  onTestFinished(() => (set('down'), void relay.close()));
  return { set, url: `http://localhost:${(relay.address() as AddressInfo).port}` };
}

/** All that the browser stores for the site, apart from the files of the application. */
const stored = (page: Page) =>
  page.evaluate(async () => {
    const texts = [JSON.stringify([localStorage, sessionStorage, await indexedDB.databases()])];
    for (const name of (await caches.keys()).filter((one) => !one.startsWith('pages-'))) {
      for (const entry of await (await caches.open(name)).matchAll())
        texts.push(await entry.text());
    }
    return texts.join();
  });
const erased = (page: Page) =>
  waitFor('the erasure', async () => !/Secret/.test(await stored(page)));
const ownSwitch = (page: Page) => page.getByText(/my own device|est le mien/);

async function device(path: string, view: View = {}) {
  const [user, net] = [await newUser(site), await network()];
  await append(site, user, [
    message({ subject: 'Secret plan', text: 'Meet at noon.' }),
    message({ subject: 'Secret ticket', html: '<p>Seat <b>42</b></p>' }),
  ]);
  await append(site, user, [message({ subject: 'Thrown away' })], 'Trash');
  const page = await site.open(net.url + path, view);
  await signIn(page, user);
  return { user, net, page };
}

async function ownDevice(view: View = {}) {
  const made = await device('/webmail/settings', view);
  await ownSwitch(made.page).click();
  await made.page.getByText(/can be read offline|est lisible hors/).waitFor({ timeout: 60_000 });
  expect(await stored(made.page)).toContain('<b>42</b>');
  return made;
}

async function signOut(page: Page) {
  await page.locator('.button.user').click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await page.locator('[name=password]').waitFor();
}

test('the application has a manifest with icons, and an unmarked device keeps no mail', async () => {
  const { page } = await device('/webmail');
  await openMessage(page, 'Secret plan');
  const devtools = await page.context().newCDPSession(page);
  const { errors, data = '' } = await devtools.send('Page.getAppManifest');
  const { display, icons } = JSON.parse(data);
  expect([errors, display, icons.length]).toEqual([[], 'standalone', 3]);
  for (const { src, sizes } of icons) {
    const size = await page.evaluate(async (url) => {
      const { width, height } = await createImageBitmap(await (await fetch(url)).blob());
      return `${width}x${height}`;
    }, src);
    expect(size).toBe(sizes);
  }
  await page.goto(new URL('?q=Secret', page.url()).href);
  await settled(page);
  expect(await stored(page)).not.toContain('Secret');
});

test('recent mail is read offline, and the screen catches up afterwards', async () => {
  const { page, net, user } = await ownDevice();
  await axe(page);
  await screenshot(page, 'offline-settings');
  net.set('down');
  await page.goto(`${net.url}/webmail`);
  await page.getByRole('link', { name: /^Trash/ }).click();
  await page.getByText('This is not available offline.').waitFor();
  await page.getByRole('link', { name: /^Inbox/ }).click();
  await (await openMessage(page, 'Secret plan')).getByText('Meet at noon.').waitFor();
  await (await openMessage(page, 'Secret ticket')).frameLocator('iframe').getByText('42').waitFor();
  await axe(page);
  await screenshot(page, 'offline-reading');
  await imap(site, user, async (client) => {
    await client.mailboxOpen('INBOX');
    await client.messageDelete({ subject: 'Secret plan' });
  });
  await append(site, user, [message({ subject: 'Meanwhile' })]);
  net.set('up');
  await row(page, 'Meanwhile').waitFor();
  await page.locator('.webmail-offline').waitFor({ state: 'detached' });
  await waitFor('the copy to follow', async () => {
    const text = await stored(page);
    return text.includes('Meanwhile') && !text.includes('Meet at noon');
  });
  await signOut(page);
  expect(await stored(page)).not.toMatch(/Secret|device-owner/);
});

test('a phone starts from its copy on a silent network, until the copy expires', async () => {
  const { page, net } = await ownDevice({ phone: true, dark: true, language: 'fr' });
  await screenshot(page, 'offline-settings-phone');
  net.set('silent');
  await page.goto(`${net.url}/webmail`);
  await (await openMessage(page, 'Secret plan')).getByText('Meet at noon.').waitFor();
  net.set('down');
  await axe(page);
  await screenshot(page, 'offline-reading-phone');
  await page.goto('about:blank');
  await fakeClock(page).setFixedTime(Date.now() + 31 * 86_400_000);
  await page.goto(`${net.url}/webmail`);
  await erased(page);
});

test('signing out offline erases the mail in all tabs, and ends the session later', async () => {
  const { page, net } = await ownDevice();
  const [{ name, value }] = await page.context().cookies();
  const headers = { cookie: `${name}=${value}` };
  const direct = `http://127.0.0.1:${site.node.port('http')}/api/v1/session`;
  net.set('down');
  const other = await page.context().newPage();
  await other.goto(`${net.url}/webmail`);
  await row(other, 'Secret plan').waitFor();
  await signOut(page);
  await page.getByText('Your mail has been erased').waitFor();
  await other.waitForURL('**/sign-in');
  expect(await stored(page)).not.toContain('Secret');
  await axe(page);
  await screenshot(page, 'offline-signed-out');
  await Promise.all([other.close(), page.goto('about:blank')]);
  expect((await fetch(direct, { headers })).status).toBe(200);
  net.set('up');
  await page.goto(`${net.url}/webmail`);
  await page.locator('[name=password]').waitFor();
  expect((await fetch(direct, { headers })).status).toBe(401);
});

test('a revoked session erases the copy, and so does removing the mark', async () => {
  const { page, net, user } = await ownDevice();
  net.set('down');
  await site.api('DELETE', `/sessions?account=${user.username}`);
  net.set('up');
  await erased(page);
  await page.reload();
  await signIn(page, user);
  await waitFor('a new copy', async () => (await stored(page)).includes('Secret'));
  await ownSwitch(page).click();
  await erased(page);
});

test("another user's session erases the copy and the mark", async () => {
  const { page, net } = await ownDevice();
  const { username, password } = await newUser(site);
  await page.goto('about:blank');
  await page.request.post(`${net.url}/api/v1/session`, {
    data: { username, password },
    headers: { 'X-Requested-With': 'estafette' },
  });
  await page.goto(`${net.url}/webmail`);
  await page.locator('.app h1').waitFor();
  expect(await stored(page)).not.toMatch(/Secret|device-owner/);
});

test('a new release replaces the stored one', async ({ skip }) => {
  const { page, net } = await ownDevice();
  const edit = (name: string, from: string, to: string) =>
    writeFileSync(join(pages, name), readFileSync(join(pages, name), 'utf8').replace(from, to));
  edit('index.html', '<body>', '<body id="next">');
  edit('worker.js', '"id":"', '"id":"next');
  const served = await (await page.request.get(net.url)).text();
  skip(!served.includes('"next"'), 'A release build embeds its pages.');
  await page.reload();
  await page.locator('body#next').waitFor();
  // Requests at the moment of the change must not hold it up.
  await page.evaluate(async () => {
    const registration = await navigator.serviceWorker.ready;
    const watch = () =>
      registration.installing?.addEventListener('statechange', async () => {
        for (let count = 0; count < 20; count++) await fetch('/api/v1/session').catch(() => {});
      });
    registration.addEventListener('updatefound', watch);
    watch();
  });
  await waitFor('the old files to go', async () => {
    const names = (await page.evaluate(() => caches.keys())).filter((one) => /^pages/.test(one));
    return names.length === 1 && names[0].startsWith('pages-next');
  });
  net.set('down');
  await page.goto(`${net.url}/webmail`);
  await page.locator('body#next .wm-row').first().waitFor();
});

test("an offline tab restarts when it meets another user's session", async () => {
  const [{ page, net }, other] = [await ownDevice(), await newUser(site)];
  await append(site, other, [message({ subject: 'Unrelated' })]);
  net.set('down');
  await page.goto(`${net.url}/webmail`);
  await openMessage(page, 'Secret plan');
  // Cookies do not depend on the port.
  await page.request.post(`http://localhost:${site.node.port('http')}/api/v1/session`, {
    data: { username: other.username, password: other.password },
    headers: { 'X-Requested-With': 'estafette' },
  });
  await Promise.all([page.waitForEvent('load'), net.set('up')]);
  await row(page, 'Unrelated').waitFor();
  expect(await page.locator('.wm-message').count()).toBe(0);
  expect(await stored(page)).not.toMatch(/Secret|device-owner/);
  const status = await imap(site, other, (client) => client.status('INBOX', { unseen: true }));
  expect(status).toMatchObject({ unseen: 1 });
});
