// Team mailboxes and rooms in the manager: the search, the form, the members and a leaver's account.

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

const site = useSite({ accounts: 4 });

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();

test('an administrator finds team mailboxes by their French names', async () => {
  const page = await site.signIn('administrator', `/domains/${site.domain}`, { language: 'fr' });
  const search = page.getByRole('search').getByRole('combobox');
  for (const words of ['boîte partagée', 'équipe', 'salle']) {
    await search.fill(words);
    await page.getByRole('option', { name: /^Comptes/ }).waitFor();
  }
  await page.getByRole('option', { name: /^Comptes/ }).click();
  await press(page, 'Nouvelle salle');
  await page.locator('input[name=address]').fill('grenier');
  await screenshot(page, 'teams-new-room');
  await press(page, 'Créer');
  await page
    .getByRole('row', { name: /grenier@/ })
    .getByText('Salle')
    .waitFor();
  await screenshot(page, 'teams-list');
});

test('one form makes a team mailbox, and one card changes its members', async () => {
  const [ann, bob] = [site.accounts[0].address, site.accounts[1].address];
  const page = await site.signIn('administrator', `/domains/${site.domain}/accounts`);
  await press(page, 'New team mailbox');
  await page.locator('input[name=address]').fill('contact');
  const members = page.getByLabel('Members', { exact: true });
  await members.fill('nobody');
  await press(page, 'Create');
  await page.getByText('cannot be a member').waitFor();
  await members.fill('');
  await members.press('Backspace');
  await members.pressSequentially(`${ann},${bob},`);
  await axe(page);
  await screenshot(page, 'teams-new');
  await press(page, 'Create');
  const row = page.getByRole('row', { name: /contact@/ });
  await row.getByText('Team mailbox').waitFor();
  await row.locator('input[type=checkbox]').check({ force: true });
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    press(page, 'Export as CSV'),
  ]);
  expect(readFileSync(await download.path(), 'utf8').replaceAll('"', '')).toContain(
    `team,${[ann, bob].sort().join(' ')}`,
  );

  const home = `/accounts/contact@${site.domain}`;
  await page.goto(`${site.url}${home}/security`);
  await page.getByText('Nobody signs in to this account').waitFor();
  await screenshot(page, 'teams-security');
  await page.getByRole('link', { name: 'Manage the members' }).click();
  await page.getByRole('button', { name: `Remove ${bob}` }).click();
  await press(page, 'Apply');
  await page.getByText('Saved').first().waitFor();
  await axe(page);
  await screenshot(page, 'teams-members');
  expect(await site.api('GET', home)).toMatchObject({ team_members: [ann] });
});

test('the account of a leaver becomes a team mailbox after a confirmation', async () => {
  const home = `/accounts/${site.accounts[2].username}`;
  const page = await site.signIn('administrator', `${home}/administration`);
  const kind = page.getByLabel('Kind', { exact: true });
  await kind.selectOption('team');
  await press(page, 'Apply');
  await press(page, 'Cancel');
  await expect.poll(() => kind.inputValue()).toBe('person');
  await kind.selectOption('team');
  await page.getByLabel('Members', { exact: true }).fill(site.accounts[0].address);
  await press(page, 'Apply');
  await screenshot(page, 'teams-convert');
  await press(page, 'Change the kind');
  await page.getByText('Saved').first().waitFor();
  expect(await site.api('GET', home)).toMatchObject({ kind: 'team', has_password: false });
});
