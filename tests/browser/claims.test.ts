// A customer's administrator claims a further domain, and the operator waives its proof.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

const site = useSite({ accounts: 1 });

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();

test('an administrator contests a name, and gets it with a waiver', async () => {
  await site.api('POST', '/domains', { name: 'shop.test', plan: 'large', waive_proof: false });
  await site.api('POST', '/domains', { name: 'acme.test', plan: 'large', waive_proof: true });
  const boss = await site.createAccount('boss@acme.test', { role: 'domain-administrator' });
  const page = await site.signIn(boss, '/domains');
  await press(page, 'New domain');
  await page.getByRole('dialog').getByLabel('Domain name', { exact: true }).fill('shop.test');
  await press(page, 'Create');
  await press(page, 'Claim it too');
  await page.getByRole('dialog').getByText('_estafette-claim.shop.test').waitFor();
  await screenshot(page, 'claims-created');
  await page.getByRole('dialog').getByRole('link', { name: 'Overview' }).click();
  await press(page, 'Check now');
  await page.getByText('The record was not found.').waitFor();
  await axe(page);
  await screenshot(page, 'claims-overview');

  const operator = await site.signIn('operator', new URL(page.url()).pathname);
  await press(operator, 'Waive the proof');
  await operator.getByRole('alertdialog').getByRole('button', { name: 'Waive the proof' }).click();
  await operator.getByText('Waived by an operator').waitFor();
  expect(await site.api('GET', '/domains/shop.test')).toMatchObject({
    domain: { customer: 'acme.test', state: 'preparing', proof: { method: 'operator' } },
  });
});

test('a row of the domain list has the figures of the domain itself, and its customer', async () => {
  await site.api('POST', '/domains', { name: 'full.test', plan: 'large', waive_proof: true });
  await site.api('POST', '/domains', { name: 'empty.test', customer: 'full.test' });
  const ann = await site.createAccount('ann@full.test');
  await site.api('POST', '/aliases', { address: 'sales@full.test', destinations: [ann.address] });
  await site.send({ to: ann.address, text: 'Bread and butter.\n'.repeat(1000) });
  const page = await site.signIn('operator', '/domains');
  const cells = async (name: string) => {
    const row = page.getByRole('row').filter({ has: page.getByRole('link', { name }) });
    await row.waitFor();
    const [, , customer, , ...figures] = await row.getByRole('cell').allInnerTexts();
    return [customer, ...figures.slice(0, 3)];
  };
  expect(await cells('empty.test')).toEqual(['full.test', '0', '0', expect.stringMatching(/^0\s/)]);
  expect(await cells('full.test')).toEqual([
    'full.test',
    '2',
    '1',
    expect.stringMatching(/^[1-9]/),
  ]);
  await screenshot(page, 'domains-own-figures');
});
