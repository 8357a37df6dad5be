// One search: accents and apostrophes, and the mailboxes that are shared with the user.

import { expect, test } from 'vitest';
import { inspect, press } from './dav';
import { changeView, screenshot, useSite, type Login, type Page } from './harness';
import { append, listed, message, newUser, openMail, openMessage, row } from './webmail';

const site = useSite();
const [READ, WRITE] = ['lr', 'lrswikxte'];

type User = Required<Login>;
const share = (owner: User, grantee: User, rights: string) =>
  site.api('PUT', `/accounts/${owner.address}/mailboxes/acl/${grantee.address}`, { rights });
const subjects = async (login: Login, folder?: string) =>
  (await site.messages(login, folder)).map(({ subject }) => subject);
const onDay = (day: number, subject: string) => ({
  raw: message({ subject }),
  date: new Date(Date.UTC(2026, 0, day)),
});

async function search(page: Page, text: string) {
  await page.locator('.wm-search input').fill(text);
  await page.keyboard.press('Enter');
}

async function finds(page: Page, text: string, expected: string[]) {
  await search(page, text);
  await expect.poll(() => listed(page), { message: text }).toEqual(expected);
}

test('accents and the shape of apostrophes do not count, and matches are marked', async () => {
  const user = await newUser(site);
  const [first, second] = ['Réunion de préparation', 'REUNION ANNULEE'];
  await append(site, user, [
    message({ subject: first, text: 'Avec l’équipe, aujourd’hui, pour son œuvre.' }),
    message({ subject: second, from: 'Jérôme Noël <j@example.net>' }),
  ]);
  const page = await openMail(site, user);
  await finds(page, 'from:jerome', [second]);
  await finds(page, 'reunion', [second, first]);
  await finds(page, 'from:noel', [second]);
  await finds(page, 'réunion', [second, first]);
  await finds(page, "l'équipe aujourd'hui oeuvre", [first]);
  const words = ['l’équipe', 'aujourd’hui', 'œuvre'];
  await expect.poll(() => page.locator('.wm-row mark').allTextContents()).toEqual(words);
  await openMessage(page, first);
  const highlighted = () => [...(CSS.highlights.get('match') ?? [])].map(String);
  await expect.poll(() => page.evaluate(highlighted)).toEqual(words);
  await screenshot(page, 'search-folding');
});

test('a search merges the own and the shared mailboxes, and acts in each', async () => {
  const [user, team, boss] = [await newUser(site), await newUser(site), await newUser(site)];
  await append(site, user, [onDay(1, 'Offer 1'), onDay(4, 'Offer 4')]);
  await append(site, team, [onDay(2, 'Offer 2'), onDay(5, 'Offer 5')]);
  await append(site, boss, [onDay(3, 'Offer 3')]);
  await share(team, user, WRITE);
  await share(boss, user, READ);
  const page = await openMail(site, user);
  const all = ['Offer 5', 'Offer 4', 'Offer 3', 'Offer 2', 'Offer 1'];
  const local = ({ address }: User) => address.split('@')[0];
  await finds(page, 'offer mailbox:me', ['Offer 4', 'Offer 1']);
  await finds(page, `in:inbox mailbox:${local(boss)}`, ['Offer 3']);
  await finds(page, 'offer', all);
  expect(await row(page, 'Offer 5').textContent()).toContain(local(team));
  expect(await row(page, 'Offer 3').locator('.wm-flag button').isDisabled()).toBe(true);

  await openMessage(page, 'Offer 2');
  await page.locator('.wm-reader').getByText(`Shared by ${team.address}`).waitFor();
  expect(await listed(page)).toEqual(all);
  await inspect(page, 'search-shared');

  const archive = page.locator('.wm-list').getByRole('button', { name: 'Archive', exact: true });
  for (const subject of ['Offer 5', 'Offer 4', 'Offer 3']) {
    await row(page, subject).getByRole('checkbox').click();
  }
  expect(await archive.count()).toBe(0);
  await row(page, 'Offer 3').getByRole('checkbox').click();
  await archive.click();
  await expect.poll(() => subjects(team)).toEqual(['Offer 2']);
  await expect.poll(() => subjects(user)).toEqual(['Offer 1']);
  expect(await subjects(team, 'Archive')).toEqual(['Offer 5']);
  await press(page, 'Undo');
  await expect
    .poll(async () => (await subjects(team)).length + (await subjects(user)).length)
    .toBe(4);

  const french = await openMail(site, user, '/webmail?q=offer', { language: 'fr' });
  await changeView(french, { phone: true });
  await expect.poll(() => listed(french)).toEqual(all);
  await screenshot(french, 'search-shared-phone');
});

test('a long merged list is scrolled to its end, and selected as a whole', async () => {
  const [user, team] = [await newUser(site), await newUser(site)];
  const days = (first: number) => Array.from({ length: 130 }, (_, index) => first + 2 * index);
  await append(
    site,
    user,
    days(1).map((day) => onDay(day, `Report ${day}`)),
  );
  await append(
    site,
    team,
    days(2).map((day) => onDay(day, `Report ${day}`)),
  );
  await share(team, user, WRITE);
  const page = await openMail(site, user, '/webmail?q=report');
  await page.locator('.wm-heading').getByText('260', { exact: true }).waitFor();
  expect((await listed(page)).slice(0, 3)).toEqual(['Report 260', 'Report 259', 'Report 258']);
  await page.getByRole('checkbox', { name: 'Select all' }).click();
  await page.keyboard.press('#');
  await expect.poll(() => subjects(team, 'Trash')).toHaveLength(130);
  await expect.poll(() => subjects(user, 'Trash')).toHaveLength(130);
  await page.locator('.wm-rows').evaluate((rows) => rows.scrollTo(0, rows.scrollHeight));
  await expect
    .poll(async () => (await listed(page)).slice(-3))
    .toEqual(['Report 3', 'Report 2', 'Report 1']);
});
