// The built-in languages, and one that an operator imports.

import { expect, test } from 'vitest';
import { screenshot, settled, useSite, type Page } from './harness';

const site = useSite({ accounts: 2 });
const MAIL_SCRIPT_MAX_BYTES = 300_000;
const POLISH = {
  name: 'Polski',
  pages: `sign-in-step-password = <b>Logowanie</b>
contacts-title = Kontakty
past-kept-help = { $count ->
    [many] Wiele wiadomości
   *[other] Inne
}
`,
  help: '# for-owners Dla właścicieli\n\n## passkeys Klucze dostępu\n\nWybierz {contacts-title}.\n',
};

const heading = (page: Page, name: string) => page.getByRole('heading', { name }).first().waitFor();
const languageOf = (page: Page) => page.locator('html').getAttribute('lang');

test('the browser’s language is used, and the manager falls back to English', async () => {
  const page = await site.open('/sign-in', { language: 'nl-BE' });
  await heading(page, 'Inloggen');
  expect(await languageOf(page)).toBe('nl');
  await page.getByLabel('Taal').selectOption('Deutsch');
  await expect.poll(() => languageOf(page)).toBe('de');

  const manager = await site.signIn('operator', '/operator/service-mail', { language: 'nl' });
  await heading(manager, 'Serviceberichten');
  await manager.getByText(/^For recipients whose/).waitFor();
});

test.each(['nl', 'de'])('the mail screen stays within its budget in %s', async (language) => {
  const page = await site.signIn('owner', '/webmail', { language });
  await page.reload();
  await settled(page);
  const loaded = () => performance.getEntriesByType('resource').map(({ name }) => name);
  await expect.poll(async () => (await page.evaluate(loaded)).join()).toContain('/dav/');
  const bytes = await page.evaluate(() =>
    (performance.getEntriesByType('resource') as PerformanceResourceTiming[])
      .filter(({ name }) => name.endsWith('.js'))
      .reduce((sum, entry) => sum + entry.encodedBodySize, 0),
  );
  console.log(`The mail screen loads ${bytes} bytes of compressed script in ${language}.`);
  expect(bytes).toBeLessThan(MAIL_SCRIPT_MAX_BYTES);
});

test('an imported language has its texts, plurals and dates, and English for the rest', async () => {
  await site.api('PUT', '/languages/pl', POLISH);
  const page = await site.open('/sign-in', { language: 'pl' });
  await heading(page, '<b>Logowanie</b>');
  expect(await languageOf(page)).toBe('pl');
  await page.getByLabel('Username or address').waitFor();
  await screenshot(page, 'imported-language');
  await page.goto(`${site.url}/help`);
  await heading(page, 'Klucze dostępu');
  await heading(page, 'App passwords');
  expect(await page.locator('#passkeys p').innerText()).toBe('Wybierz Kontakty.');

  const login = site.accounts[1];
  const home = `/accounts/${login.username}`;
  await site.api('PATCH', `${home}/preferences`, { language: 'pl' });
  const owner = await site.signIn(login, `${home}/restore`);
  // In Polish, 0 has the form `many`.
  await owner.getByText('Wiele wiadomości').waitFor();
  await owner.goto(`${site.url}/calendar`);
  await owner
    .getByText(/^pon\./)
    .first()
    .waitFor();

  await site.api('DELETE', '/languages/pl');
  await owner.goto(`${site.url}${home}/preferences`);
  await heading(owner, 'Preferences');
  expect(await languageOf(owner)).toBe('en');
});
