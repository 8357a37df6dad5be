// A customer with two domains, as the operator and its administrator see it.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

const site = useSite({ accounts: 2, settings: { limits: { enabled: true } } });

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const field = (page: Page, label: string) =>
  page.getByRole('dialog').getByLabel(label, { exact: true });

test('the operator gives a customer two domains, and suspends both', async () => {
  const page = await site.signIn('operator', '/customers');
  await press(page, 'New customer');
  await field(page, 'Plan').selectOption('recommended');
  await field(page, 'Name').fill('Acme Ltd');
  await field(page, 'Extra mailboxes').fill('2');
  await press(page, 'Create');
  for (const domain of ['acme.test', 'shop.test']) {
    await press(page, 'New domain');
    await field(page, 'Domain name').fill(domain);
    await page.getByRole('dialog').getByText('Waive the proof').click();
    await press(page, 'Create');
    await page.getByRole('dialog').getByText('acme0001').first().waitFor();
    await press(page, 'Close');
    await page.getByRole('main').getByRole('link', { name: domain }).waitFor();
  }
  await page.getByLabel('Messages per hour', { exact: true }).fill('2');
  await press(page, 'Save');
  await page.getByText(/In force: \W?2\W?\./).waitFor();
  await press(page, 'Suspend');
  await page.getByRole('button', { name: 'Resume' }).waitFor();
  await axe(page);
  await screenshot(page, 'customers-customer');
  expect(await site.api('GET', '/domains/shop.test')).toMatchObject({
    domain: { suspended: true, customer: 'Acme Ltd' },
    mailboxes: { used: 0, allowed: 12 },
  });
});

test('the operator lowers a budget, and sees which account uses most of it', async () => {
  const page = await site.signIn('operator', '/customers/Acme%20Ltd');
  await page.getByLabel('Messages per account').fill('5000');
  await press(page, 'Set the budgets');
  await expect
    .poll(() => site.api('GET', '/customers/Acme%20Ltd'))
    .toMatchObject({ budgets: { directory_bytes: null, account_messages: 5000 } });
  await site.api('PUT', '/customers/Acme%20Ltd/budgets', { directory_bytes: 2048 });
  await page.reload();
  await page.getByRole('link', { name: /The largest account is acme0001/ }).waitFor();
  await page.getByRole('meter', { name: 'Outgoing connections' }).first().waitFor();
  await axe(page);
  await screenshot(page, 'customers-budgets');
  await site.api('PUT', '/customers/Acme%20Ltd/budgets', {});
});

test('a domain of a suspended customer is resumed only with the customer', async () => {
  const page = await site.signIn('operator', '/domains');
  await page.getByRole('row', { name: 'shop.test' }).getByRole('checkbox').check();
  await press(page, 'Resume');
  await page
    .getByRole('alertdialog')
    .getByText(/Acme Ltd.*cannot be resumed alone/)
    .waitFor();
  await page.goto('/customers');
  await page.getByRole('row', { name: 'Acme Ltd' }).getByRole('checkbox').check();
  await press(page, 'Resume');
  await expect
    .poll(() => site.api('GET', '/domains/shop.test'))
    .toMatchObject({ domain: { suspended: false } });
});

test.each(['operator', 'administrator'] as const)(
  'the %s finds a successor in another domain of the customer',
  async (role) => {
    const [first, second] = [`${role}.test`, `second-${role}.test`];
    const password = site.accounts[0].password;
    await site.api('POST', '/domains', {
      name: first,
      plan: 'large',
      new_administrator: { local: 'boss', password },
    });
    await site.api('POST', '/domains', { name: second, customer: first });
    const [ann, joe] = [
      await site.createAccount(`ann@${first}`),
      await site.createAccount(`joe@${second}`),
    ];
    await site.api('POST', '/aliases', { address: `hr@${first}`, destinations: [ann.address] });
    const login = role === 'operator' ? role : { username: `boss@${first}`, password };
    const page = await site.signIn(login, `/accounts/${ann.username}/administration`);
    await press(page, 'Delete the account');
    const question = page.getByRole('alertdialog');
    await question.getByLabel('Successor').fill('jo');
    await question.getByRole('option', { name: joe.address }).waitFor();
    expect(await question.getByRole('option').count()).toBe(1);
    await question.getByRole('option').click();
    await question.getByRole('textbox').fill(ann.username);
    await axe(page);
    await screenshot(page, 'customers-successor');
    await press(page, 'Delete');
    await page.getByRole('button', { name: 'Undo' }).waitFor();
    await site.send({ to: `hr@${first}`, subject: 'Taken over' });
    await site.received(joe, 'Taken over');
  },
);

test('a mailbox is shown as full while its mail is deferred', async () => {
  const [{ address, username }] = site.accounts;
  await site.send({ to: address });
  const { used_bytes } = await site.api<{ used_bytes: number }>('GET', `/accounts/${username}`);
  await site.api('PATCH', `/accounts/${username}`, { quota: used_bytes + 299 });
  await expect(site.send({ to: address })).rejects.toThrow(/452/);
  const page = await site.signIn(
    'administrator',
    `/domains/${site.domain}/aliases?tab=test&address=${address}`,
  );
  await page.getByText('Mail is deferred: the mailbox is full.').waitFor();
  await screenshot(page, 'customers-full-address-test');
  await page.goto(`/domains/${site.domain}/accounts`);
  const row = page.getByRole('row', { name: address });
  await row.getByText('Full', { exact: true }).waitFor();
  await screenshot(page, 'customers-full');
  await site.api('PATCH', `/accounts/${username}`, { quota: 1_000_000 });
  await page.reload();
  await row.getByText('Active', { exact: true }).waitFor();

  const json = {
    ...(await site.api('GET', `/domains/${site.domain}/warnings`)),
    storage_full: true,
  };
  await page.route('**/warnings', (route) => route.fulfill({ json }));
  await page.reload();
  await row.getByText('Full', { exact: true }).waitFor();
});

test.each([
  ['Lock', 'locked'],
  ['Disable', 'disabled'],
])('%s for all accounts leaves out the own one', async (action, state) => {
  const page = await site.signIn('administrator', `/domains/${site.domain}/accounts`);
  await page.getByRole('link', { name: site.accounts[0].address }).waitFor();
  await page.getByLabel('Select all').check();
  await press(page, action);
  await page.getByText('Your own account is left out.').waitFor();
  await page.getByRole('group', { name: 'Selection' }).waitFor({ state: 'detached' });
  const { items } = await site.api<{ items: Record<string, unknown>[] }>(
    'GET',
    `/accounts?domain=${site.domain}`,
  );
  const { username } = await site.login('administrator');
  expect(items.filter((account) => !account[state])).toMatchObject([{ username }]);
});
