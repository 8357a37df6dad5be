// A group that acts as a mailing list, and the page on which a member unsubscribes.

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { afterAll, expect, test } from 'vitest';
import { axe, overflow, screenshot, useSite, waitFor, type Page } from './harness';

const PHONE = { language: 'fr', dark: true, phone: true } as const;
const READER = 'reader@elsewhere.test';
const GONE = 'gone@elsewhere.test';

/** A relay host that refuses one address, and keeps the paths of the unsubscribe links. */
const paths: string[] = [];
const relay = createServer((socket) => {
  let isData = false;
  const say = (reply: string) => socket.write(`${reply}\r\n`);
  say('220 relay');
  createInterface(socket)
    .on('error', () => undefined)
    .on('line', (line) => {
      paths.push(...(line.match(/\/unsubscribe\/\w+/) ?? []));
      if (isData && line !== '.') return;
      isData = line === 'DATA';
      if (isData) say('354 go on');
      else say(line.includes(GONE) ? '550 5.1.1 User unknown' : '250 ok');
    });
});
await once(relay.listen(0, '127.0.0.1'), 'listening');
afterAll(() => void relay.close());

const site = useSite({
  accounts: 1,
  settings: {
    relay: { host: `127.0.0.1:${(relay.address() as AddressInfo).port}` },
    public: { hostname: 'mail.hoster.test' },
  },
});

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });

async function check(page: Page, name: string) {
  await axe(page);
  expect(await overflow(page)).toBe(0);
  await screenshot(page, `mailing-list-${name}`);
}

test('a member unsubscribes, and the owner sees who has left', async () => {
  const [news] = site.accounts;
  const home = `/accounts/${news.username}`;
  await site.api('PATCH', `${home}/members`, { add: [READER, GONE, 'stays@elsewhere.test'] });
  const page = await site.signIn(news, `${home}/forwarding`);
  await page.getByText('Act as a mailing list').click();
  await button(page, 'Save the mailing list').click();
  const stored = () => site.api<{ removed: object[] }>('GET', `${home}/mailing-list`);
  await expect.poll(stored).toMatchObject({ enabled: true });
  for (const node of site.nodes) await node.api('GET', `${home}/mailing-list`);

  await site.send({ to: news.address, subject: 'News' });
  const path = await waitFor('a copy', async () => paths[0]);
  const phone = await site.open(path, PHONE);
  await phone.getByText(news.address).waitFor();
  await check(phone, 'unsubscribe-phone');
  const member = await site.open(path);
  await check(member, 'unsubscribe');
  await button(member, 'Unsubscribe').click();
  await member.getByRole('heading', { name: 'You are unsubscribed' }).waitFor();
  await waitFor('both removals', async () => (await stored()).removed.length === 2);

  await page.reload();
  await page.getByRole('row', { name: GONE }).getByText('User unknown').waitFor();
  await page.getByRole('row', { name: 'Unsubscribed' }).waitFor();
  await check(page, 'removed');
  await button(page, `Actions for ${GONE}`).click();
  await page.getByRole('menuitem', { name: 'Forget the removal' }).click();
  await button(page, 'Forget the removal').click();
  await expect.poll(stored).toMatchObject({ removed: [{ reason: 'unsubscribed' }] });
});
