// A reseller from its creation to its first customer, and the read-only screens of support.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

const site = useSite({ accounts: 2 });
const password = 'a long enough passphrase';

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const field = (page: Page, label: string) =>
  page.getByRole('dialog').getByLabel(label, { exact: true });

test('a reseller creates customers until its allowance is used up', async () => {
  const operator = await site.signIn('operator', '/operator/access?tab=resellers');
  await press(operator, 'Add a reseller');
  await field(operator, 'Username').fill('agency');
  await field(operator, 'Password').fill(password);
  await field(operator, 'recommended').check();
  await field(operator, 'Mailboxes').fill('15');
  await axe(operator);
  await screenshot(operator, 'resellers-new');
  await press(operator, 'Create');
  await operator.getByRole('link', { name: 'agency' }).waitFor();

  const page = await site.signIn({ username: 'agency', password }, '/');
  await page.getByRole('heading', { name: 'Your allowance' }).waitFor();
  const create = async (name: string) => {
    await page.goto('/customers');
    await press(page, 'New customer');
    await field(page, 'Plan').selectOption('recommended');
    await field(page, 'Name').fill(name);
    await press(page, 'Create');
  };
  await screenshot(page, 'resellers-allowance');
  await create('First');
  await page.getByRole('button', { name: 'Suspend' }).waitFor();
  await create('Second');
  await page.getByText(/but this would need \W?20/).waitFor();
  expect(await page.getByRole('link', { name: site.domain }).count()).toBe(0);
});

test('support sees settings, but no way to change them', async () => {
  await site.api('POST', '/support-accounts', { username: 'desk', password });
  const page = await site.signIn({ username: 'desk', password }, '/');
  await page.waitForURL('**/operator/tickets');
  await page.goto(`/domains/${site.domain}/settings`);
  await page.getByLabel('Description').waitFor();
  const main = page.getByRole('main');
  expect(await main.locator('input:enabled, textarea:enabled, [type=submit]').count()).toBe(0);
  await main.getByText('Read-only').waitFor();
  await screenshot(page, 'support-settings');
  await page.goto(`/accounts/${site.accounts[0].username}`);
  await main.getByText('Space used').waitFor();
  expect(await main.getByText(/See the storage|See what takes up space/).count()).toBe(0);
  await main.getByRole('link', { name: 'Administration' }).click();
  await main.getByText('Last sign-in').waitFor();
  expect(await main.getByText('Deletion').count()).toBe(0);
  await page.goto(`/domains/${site.domain}/aliases?tab=test`);
  await main.getByLabel('Address', { exact: true }).fill(`postmaster@${site.domain}`);
  await main.locator('[type=submit]').click();
  await main.locator('.route').first().waitFor();
});
