// A migration from a new domain to its going live. Accounts of another domain play the old server.

import { expect, test } from 'vitest';
import { axe, changeView, overflow, screenshot, useSite, type Page } from './harness';
import { append, message } from './webmail';

const site = useSite({ accounts: 2, settings: { login: { allow_plaintext: true } } });
const PAGE = '/domains/moving.test/migration';

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).last();
const dialog = (page: Page) => page.locator('[role=dialog], [role=alertdialog]');
const answer = (page: Page, name: string) =>
  dialog(page).getByRole('button', { name, exact: true }).click();
const field = (page: Page, name: string) => dialog(page).locator(`[name=${name}]`);
const row = (page: Page, name: string) => page.getByRole('row', { name: `${name}@moving.test` });

async function act(page: Page, account: string, name: string) {
  await row(page, account).getByRole('button').last().click();
  await page.getByRole('menuitem', { name }).click();
}

async function inspect(page: Page, name: string) {
  await axe(page);
  await screenshot(page, `migration-${name}`);
}

test('the operator prepares a domain and tests its old server', async () => {
  const page = await site.signIn('operator', '/domains');
  await button(page, 'New domain').click();
  await field(page, 'name').fill('moving.test');
  await field(page, 'plan').selectOption('large');
  await page.getByText('Yes, prepare a migration').click();
  await page.getByRole('dialog').getByText('Waive the proof').click();
  await page.getByText('Generate a password').click();
  await inspect(page, 'new-domain');
  await answer(page, 'Create');
  await dialog(page).getByRole('link', { name: 'Migration' }).click();
  await button(page, 'Name the old server').click();
  await field(page, 'host').fill('127.0.0.1');
  await field(page, 'imap').selectOption('none');
  await field(page, 'imap_port').fill(site.node.ready.listeners.imap.replace(/.*:/, ''));
  await field(page, 'pop3').selectOption('off');
  await field(page, 'submission').selectOption('off');
  await field(page, 'smtp_port').fill('1');
  await inspect(page, 'server');
  await answer(page, 'Save');
  await button(page, 'Test').click();
  await page.getByText('Works', { exact: true }).waitFor();
  await page
    .getByText(/refused/)
    .first()
    .waitFor();
  await page.getByRole('heading', { name: /^SPF/ }).first().waitFor();
  await inspect(page, 'preparing');
  await button(page, 'Begin migrating').click();
  await answer(page, 'Begin migrating');
  await page.getByRole('heading', { name: 'Migrating', exact: true }).waitFor();
  await page.goto('/domains');
  await page.getByRole('row', { name: /moving\.test.*Migrating/ }).waitFor();
});

test('a batch moves one account and leaves another with its reason', async () => {
  const [first, second] = site.accounts;
  await append(site, first, [message({ subject: 'one' }), message({ subject: 'two' })]);
  for (const name of ['ann', 'bob', 'eve']) await site.createAccount(`${name}@moving.test`);
  // A disabled account learns no password.
  await site.cli('account', 'disable', 'ann@moving.test');
  const page = await site.signIn('operator', PAGE);
  await button(page, 'Move accounts').click();
  await answer(page, 'Start');
  await page.getByText('No account is ready').waitFor();
  await page.getByText('from a CSV file').click();
  await field(page, 'csv').fill(
    `account,login,password\nann@moving.test,${first.username},${first.password}\nbob@moving.test,${second.username},wrong`,
  );
  await answer(page, 'Start');
  await dialog(page).getByRole('alert').getByText(/check/).waitFor();
  await dialog(page).getByText('Start although the check has not passed').click();
  await inspect(page, 'batch');
  await answer(page, 'Start');
  await row(page, 'ann').getByText('Moved', { exact: true }).waitFor();
  await row(page, 'ann').getByText('2 of 2').waitFor();
  await row(page, 'bob').getByText('Failed', { exact: true }).waitFor();
  expect(await button(page, 'Go live').isDisabled()).toBe(true);
  await inspect(page, 'accounts');
  await act(page, 'bob', 'Details');
  await dialog(page).getByText('rejected the login').waitFor();
  await inspect(page, 'failed');
  await page.goto('/domains/moving.test/accounts');
  await row(page, 'bob').getByText('On the old server').waitFor();
  await site.cli('alias', 'create', 'team@moving.test', 'bob@moving.test', 'carl@moving.test');
  await page.goto('/domains/moving.test/aliases');
  await act(page, 'team', 'Test');
  await page.getByText('Sent to the old server').first().waitFor();
  await inspect(page, 'address-test');
});

test('the customer follows the migration, and puts a new colleague into service', async () => {
  const boss = await site.createAccount('boss@moving.test', { role: 'domain-administrator' });
  await site.cli('migration', 'mark', boss.address);
  const page = await site.signIn(boss, PAGE);
  await page.getByText('Your provider manages the old server').waitFor();
  await act(page, 'eve', 'Mark as moved');
  await answer(page, 'Mark as moved');
  await row(page, 'eve').getByText('Without a copy').waitFor();
  expect(await button(page, 'Move accounts').count()).toBe(0);
  await changeView(page, { phone: true });
  expect(await overflow(page)).toBeLessThanOrEqual(0);
  await inspect(page, 'customer');
});

test('the operator is warned of the values that a customer has entered', async () => {
  await site.cli('domain', 'create', 'own.test', '--plan', 'large', '--state', 'preparing');
  const boss = await site.createAccount('boss@own.test', { role: 'domain-administrator' });
  const theirs = await site.signIn(boss, '/domains/own.test/migration');
  await button(theirs, 'Name the old server').click();
  await field(theirs, 'host').fill('old.own.test');
  await answer(theirs, 'Save');
  await button(theirs, 'Edit').waitFor();
  const page = await site.signIn('operator', '/domains/own.test/migration');
  await button(page, 'Edit').click();
  await dialog(page).getByText('The customer has entered these values').waitFor();
  await inspect(page, 'takeover');
});

test('the address for calendars and contacts is checked and stored', async () => {
  await site.cli('domain', 'create', 'dav.test', '--plan', 'large', '--state', 'preparing');
  const page = await site.signIn('operator', '/domains/dav.test/migration');
  const refuse = async (url: string, text: string) => {
    await field(page, 'dav_url').fill(url);
    await answer(page, 'Save');
    await dialog(page).locator('.field-error').getByText(text).waitFor();
  };
  await button(page, 'Name the old server').click();
  await field(page, 'host').fill('old.dav.test');
  await refuse('ftp://old.dav.test/', 'begins with https://');
  await field(page, 'master').fill('master');
  await field(page, 'password').fill('secret');
  await refuse('https://old.dav.test/', 'must contain {login}');
  await inspect(page, 'dav-field');
  await field(page, 'dav_url').fill('https://old.dav.test/{login}/');
  await answer(page, 'Save');
  await page.locator('dd').getByText('https://old.dav.test/{login}/').waitFor();
  await changeView(page, { phone: true });
  await inspect(page, 'dav');
});

test('going live names the accounts that lose their password', async () => {
  await site.cli('migration', 'mark', 'bob@moving.test');
  const page = await site.signIn('operator', PAGE);
  await button(page, 'Go live').click();
  await page.getByText(/new password: .?ann@moving\.test/).waitFor();
  await answer(page, 'Go live anyway');
  await page.getByRole('heading', { name: 'Live', exact: true }).waitFor();
  await inspect(page, 'live');
});
