// The navigation, the search, completion of addresses, and what fits a laptop and a phone.

import type { Locator } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import { axe, overflow, screenshot, settled, useSite, type Login, type Page } from './harness';

const site = useSite({ accounts: 1 });
const DOMAIN = 'bakery.test';
const LAPTOP = { width: 1366, height: 768 };
const ACCOUNTS = 17;
let [boss, marie, desk] = [] as Required<Login>[];

beforeAll(async () => {
  await site.api('POST', '/domains', { name: DOMAIN, plan: 'large' });
  boss = await site.createAccount(`boss@${DOMAIN}`, { role: 'domain-administrator' });
  marie = await site.createAccount(`marie@${DOMAIN}`, { real_name: 'Marie Dupré' });
  desk = await site.createAccount(`desk@${DOMAIN}`);
  for (let number = 5; number <= ACCOUNTS; number++) {
    await site.api('POST', '/accounts', { address: `user${number}@${DOMAIN}`, password: null });
  }
  // An account of another customer, which the bakery must never be offered.
  await site.createAccount(`martin@${site.domain}`);
  await site.api('POST', '/aliases', { address: `orders@${DOMAIN}`, destinations: [desk.address] });
});

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last();
const menu = (page: Page) => page.getByRole('navigation', { name: 'Navigation' });
const tabs = (page: Page) => page.getByRole('navigation', { name: 'Related pages' });
const search = (page: Page) => page.getByRole('search').getByRole('combobox');
const options = (page: Page) => page.getByRole('listbox').getByRole('option');
const chosen = (page: Page, name: string) => page.getByRole('option', { name, selected: true });
const links = (within: Locator) => within.getByRole('link').allInnerTexts();
const cutCrumbs = (page: Page) =>
  page
    .locator('.crumbs li > :not(svg)')
    .evaluateAll((all) =>
      all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.textContent),
    );

/** Whether all of an element is in the window, and nothing covers or clips its corners. */
const isInView = (element: Locator) =>
  element.evaluate((node) => {
    const { left, top, right, bottom } = node.getBoundingClientRect();
    const inset = 4;
    return (
      node.contains(document.elementFromPoint(left + inset, top + inset)) &&
      node.contains(document.elementFromPoint(right - inset, bottom - inset))
    );
  });

test('an owner has ten entries with Mail first, and related screens are tabs', async () => {
  const page = await site.signIn(marie, `/accounts/${marie.username}`);
  const entries = await links(menu(page));
  expect(entries[0]).toBe('Mail');
  expect(entries.length).toBeLessThanOrEqual(10);
  expect(await menu(page).locator('.nav-title').allInnerTexts()).toEqual([
    'Mail handling',
    'Settings',
  ]);
  const entry = menu(page).getByRole('link', { name: 'Storage and backups' });
  await entry.click();
  await tabs(page).getByRole('link', { name: 'Backups' }).click();
  await page.getByRole('heading', { name: 'Backups', level: 1 }).waitFor();
  expect(await links(tabs(page))).toEqual(['Storage', 'Restore mail', 'Backups']);
  expect(await entry.getAttribute('aria-current')).toBe('page');
  await axe(page);
  await screenshot(page, 'navigation-owner');
});

test('the navigation of an operator fits a laptop in every section', async () => {
  const page = await site.signIn('operator');
  await page.setViewportSize(LAPTOP);
  const paths = ['/operator', `/customers/${DOMAIN}`, `/domains/${DOMAIN}`];
  for (const path of [...paths, `/accounts/${marie.username}`]) {
    await page.goto(path);
    await settled(page);
    expect((await links(menu(page))).length, path).toBeLessThanOrEqual(18);
    expect(await isInView(menu(page).getByRole('link').last()), path).toBe(true);
    expect(await search(page).count(), path).toBe(1);
    await screenshot(page, `navigation-${path.split('/')[1]}`);
  }
});

test('an account has one set of pages, to which its former URLs lead', async () => {
  const page = await site.signIn(boss, `/domains/${DOMAIN}/accounts`);
  const home = `/accounts/${marie.username}`;
  await page.getByRole('link', { name: marie.address }).click();
  await page.waitForURL(home);
  await tabs(page).getByRole('link', { name: 'Administration' }).click();
  await button(page, 'Delete the account').waitFor();
  await menu(page).getByRole('link', { name: 'Addresses' }).click();
  for (const name of ['Send as', 'Disposable addresses']) {
    await page.getByRole('heading', { name, exact: true }).waitFor();
  }
  await axe(page);
  await screenshot(page, 'navigation-addresses');
  expect(await cutCrumbs(page)).toEqual([]);
  // The administrator of one customer goes straight to it.
  expect(await links(menu(page))).not.toContain('Customers');
  await menu(page).getByRole('link', { name: 'My organisation' }).click();
  await page.waitForURL(`/customers/${DOMAIN}`);
  for (const [before, now] of [
    ['', '/administration'],
    ['?tab=password', '/security'],
    ['?tab=limits', '/administration?tab=limits'],
  ]) {
    await page.goto(`/domains/${DOMAIN}${home}${before}`);
    await expect.poll(() => page.url()).toBe(`${site.url}${home}${now}`);
  }

  const own = await site.signIn(marie, `${home}/addresses`);
  await own.getByRole('heading', { name: 'Disposable addresses', exact: true }).waitFor();
  await settled(own);
  expect(await own.getByRole('heading', { name: 'Send as' }).count()).toBe(0);
  await own.goto(`${home}/administration`);
  await own.getByRole('heading', { name: 'No access' }).waitFor();
});

test('the search leads to accounts, aliases, customers and screens by keyboard', async () => {
  const page = await site.signIn('operator', '/operator/queue');
  const type = async (text: string) => {
    await page.keyboard.press('Control+k');
    await page.keyboard.type(text);
  };
  await type('dupre');
  await chosen(page, marie.address).waitFor();
  await axe(page);
  await screenshot(page, 'navigation-search');
  await page.keyboard.press('Enter');
  await page.waitForURL(`/accounts/${marie.username}`);
  await settled(page);

  await type('vacation');
  await chosen(page, 'Automatic replies').waitFor();
  await page.keyboard.press('Enter');
  await page.waitForURL(`/accounts/${marie.username}/auto-replies`);
  await settled(page);

  await type(DOMAIN);
  await chosen(page, `${DOMAIN} Customer`).waitFor();
  await page.keyboard.press('ArrowDown');
  await chosen(page, `${DOMAIN} Domain`).waitFor();
  await page.keyboard.press('Escape');
  await expect.poll(() => search(page).getAttribute('aria-expanded')).toBe('false');

  await type('orders@');
  await chosen(page, `orders@${DOMAIN}`).waitFor();
  await page.keyboard.press('Enter');
  await page.getByRole('dialog', { name: `orders@${DOMAIN}` }).waitFor();
});

test('an owner on a phone finds screens, and no accounts', async () => {
  const page = await site.signIn(marie, `/accounts/${marie.username}`, { phone: true });
  await search(page).fill('desk');
  await page.getByText('Nothing matches').waitFor();
  await search(page).fill('password');
  await chosen(page, 'Security').waitFor();
  await screenshot(page, 'navigation-search-phone');
  await chosen(page, 'Security').click();
  await page.waitForURL('**/security');
  expect(await overflow(page)).toBe(0);
});

test('destinations are completed and understood, and a click opens the alias', async () => {
  const page = await site.signIn(boss, `/domains/${DOMAIN}/aliases`);
  const [dialog, address] = [page.getByRole('dialog'), `team@${DOMAIN}`];
  const field = dialog.getByLabel('Destinations', { exact: true });
  const chips = () => dialog.locator('.chip').allInnerTexts();
  await button(page, 'New alias').click();
  await dialog.getByLabel('Address', { exact: true }).fill('team');
  await field.fill('mar');
  await chosen(page, marie.address).waitFor();
  expect(await options(page).count()).toBe(1);
  await axe(page);
  await screenshot(page, 'navigation-completion');
  await field.press('Escape');
  await field.press('i');
  await chosen(page, marie.address).waitFor();
  await field.press('Enter');
  await field.fill(`user5, Front Desk <${desk.address}>; "Lee, Ann" <ann@elsewhere.test>`);
  expect(await chips()).toEqual([marie.address, 'user5', desk.address, 'ann@elsewhere.test']);
  await button(page, 'Create').click();
  await dialog.waitFor({ state: 'detached' });
  const destinations = [marie.address, `user5@${DOMAIN}`, desk.address, 'ann@elsewhere.test'];
  expect(await site.api('GET', `/aliases/${address}`)).toMatchObject({ destinations });

  await button(page, address).click();
  await page.getByRole('dialog', { name: address }).waitFor();
  expect(await chips()).toEqual(destinations);
});

test('an owner completes a forward by a name in the address book', async () => {
  const page = await site.signIn(desk, `/accounts/${desk.username}/forwarding`);
  await page.getByLabel('Forward to', { exact: true }).pressSequentially('Marie Du');
  await chosen(page, marie.address).click();
  await button(page, `Remove ${marie.address}`).waitFor();
});

test.each([
  ['en', 'nearly full', 'New account'],
  ['fr', 'presque pleine', 'Nouveau compte'],
] as const)(
  'a laptop shows the row menu and the buttons, in %s',
  async (language, full, create) => {
    const [account] = site.accounts;
    const path = `/accounts/${account.username}`;
    await site.api('PATCH', path, { quota: 1_000_000 });
    await site.send({ to: account.address, text: 'Bread and butter.\n'.repeat(1000) });
    const { used_bytes } = await site.api<{ used_bytes: number }>('GET', path);
    await site.api('PATCH', path, { quota: used_bytes + 500 });
    const page = await site.signIn('operator', '/domains', { language });
    await page.setViewportSize(LAPTOP);
    const row = page.getByRole('row', { name: site.domain });
    await row.getByText(full).waitFor();
    await settled(page);
    const frame = page.locator('.table-frame');
    expect(await frame.evaluate((node) => node.scrollWidth - node.clientWidth)).toBe(0);
    // The one field of the list filters it, and the search is in the top bar.
    expect(await page.getByRole('main').getByRole('searchbox').count()).toBe(1);
    await screenshot(page, `navigation-domains-${language}`);
    for (const width of [LAPTOP.width, 950]) {
      await page.setViewportSize({ ...LAPTOP, width });
      expect(await isInView(row.locator('.actions button')), `${width}`).toBe(true);
    }

    await page.goto(`/domains/${DOMAIN}/accounts`);
    await button(page, create).click();
    for (const height of [LAPTOP.height, 500]) {
      await page.setViewportSize({ ...LAPTOP, height });
      const submit = page.getByRole('dialog').locator('[type=submit]');
      expect(await isInView(submit), `${height}`).toBe(true);
      await screenshot(page, `navigation-dialog-${language}-${height}`);
    }
  },
);

test('a phone shows each account in two lines, and the filters behind a button', async () => {
  const view = { language: 'fr', phone: true } as const;
  const page = await site.signIn(boss, `/domains/${DOMAIN}/accounts`, view);
  const rows = page.locator('tbody tr');
  await expect.poll(() => rows.count()).toBe(ACCOUNTS);
  await axe(page);
  await screenshot(page, 'navigation-accounts-phone');
  expect(await cutCrumbs(page)).toEqual([]);
  const boxes = await rows.evaluateAll((all) =>
    all.map((row) => row.getBoundingClientRect()).map(({ height, bottom }) => ({ height, bottom })),
  );
  expect(Math.max(...boxes.map(({ height }) => height))).toBeLessThanOrEqual(68);
  expect(boxes.filter(({ bottom }) => bottom <= 740).length).toBeGreaterThanOrEqual(4);
  expect(await page.evaluate(() => document.documentElement.scrollHeight)).toBeLessThan(1800);
  expect(await overflow(page)).toBe(0);

  const username = rows.getByText(marie.username);
  expect(await username.isVisible()).toBe(false);
  await button(page, `En savoir plus sur ${marie.address}`).click();
  await username.waitFor();

  const filter = page.locator('.filter select').first();
  expect(await filter.isVisible()).toBe(false);
  await button(page, 'Filtres').click();
  await page.locator('th.sortable button').first().waitFor();
  await filter.selectOption('disabled');
  await button(page, 'Filtres (1)').waitFor();
  await expect.poll(() => rows.count()).toBe(0);
});
