// What every screen relies on: sign-in, navigation, languages, themes and forms.

import { expect, test } from 'vitest';
import { axe, overflow, screenshot, settled, useSite, type Role } from './harness';

const site = useSite();
const SCRIPT_MAX_BYTES = 200_000;

test('an operator signs in, moves about and signs out', async () => {
  const page = await site.signIn('operator');
  await page.getByRole('heading', { name: 'Dashboard' }).waitFor();
  await axe(page);
  await page.getByRole('link', { name: 'Queue', exact: true }).click();
  await page.getByRole('tab', { name: 'Messages' }).click();
  await page.reload();
  await page.getByRole('tab', { name: 'Messages', selected: true }).waitFor();
  await page.goBack();
  await page.getByRole('tab', { name: 'By destination', selected: true }).waitFor();

  const menu = page.getByRole('button', { name: 'Menu of tester' });
  await menu.press('ArrowUp');
  await page.getByRole('menuitem', { name: 'Sign out' }).and(page.locator(':focus')).waitFor();
  await page.keyboard.press('Escape');
  await menu.and(page.locator(':focus')).waitFor();
  await menu.click();
  await screenshot(page, 'user-menu');
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await page.waitForURL('**/sign-in');
  await page.goto('/operator/queue');
  await page.waitForURL('**/sign-in?next=*');
});

test('a form keeps bad input, shows the error beside it, and asks before it is lost', async () => {
  const page = await site.signIn('operator', '/operator/cluster');
  await page.getByRole('button', { name: 'Move an account' }).click();
  const field = page.getByLabel('Account', { exact: true });
  await field.fill('nobody9999');
  await field.press('Enter');
  await page.locator('.field-error').getByText('does not exist').waitFor();
  expect(await field.inputValue()).toBe('nobody9999');
  expect(await field.evaluate((input) => input === document.activeElement)).toBe(true);
  await axe(page);
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Keep editing' }).click();
  expect(await field.inputValue()).toBe('nobody9999');
});

test('an owner on a phone gets a drawer, and keeps the chosen language and theme', async () => {
  const page = await site.signIn('owner', '/operator', { phone: true });
  await page.getByRole('heading', { name: 'No access' }).waitFor();
  await page.getByRole('button', { name: /^Menu of/ }).click();
  await page.getByRole('menuitemradio', { name: 'Dark' }).click();
  await page.getByRole('button', { name: /^Menu of/ }).click();
  await page.getByRole('menuitemradio', { name: 'Français' }).click();
  await page.getByRole('heading', { name: 'Accès refusé' }).waitFor();
  await expect
    .poll(() => site.api('GET', `/accounts/${site.accounts[0].username}/preferences`))
    .toMatchObject({ language: 'fr', theme: 'dark' });

  const other = await site.signIn('owner', '/nowhere', { phone: true });
  await other.getByRole('heading', { name: 'Page introuvable' }).waitFor();
  expect(await other.locator('html').getAttribute('data-theme')).toBe('dark');
  await other.getByRole('button', { name: 'Navigation' }).click();
  await screenshot(other, 'drawer');
  expect(await other.getByRole('dialog').locator('a[href^="/operator"]').count()).toBe(0);
  await other.getByRole('dialog').getByRole('link').first().click();
  await other.getByRole('dialog').waitFor({ state: 'detached' });
  expect(await overflow(other)).toBe(0);
});

test.each(['/domains', '/webmail'])(
  'the mail and the list of domains keep their messages, after a start at %s',
  async (start) => {
    const page = await site.signIn('administrator', start);
    for (const path of ['/webmail', '/domains', '/webmail']) {
      await page.evaluate((to) => history.pushState({}, '', to), path);
      const text = path === '/domains' ? 'Filter the domains' : 'New message';
      await page.getByText(text).or(page.getByPlaceholder(text)).first().waitFor();
      await settled(page);
    }
  },
);

test.each<[Role, string]>([
  ['operator', '/operator'],
  ['administrator', '/domains'],
])('the first screen of the %s stays within its budget of script', async (role, path) => {
  // French has the longer messages.
  const page = await site.signIn(role, path, { language: 'fr' });
  await page.reload();
  await settled(page);
  const bytes = await page.evaluate(() =>
    (performance.getEntriesByType('resource') as PerformanceResourceTiming[])
      .filter(({ name }) => name.endsWith('.js'))
      .reduce((sum, entry) => sum + entry.encodedBodySize, 0),
  );
  console.log(`${new URL(page.url()).pathname} loads ${bytes} bytes of compressed script.`);
  expect(bytes).toBeGreaterThan(0);
  expect(bytes).toBeLessThan(SCRIPT_MAX_BYTES);
});
