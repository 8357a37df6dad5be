// The copy of calendars and contacts from another server. An account behind a proxy plays that server.

import { request } from 'node:https';
import { expect, test } from 'vitest';
import { inspect, press, start } from './dav';
import { calendar, event, shown, WEEK } from './events';
import { useSite, type Site } from './harness';
import { useOutside } from './outside';

const old = await useOutside((asked, response) => {
  const { method, url: path, headers } = asked;
  const target = { host: '127.0.0.1', port: site.node.port('https'), rejectUnauthorized: false };
  const onward = request({ ...target, method, path, headers, agent: false }, (answer) =>
    answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
  );
  asked.pipe(onward.on('error', () => response.destroy()));
});
const site: Site = useSite({ settings: { egress: old.egress } });

test('an owner copies a calendar from another server, and repeats the copy', async () => {
  const there = await start(site, 'calendars', '/contacts');
  const { page, put, stored } = await start(site, 'calendars', WEEK);
  const store = (into: typeof put, title: string, clock: string) =>
    into(`${title}.ics`, calendar(event(title, `26T${clock}00`, 'PT1H')));
  for (const title of ['Choir', 'Swim', 'Yoga']) await store(there.put, title, '1000');
  await press(page, 'Import events');
  await inspect(page, 'calendar-import');
  await page.getByRole('dialog').getByRole('link', { name: 'Storage' }).click();

  const field = (name: string) => page.getByLabel(name, { exact: true });
  const problem = (text: string) => page.locator('.field-error').getByText(text).waitFor();
  await field('Address of the old server').fill(old.url.replace('https', 'http'));
  await field('Login on the old server').fill(there.login.username);
  await field('Password on the old server').fill('wrong');
  await press(page, 'Copy');
  await problem('begins with https://');
  await field('Address of the old server').fill(old.url);
  await press(page, 'Copy');
  await problem('rejected this login');
  await field('Password on the old server').fill(there.login.password);
  await press(page, 'Copy');
  await page.getByText('Entries added: 3').waitFor();

  await store(there.put, 'Choir', '1800');
  await store(there.put, 'Swim', '1200');
  await store(put, 'Swim', '1400');
  await press(page, 'Copy');
  for (const text of ['Updated: 1', 'Already here: 1', /Swim.* was also changed/])
    await page.getByText(text).waitFor();
  await page.evaluate(() => scrollTo(0, 0));
  await inspect(page, 'calendar-import-server');
  expect((await stored()).match(/20410326T\d{4}/g)?.sort()).toEqual(
    ['1000', '1400', '1800'].map((clock) => `20410326T${clock}`),
  );
  await page.goto(WEEK);
  await shown(page, 'Yoga').waitFor();
});
