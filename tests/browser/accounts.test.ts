// Plans, domains, accounts and aliases, from the operator's first plan to the undo of a deletion.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

const site = useSite({ accounts: 1 });
const DOMAIN = 'atelier.test';
const PASSWORD = 'seven lanterns over the harbour';
const admin = { username: 'atelier0001', address: `admin@${DOMAIN}`, password: PASSWORD };
const zoe = { username: 'atelier0002', address: `zoe@${DOMAIN}`, password: PASSWORD };

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const field = (page: Page, label: string) =>
  page.getByRole('dialog').getByLabel(label, { exact: true });

async function typePassword(page: Page) {
  await page.locator('input[name=access]').last().check();
  await page.locator('input[name=password]').fill(PASSWORD);
  await page.locator('input[name=must_change]').uncheck();
}

test('the operator creates a plan and a domain', async () => {
  const page = await site.signIn('operator', '/operator/plans');
  await press(page, 'New plan');
  await field(page, 'Name').fill('Large');
  await field(page, 'Mailboxes').fill('3');
  await press(page, 'Create');
  await page.locator('input[name=name][aria-invalid=true]').waitFor();
  expect(await field(page, 'Mailboxes').inputValue()).toBe('3');
  await field(page, 'Name').fill('<b>Studio</b>');
  await axe(page);
  await screenshot(page, 'accounts-plan');
  await press(page, 'Create');
  await page.getByText('<b>Studio</b>').waitFor();

  await page.getByRole('link', { name: 'Domains', exact: true }).first().click();
  await press(page, 'New domain');
  await field(page, 'Domain name').fill(DOMAIN);
  await page.getByRole('dialog').getByText('Waive the proof').click();
  await field(page, 'Plan').selectOption('<b>Studio</b>');
  await typePassword(page);
  await screenshot(page, 'accounts-new-domain');
  await press(page, 'Create');
  await page.getByRole('dialog').getByText(admin.username).waitFor();
  await press(page, 'Close');
  await page.getByRole('search').getByRole('combobox').fill('admin@atel');
  await page.getByRole('option', { name: admin.address }).waitFor();
  await axe(page);
  await screenshot(page, 'accounts-search');
});

test('its administrator creates an account that receives mail', async () => {
  const page = await site.signIn(admin, `/domains/${DOMAIN}/accounts`);
  await press(page, 'New account');
  await field(page, 'Address').fill('admin');
  await field(page, 'Name').fill('<i>Zoé</i>');
  await typePassword(page);
  await press(page, 'Create');
  await page.locator('input[name=address][aria-invalid=true]').waitFor();
  await screenshot(page, 'accounts-new-account');
  await field(page, 'Address').fill('zoe');
  await press(page, 'Create');
  await press(page, 'Done');
  await page.getByText('<i>Zoé</i>').waitFor();
  await site.send({ to: zoe.address, subject: 'First', text: 'Hello' });
  await site.received(zoe, 'First');
  await axe(page);
});

test('an alias delivers, and a loop shows its path', async () => {
  const page = await site.signIn(admin, `/domains/${DOMAIN}`);
  // The API names the administrator by username, here and in the default aliases.
  await page.getByRole('main').getByText(admin.address).waitFor();
  await page.getByRole('main').getByRole('link', { name: 'Aliases' }).click();
  await page.getByRole('row', { name: 'postmaster@' }).getByText(admin.address).waitFor();
  const create = async (name: string, destinations: string) => {
    await press(page, 'New alias');
    await field(page, 'Address').fill(name);
    await field(page, 'Destinations').fill(destinations);
    await press(page, 'Create');
  };
  await site.api('POST', '/aliases', { address: `sales@${DOMAIN}`, destinations: [zoe.address] });
  await create('team', `${zoe.username} sales@${DOMAIN}`);
  await page.getByRole('table').getByText(`team@${DOMAIN}`).waitFor();
  await site.send({ to: `team@${DOMAIN}`, subject: 'To the team', text: 'Hello' });
  await site.received(zoe, 'To the team');
  await site.api('DELETE', `/aliases/sales@${DOMAIN}`);
  await page.reload();
  await page.getByRole('row', { name: 'team@' }).getByText('Dead:').waitFor();

  await press(page, `Actions for team@${DOMAIN}`);
  await page.getByRole('menuitem', { name: 'Test' }).click();
  await page.getByText('Stored in the mailbox').waitFor();
  await page.getByText('No such address').waitFor();
  await axe(page);
  await screenshot(page, 'accounts-address-test');
  await create('help', `zo@${DOMAIN}`);
  await page.locator('.field-error').getByText(zoe.address).waitFor();
  await press(page, `Remove zo@${DOMAIN}`);
  await field(page, 'Destinations').fill(`help@${DOMAIN}`);
  await press(page, 'Create');
  await page.getByText(`help@${DOMAIN} → help@${DOMAIN}`).waitFor();
  await axe(page);
});

test('a deleted account comes back with its mail', async () => {
  const page = await site.signIn(admin, `/accounts/${zoe.username}/administration`);
  await press(page, 'Delete the account');
  const question = page.getByRole('alertdialog');
  await question.getByText(/This removes \d+ messages/).waitFor();
  await question.getByText(`team@${DOMAIN}`).waitFor();
  await question.getByLabel('Successor').fill(admin.address);
  await axe(page);
  await question.getByRole('textbox').fill(zoe.username);
  await screenshot(page, 'accounts-delete');
  await press(page, 'Delete');
  await page.getByText(`${zoe.address} is deleted.`).waitFor();
  await expect(site.send({ to: zoe.address, subject: 'Refused', text: 'Hello' })).rejects.toThrow(
    /550/,
  );
  await site.send({ to: `team@${DOMAIN}`, subject: 'Taken over', text: 'Hello' });
  await press(page, 'Undo');
  await site.received(admin, 'Taken over');
  await page.getByRole('link', { name: zoe.address }).waitFor();
  await site.received(zoe, 'First');
});

test('a CSV file is previewed before its good rows are created', async () => {
  const page = await site.signIn(admin, `/domains/${DOMAIN}/accounts/import`);
  const text = 'address;name;quota\r\nlea;Léa;2 Go\r\nzoe;;\r\nlea;;\r\nmax;;\r\nfifth;;\r\n';
  await page
    .locator('input[type=file]')
    .setInputFiles({ name: 'a.csv', mimeType: 'text/csv', buffer: Buffer.from(text, 'latin1') });
  await expect.poll(() => page.locator('textarea').inputValue()).toContain('Léa');
  await page.locator('input[name=invite]').uncheck();
  await press(page, 'Preview');
  await page.getByText('3 rows have errors').waitFor();
  await page.getByText('Line 2 has the same address').waitFor();
  await axe(page);
  await screenshot(page, 'accounts-import-preview');
  await press(page, 'Create 2 accounts');
  await page.getByText('2 accounts were created').waitFor();
  await screenshot(page, 'accounts-import-result');
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    press(page, 'Download the result'),
  ]);
  const line = readFileSync(await download.path(), 'utf8')
    .split('\n')
    .find((row) => row.includes('Léa'));
  const [, address = '', , username = '', password = ''] =
    line?.replaceAll('"', '').split(',') ?? [];
  await site.send({ to: address, subject: 'Imported', text: 'Hello' });
  await site.received({ address, username, password }, 'Imported');
});
