// The branding of the provider and a customer, and the features of plans and accounts.

import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { axe, changeView, screenshot, useSite } from './harness';

const LOGO = fileURLToPath(new URL('../../engine/web/app/public/icon-192.png', import.meta.url));

const site = useSite({ accounts: 1 });
const save = { name: 'Save', exact: true };

test('the provider’s brand reaches the sign-in, and even yellow stays readable', async () => {
  const page = await site.signIn('operator', '/operator/branding');
  await page.getByLabel('Name of the service').fill('Poste Jaune');
  await page.getByLabel('Colour').fill('#ffe600');
  await page.getByLabel('Help link').fill('https://help.example.net/');
  await page.getByLabel('Logo', { exact: true }).setInputFiles(LOGO);
  await page.getByRole('button', save).click();
  await page.locator('.sidebar .brand', { hasText: 'Poste Jaune' }).waitFor();
  await page.getByAltText('The present logo').waitFor();
  expect(await page.title()).toBe('Branding · Poste Jaune');
  await axe(page);
  await screenshot(page, 'branding-provider');
  await changeView(page, { dark: true });
  await axe(page);

  const visitor = await site.open('/sign-in');
  await visitor.locator('a[href="https://help.example.net/"]').waitFor();
  expect(await visitor.locator('.brand img').getAttribute('src')).toMatch(/^\/branding\//);
  await axe(visitor);
  await screenshot(visitor, 'branding-sign-in');
});

test('a customer’s users see its name, and a foreign sender is refused', async () => {
  const { domain } = await site.api<{ domain: { customer: string } }>(
    'GET',
    `/domains/${site.domain}`,
  );
  const page = await site.signIn('administrator', `/customers/${domain.customer}/branding`);
  await page.getByLabel('Name of the service').fill('Acme Mail');
  await page.getByLabel('Sender’s address').fill('help@elsewhere.test');
  await page.getByRole('button', save).click();
  await page.getByText('in one of the customer’s own domains').waitFor();
  await page.getByLabel('Sender’s address').fill(`help@${site.domain}`);
  await page.getByRole('button', save).click();
  await page.locator('.sidebar .brand', { hasText: 'Acme Mail' }).waitFor();
  await page.getByText(`Service mail comes from help@${site.domain}`).waitFor();
  await axe(page);
  await screenshot(page, 'branding-customer');
  const owner = await site.signIn('owner');
  await expect.poll(() => owner.title()).toMatch(/Inbox · Acme Mail$/);
});

test('the webmail stays open without the settings, and a refusal is translated', async () => {
  const login = await site.createAccount(`reader@${site.domain}`);
  const permit = (body: object) =>
    site.api('PATCH', `/accounts/${login.address}/permissions`, body);
  await permit({ manager: false });
  const reader = await site.signIn(login);
  await expect.poll(() => reader.title()).toContain('Inbox');
  expect(await reader.getByRole('link', { name: 'My account' }).count()).toBe(0);
  await reader.close();

  await permit({ manager: true, webmail: false });
  const owner = await site.signIn(login);
  await owner.waitForURL(/\/accounts\//);
  expect(await owner.locator('nav a[href="/webmail"]').count()).toBe(0);
  await owner.close();

  await permit({ manager: false });
  const page = await site.open('/sign-in', { language: 'fr' });
  await page.locator('input[name=username]').fill(login.username);
  await page.locator('input[name=password]').fill(login.password);
  await page.keyboard.press('Enter');
  await page.getByText('Le webmail et les réglages sont désactivés').waitFor();
});

test('a plan leaves out POP3, and the pages say where that comes from', async () => {
  const page = await site.signIn('operator', '/operator/plans');
  await page.getByRole('button', { name: 'New plan' }).click();
  await page.getByLabel('Name', { exact: true }).fill('Basic');
  await page.getByLabel('POP3').uncheck();
  await page.getByText('For each account').click();
  await page.locator('input[name="account_limits.messages_per_day"]').fill('200');
  await axe(page);
  await screenshot(page, 'plan-features');
  await page.getByRole('button', { name: 'Create', exact: true }).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect(await site.api('GET', '/plans/Basic')).toMatchObject({
    disabled_features: ['pop3'],
    account_limits: { messages_per_day: 200 },
  });

  await site.api('PATCH', `/domains/${site.domain}`, { plan: 'Basic' });
  await page.goto(`/domains/${site.domain}/permissions`);
  await page.getByText('The plan does not include this.').waitFor();
  expect(await page.getByLabel('POP3').isDisabled()).toBe(true);
  await screenshot(page, 'permissions-plan');
  const owner = await site.signIn('owner', `/accounts/${site.accounts[0].username}/devices`);
  await owner.getByText('POP3: not included in the plan.').waitFor();
});
