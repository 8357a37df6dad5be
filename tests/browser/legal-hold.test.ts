// A delegate with only that right places a legal hold, finds and exports deleted mail, and lifts it.

import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { axe, screenshot, useSite } from './harness';
import { append, imap, message, newUser } from './webmail';

const site = useSite({ accounts: 1 });

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
async function act(page: Page, row: string, action: string) {
  await page.getByRole('row').filter({ hasText: row }).getByRole('button').click();
  await page.getByRole('menuitem', { name: action }).click();
}

test('a legal hold is placed, searched, exported and lifted', async () => {
  const owner = await newUser(site);
  const lawyer = await newUser(site);
  const delegate = `/domains/${site.domain}/delegates/${lawyer.username}`;
  await site.api('PUT', delegate, { rights: ['legal-hold'] });
  const page = await site.signIn(lawyer, `/domains/${site.domain}/legal-holds`);

  await page.getByText('No legal holds').waitFor();
  await press(page, 'Place a legal hold');
  await page.getByRole('dialog').getByLabel('Account').fill(lawyer.address);
  await page.getByLabel('Reason').fill('Case 2027-14');
  await press(page, 'Place a legal hold');
  await page.getByText('legal hold of their own account').waitFor();
  await screenshot(page, 'legal-hold-form');
  await page.getByRole('dialog').getByLabel('Account').fill(owner.address);
  await page.getByLabel('Reason').press('Enter');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await page.getByRole('row', { name: /Case 2027-14/ }).waitFor();
  await axe(page);
  await screenshot(page, 'legal-hold-list');

  const letter = (subject: string, text: string) => [{ raw: message({ subject, text }) }];
  await append(site, owner, letter('Contract', 'The north bridge is late.'), 'Work');
  await append(site, owner, letter('Lunch', 'At noon?'), 'INBOX');
  await imap(site, owner, (client) => client.mailboxDelete('Work'));
  const erasure = { confirm: owner.username };
  await site.api('POST', `/accounts/${owner.username}/mail-history/erase`, erasure);
  await page.getByRole('link', { name: owner.address }).click();
  await page.getByRole('row', { name: /Lunch/ }).waitFor();
  await axe(page);
  await screenshot(page, 'legal-hold-mail');
  await page.getByLabel('Search addresses, subject and text').fill('bridge');
  await page.getByRole('row', { name: /Lunch/ }).waitFor({ state: 'detached' });
  await page.getByRole('row', { name: /Contract.*Work/ }).waitFor();
  await act(page, 'Contract', 'Preview');
  await page.getByRole('dialog').getByText('The north bridge is late.').waitFor();
  await page.keyboard.press('Escape');
  const download = page.waitForEvent('download');
  await page.getByRole('link', { name: /EML/ }).click();
  expect((await download).suggestedFilename()).toBe(`${owner.username}.tar`);

  await page.getByRole('link', { name: 'Legal holds' }).first().click();
  await act(page, 'Case 2027-14', 'Lift the legal hold');
  await press(page, 'Lift the legal hold');
  await page.getByText('No legal holds').waitFor();
});
