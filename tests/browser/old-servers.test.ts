// The move of a whole server, from its creation to its deletion. A second node is the old server.

import { readFileSync, rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { FILTER } from './dkim';
import { axe, changeView, overflow, screenshot, useSite, waitFor, type Page } from './harness';
import { startNodes, type Node } from './server';

const PLAINTEXT = { login: { allow_plaintext: true } };
const site = useSite({ accounts: 1, settings: { ...PLAINTEXT, filter: { dns: FILTER.dns } } });
const old: Node[] = [];
const PAGE = '/operator/old-servers/legacy';
const PASSWORD = 'the password of the old server';
const DOMAINS = ['one.test', 'two.test', 'three.test', 'four.test'];
const [ANN, BOB, EVE] = ['ann@one.test', 'bob@two.test', 'eve@two.test'];

beforeAll(async () => {
  await startNodes(old, { accounts: 1, settings: PLAINTEXT });
  for (const name of DOMAINS) {
    await site.cli('domain', 'create', name, '--plan', 'large', '--state', 'preparing');
    const administrator = ['--administrator-address', `chief@${name}`];
    await old[0].cli('domain', 'create', name, '--plan', 'large', ...administrator);
  }
  for (const address of [ANN, BOB, EVE]) {
    await old[0].api('POST', '/accounts', { address, password: PASSWORD });
    await site.api('POST', '/accounts', { address, password: null });
  }
  // A move does not copy sharing rights.
  const mailboxes = `/accounts/${BOB}/mailboxes`;
  await old[0].api('POST', mailboxes, { name: 'Offers' });
  await old[0].api('PUT', `${mailboxes}/acl/${EVE}`, { mailbox: 'Offers', rights: 'lr' });
});
afterAll(async () => {
  await old[0].kill();
  rmSync(old[0].folder, { recursive: true });
});

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last();
const dialog = (page: Page) => page.locator('[role=dialog], [role=alertdialog]');
const answer = (page: Page, name: string) =>
  dialog(page).getByRole('button', { name, exact: true }).click();
const field = (page: Page, name: string) => dialog(page).locator(`[name=${name}]`);
const stage = (page: Page, name: string) =>
  page.locator('.page-head').getByText(name, { exact: true }).waitFor();
const bar = (page: Page, name: string) => page.locator('.move-bar', { hasText: name });
const progress = () =>
  site.api<{ phase: string; parallel: number }>('GET', '/old-servers/legacy/progress');
/** A proxied login teaches the password with which the account is then moved. */
const logIn = (username: string) => site.messages({ username, password: PASSWORD });

async function inspect(page: Page, name: string) {
  await axe(page);
  await screenshot(page, `old-servers-${name}`);
}

async function inspectOnPhone(page: Page, name: string) {
  await changeView(page, { phone: true });
  await inspect(page, `${name}-phone`);
  expect(await overflow(page)).toBeLessThanOrEqual(0);
  await changeView(page, {});
}

test('the operator finds the page, names a server and adds its domains', async () => {
  const page = await site.signIn('operator');
  await page.getByRole('search').getByRole('combobox').fill('cpanel');
  await page.getByRole('option', { name: /Old servers/ }).click();
  await page.getByText('No old servers').waitFor();
  await button(page, 'Add an old server').click();
  await field(page, 'name').fill('Not valid');
  await field(page, 'host').fill('127.0.0.1');
  await field(page, 'imap').selectOption('none');
  await field(page, 'imap_port').fill(`${old[0].port('imap')}`);
  await field(page, 'pop3').selectOption('off');
  await field(page, 'submission').selectOption('off');
  await field(page, 'smtp_port').fill(`${old[0].port('smtp')}`);
  await answer(page, 'Save');
  await dialog(page).locator('[name=name][aria-invalid=true]').waitFor();
  await inspect(page, 'create');
  await field(page, 'name').fill('legacy');
  await answer(page, 'Save');
  await page.getByText('estafette old-server inventory legacy').waitFor();
  await inspect(page, 'empty');

  await button(page, 'Add domains').click();
  await field(page, 'domains').fill([...DOMAINS, 'missing.test'].join('\n'));
  await answer(page, 'Add');
  await dialog(page)
    .getByRole('row', { name: /missing\.test/ })
    .waitFor();
  await inspect(page, 'refused');
  await field(page, 'domains').fill(DOMAINS.join(', '));
  await answer(page, 'Add');
  await stage(page, 'Preparing');
  await page.getByRole('link', { name: 'two.test' }).first().click();
  await page.getByText('This domain belongs to the old server').waitFor();
  expect(await button(page, 'Edit').count()).toBe(0);
  await inspect(page, 'domain');
  await page.getByRole('link', { name: 'legacy' }).click();
  await page.waitForURL(PAGE);
});

test('the check names its findings and remedies', async () => {
  const page = await site.signIn('operator', PAGE);
  await button(page, 'Run the check').click();
  await page.getByText('The check has failed').waitFor();
  const spf = page.locator('.card', { has: page.getByRole('heading', { name: /^SPF/ }) }).first();
  await spf.getByText('Error', { exact: true }).waitFor();
  await inspect(page, 'check');
  await inspectOnPhone(page, 'check');

  const downloading = page.waitForEvent('download');
  await spf.getByRole('button', { name: 'Download' }).click();
  expect(readFileSync(await (await downloading).path(), 'utf8')).toMatch(/^two\.test.*v=spf1/m);
  await spf.getByRole('button', { name: 'Show the list' }).click();
  await dialog(page).getByRole('searchbox').fill('four');
  await waitFor('one subject', async () => (await dialog(page).locator('tbody tr').count()) === 1);
  await inspect(page, 'subjects');
});

test('a move starts against the check only if the operator insists', async () => {
  const page = await site.signIn('operator', PAGE);
  await button(page, 'Take over mail and logins').click();
  await answer(page, 'Take over mail and logins');
  await stage(page, 'Not started');
  await logIn(ANN);
  await logIn(BOB);
  await button(page, 'Start the move').click();
  await dialog(page).getByText('The check').first().waitFor();
  expect(await button(page, 'Start').isDisabled()).toBe(true);
  await field(page, 'parallel').fill('3');
  await dialog(page).getByText('Start although the check has not passed').click();
  await inspect(page, 'start');
  await answer(page, 'Start');
  await stage(page, 'Moving');
  await page.getByText('as soon as their users have logged in').waitFor();
  await bar(page, 'Accounts served here').getByText('6 of 7').waitFor();
  expect((await progress()).parallel).toBe(3);

  await button(page, 'Pause').click();
  await stage(page, 'Paused');
  expect((await progress()).phase).toBe('paused');
  await button(page, 'Limit the load').click();
  await field(page, 'parallel').fill('5');
  await answer(page, 'Save');
  await waitFor('the new limit', async () => (await progress()).parallel === 5);
  await button(page, 'Resume').click();
  await stage(page, 'Moving');

  await button(page, 'Show').click();
  await page.getByRole('row', { name: /eve@two\.test.*No password.*master user/ }).waitFor();
  await page.getByRole('row', { name: /bob@two\.test.*rights left out.*Offers/ }).waitFor();
  await inspect(page, 'attention');
  await inspectOnPhone(page, 'attention');
});

test('a large move shows its time left, also in French on a phone', async () => {
  const page = await site.signIn('operator', '/operator/old-servers', { language: 'fr' });
  await page.getByRole('row', { name: /legacy.*Transfert en cours/ }).waitFor();
  await inspect(page, 'list-fr');
  // A real move of this size would take too long, so only its numbers are put in.
  const json = {
    ...(await progress()),
    domains: { preparing: 0, migrating: 1990, finishing: 0, live: 10 },
    counts: { unmoved: 5800, queued: 187, copying: 2, switching: 0, moved: 4000, failed: 11 },
    active: [{ address: ANN, phase: 'copying', done: 1200, total: 5400 }],
    left: 5989,
    seconds_left: 3 * 3600,
  };
  await page.route('**/progress', (route) => route.fulfill({ json }));
  await page.getByRole('link', { name: 'legacy' }).click();
  await page.getByText(/Encore .?3.heures/).waitFor();
  await page.locator('summary').click();
  await page.getByText(ANN).waitFor();
  await inspect(page, 'moving-fr');
  await inspectOnPhone(page, 'moving-fr');
});

test('finishing names the domain that is not ready, and can be repeated', async () => {
  const page = await site.signIn('operator', PAGE);
  await button(page, 'Finish').click();
  await answer(page, 'Finish');
  await dialog(page)
    .getByRole('row', { name: /two\.test/ })
    .waitFor();
  await inspect(page, 'unfinished');
  await answer(page, 'Cancel');
  await bar(page, 'Domains live').getByText('3 of 4').waitFor();
  await logIn(EVE);
  await page.getByText('All accounts have moved').waitFor();
  await button(page, 'Finish').click();
  await answer(page, 'Finish');
  await stage(page, 'Finished');
  await inspect(page, 'finished');
});

test('the server is renamed and deleted', async () => {
  const page = await site.signIn('operator', `${PAGE}?tab=settings`);
  await button(page, 'Edit').click();
  await field(page, 'name').fill('former');
  await answer(page, 'Save');
  await page.getByRole('heading', { name: 'former', level: 1 }).waitFor();
  await inspect(page, 'settings');
  await button(page, 'Delete').click();
  await answer(page, 'Delete');
  await page.getByText('No old servers').waitFor();
});
