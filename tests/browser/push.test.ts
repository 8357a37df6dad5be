// The notification of new mail by Web Push. Firefox subscribes and decrypts; the service is ours.

import { afterAll, expect, test } from 'vitest';
import { watch } from './checks';
import { screenshot, signIn, useSite, waitFor, type Page } from './harness';
import { startPushService } from './push-service';
import { append, callJmap, message, newUser } from './webmail';

const service = await startPushService();
afterAll(service.stop);
const { state } = service;
const site = useSite({ settings: { egress: service.egress } }, 'firefox', service.preferences);

/** A service worker accepts `localhost`, but no self-signed certificate. */
const at = (path: string) => `http://localhost:${site.node.port('http')}${path}`;
const toggle = (page: Page) => page.getByText('Notifications of new mail', { exact: true }).click();
const inEffect = (page: Page) =>
  page.getByText('even while the webmail is closed').waitFor({ timeout: 60_000 });

const shown = (page: Page) =>
  page.evaluate(async () => {
    const all = await (await navigator.serviceWorker.ready).getNotifications();
    return all.map(({ title, body }) => `${title}: ${body}`);
  });

async function subscriptions(page: Page) {
  return (await callJmap<{ list: unknown[] }>(page, 'PushSubscription/get', {})).list.length;
}

async function subscribed() {
  const user = await newUser(site);
  await waitFor('the push connection', () => state.isConnected);
  const before = new Set(state.channels);
  const page = await site.open(at('/webmail/settings'));
  await signIn(page, user);
  await toggle(page);
  await inEffect(page);
  const [channel] = [...state.channels].filter((one) => !before.has(one));
  return { user, page, channel };
}

test('new mail is announced while the webmail is closed, and nothing else is', async () => {
  const { user, page } = await subscribed();
  await screenshot(page, 'push-setting');
  expect(await shown(page)).toEqual([]);
  await page.reload();
  await inEffect(page);
  const [context, before] = [page.context(), state.posted];
  await page.close();

  await append(site, user, [message({ subject: 'Pills' })], 'Junk');
  await append(site, user, [{ raw: message({ subject: 'Mine' }), flags: ['\\Seen'] }]);
  await site.send({ from: 'Zoë Martin <zoe@example.net>', to: user.address, subject: 'Déjeuner' });
  await waitFor('the push', () => state.posted > before && state.acknowledged >= state.posted);

  // This screen is no part of the webmail, so it announces nothing itself.
  const other = await context.newPage();
  watch(other, site.problems);
  await other.goto(at(`/accounts/${user.username}`));
  await expect.poll(() => shown(other)).toEqual(['Zoë Martin: Déjeuner']);
  expect(state.posted - before).toBe(1);
});

test('the switch and the sign-out end the subscription', async () => {
  const { page, channel } = await subscribed();
  await toggle(page);
  await expect.poll(() => subscriptions(page)).toBe(0);
  await expect.poll(() => state.channels.has(channel)).toBe(false);
  const others = state.channels.size;
  await toggle(page);
  await inEffect(page);
  expect([await subscriptions(page), state.channels.size]).toEqual([1, others + 1]);
  await page.locator('.button.user').click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await page.locator('[name=password]').waitFor();
  await expect.poll(() => state.channels.size).toBe(others);
});

test('a subscription that the push service has forgotten is replaced', async () => {
  const { user, page, channel } = await subscribed();
  state.channels.delete(channel);
  const others = state.channels.size;
  await site.send({ to: user.address, subject: 'Unannounced' });
  await waitFor('the end of the subscription', async () => (await subscriptions(page)) === 0);
  await page.reload();
  await inEffect(page);
  expect([await subscriptions(page), state.channels.size]).toEqual([1, others + 1]);
});
