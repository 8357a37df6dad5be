// Who may write to an alias or a group, CSV files, the language of a new domain, and a plan that is too small.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

const site = useSite({ accounts: 2 });

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const field = (page: Page, label: string) =>
  page.getByRole('dialog').getByLabel(label, { exact: true });

async function downloaded(page: Page, button: string) {
  const [download] = await Promise.all([page.waitForEvent('download'), press(page, button)]);
  return readFileSync(await download.path(), 'utf8');
}

test('an alias limits its senders, and the address test explains a refusal', async () => {
  const page = await site.signIn('administrator', `/domains/${site.domain}/aliases`);
  await press(page, 'New alias');
  await field(page, 'Address').fill('shop-*');
  await field(page, 'Deliver to everyone in the domain').check();
  await field(page, 'Who may write').selectOption('listed');
  await field(page, 'Allowed senders').fill('@partner.test ');
  await field(page, 'Members may send from this address').check();
  await press(page, 'Create');
  await page.locator('.field-error').getByText('is not a pattern').waitFor();
  await axe(page);
  await screenshot(page, 'aliases-policy');
  await field(page, 'Address').fill('all');
  await press(page, 'Create');
  await page
    .getByRole('row', { name: /^.*\ball@/ })
    .getByText('Allowed senders only')
    .waitFor();

  await press(page, `Actions for all@${site.domain}`);
  await page.getByRole('menuitem', { name: 'Test' }).click();
  await page.getByText('Only the allowed senders may write here.').waitFor();
  await page.getByLabel('Sender', { exact: true }).fill('joe@elsewhere.test');
  await press(page, 'Test');
  await page.getByText('Mail is refused: this sender may not write to the address.').waitFor();
  await screenshot(page, 'aliases-test-sender');
});

test('a group limits its senders', async () => {
  const [team, member] = site.accounts;
  await site.api('PATCH', `/accounts/${team.username}/members`, { add: [member.address] });
  const page = await site.signIn(team, `/accounts/${team.username}/forwarding`);
  await page.getByLabel('Who may write').selectOption('members');
  await press(page, 'Save the senders');
  const stored = () => site.api('GET', `/accounts/${team.username}/group-policy`);
  await expect.poll(stored).toMatchObject({ writers: 'members' });
  await axe(page);
  await screenshot(page, 'aliases-group-policy');
});

test('exported aliases are imported again', async () => {
  const page = await site.signIn('administrator', `/domains/${site.domain}/aliases`);
  const file = await downloaded(page, 'Export as CSV');
  await page.getByRole('link', { name: 'Import from CSV' }).click();
  await page.locator('textarea').fill(`${file}desk,x@elsewhere.test\r\nlost,nobody\r\n`);
  await press(page, 'Preview');
  await page.getByRole('row', { name: 'postmaster@' }).getByText('Unchanged').waitFor();
  await page.getByRole('row', { name: 'lost@' }).getByText('Error').waitFor();
  expect(await page.getByRole('row').nth(2).innerText()).toContain('desk@');
  await axe(page);
  await screenshot(page, 'aliases-import');
  await press(page, 'Save 1 alias');
  await page.getByText('1 alias was saved').waitFor();
  await site.api('GET', `/aliases/desk@${site.domain}`);
});

test('exported accounts pass the preview of an import', async () => {
  const page = await site.signIn('administrator', `/domains/${site.domain}/accounts`);
  await page.getByRole('table').getByRole('checkbox').first().check({ force: true });
  const file = await downloaded(page, 'Export as CSV');
  await page.goto(`/domains/${site.domain}/accounts/import`);
  await page.locator('textarea').fill(file.replace(/,[^,@]+@/, ',copy@'));
  await press(page, 'Preview');
  await page.getByRole('row', { name: 'copy@' }).getByText('Ready').waitFor();
  await page.getByText('These columns are not imported').waitFor();
});

test('a new domain begins with the language of the page, and a small plan is explained', async () => {
  const page = await site.signIn('operator', '/domains', { language: 'fr' });
  await press(page, 'Nouveau domaine');
  await page.locator('input[name=name]').fill('brasserie.test');
  await page.locator('select[name=plan]').last().selectOption('large');
  expect(await field(page, 'Langue').inputValue()).toBe('fr');
  await press(page, 'Créer');
  await page.getByRole('dialog').getByText('brasserie0001').waitFor();
  for (const name of ['ann', 'bob']) {
    await site.api('POST', '/accounts', { address: `${name}@brasserie.test`, password: null });
  }
  await page.goto('/domains/brasserie.test/settings');
  await page.locator('select[name=plan]').selectOption('simple');
  await press(page, 'Enregistrer');
  await page.getByText(/Le domaine a 2 boîtes aux lettres\s; l’offre en autorise 1\./).waitFor();
  await page.goto('/domains/brasserie.test/settings?tab=hosts');
  expect(await page.locator('select[name=language]').inputValue()).toBe('fr');
});
