import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { axe, screenshot, settled, useSite } from './harness';

const site = useSite({ accounts: 3 });
const MARKUP = '<b>Zoë</b>';

test('an administrator appoints a delegate, who gets only those rights', async () => {
  const helper = await site.createAccount(`helper@${site.domain}`, { real_name: MARKUP });
  const page = await site.signIn('administrator', `/domains/${site.domain}/delegates`);
  await page.getByRole('button', { name: 'Add a delegate' }).click();
  const field = page.getByRole('dialog').getByRole('combobox');
  await field.fill('nobody@elsewhere.test');
  await page.getByRole('checkbox', { name: 'Aliases' }).check({ force: true });
  await page.getByRole('button', { name: 'Save' }).click();
  await expect.poll(() => field.getAttribute('aria-invalid')).toBe('true');
  expect(await field.inputValue()).toBe('nobody@elsewhere.test');
  await screenshot(page, 'roles-delegate-dialog');
  await field.fill(helper.address);
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText(MARKUP).waitFor();
  await axe(page);
  await screenshot(page, 'roles-delegates');

  const own = await site.signIn(helper, `/domains/${site.domain}/aliases`);
  await own.getByText(`postmaster@${site.domain}`).first().waitFor();
  expect(await own.getByRole('link', { name: 'Delegates' }).count()).toBe(0);
});

test('a withheld permission keeps mail in the mailbox, and appears in the audit log', async () => {
  const owner = await site.createAccount(`kept@${site.domain}`);
  await site.api('PUT', `/accounts/${owner.username}/forward`, { to: ['x@elsewhere.test'] });
  const page = await site.signIn('administrator', `/domains/${site.domain}/permissions`);
  await page.getByLabel('Forward outside the domain').selectOption('no');
  await page.getByRole('button', { name: 'Save permissions' }).click();
  await page.getByText('Saved.').waitFor();
  await axe(page);
  await screenshot(page, 'roles-permissions');
  await site.send({ to: owner.address, subject: 'stays', text: 'here' });
  await site.received(owner, 'stays');

  await page.getByRole('link', { name: 'Audit log' }).click();
  await page.getByText('Default permissions changed').waitFor();
  await axe(page);
  await screenshot(page, 'roles-audit');
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Export as CSV' }).click();
  expect(await readFile(await (await download).path(), 'utf8')).toContain('forward-outside: false');
});

test('an operator without a mailbox is offered no screens about mail', async () => {
  const page = await site.signIn('operator');
  const navigation = page.getByRole('navigation', { name: 'Navigation' });
  await navigation.getByRole('link', { name: 'My account' }).click();
  await page.getByRole('heading', { name: 'Security', level: 1 }).waitFor();
  expect(await navigation.locator('a[href^="/accounts/"]').allInnerTexts()).toEqual([
    'Security',
    'Preferences',
  ]);
});

test('the DNS page shows the records and rotates a key, in French on a phone', async () => {
  const view = { language: 'fr', dark: true, phone: true } as const;
  const page = await site.signIn('administrator', `/domains/${site.domain}/dns`, view);
  await page.getByText(`_dmarc.${site.domain}`).first().waitFor();
  await settled(page);
  await axe(page);
  await screenshot(page, 'roles-dns-phone');
  await page.getByRole('tab', { name: 'Clés DKIM' }).click();
  await page.getByRole('button', { name: 'Nouvelle clé' }).click();
  await page.getByRole('radio', { name: 'Ed25519' }).check({ force: true });
  await page.getByRole('button', { name: 'Créer' }).click();
  await page.getByText('Attend son enregistrement').waitFor();

  await page.goto(`/domains/${site.domain}/audit`);
  const entry = page.getByRole('row', { name: 'Clé DKIM ajoutée' }).first();
  await entry.waitFor();
  await screenshot(page, 'roles-audit-phone');
  await entry.getByRole('button', { expanded: false }).click();
  await entry.getByText(/^Clé DKIM ed25519/).waitFor();
});
