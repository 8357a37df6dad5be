// The help for users, and the link to it on every screen.

import { expect, test } from 'vitest';
import { watch } from './checks';
import { axe, overflow, screenshot, settled, useSite, type Page } from './harness';

const site = useSite({ accounts: 1 });
const LINK = { en: 'Help', fr: 'Aide' };
/** The bar that stays at the top of the help is lower than this. */
const TOP_MAX = 100;

/** Follows the link of a screen, and returns the tab that it opens. */
async function openHelp(page: Page, language: keyof typeof LINK = 'en') {
  const [help] = await Promise.all([
    page.context().waitForEvent('page'),
    page.getByRole('link', { name: LINK[language], exact: true }).click(),
  ]);
  watch(help, site.problems);
  return help;
}

/** Waits until a section has the focus and is at the top of the window, and returns it. */
async function landing(help: Page, id: string) {
  const section = help.locator(`section#${id}:focus`);
  await section.waitFor();
  expect(new URL(help.url()).hash).toBe(`#${id}`);
  const bar = await help.locator('.help-bar').boundingBox();
  const top = (await section.boundingBox())?.y;
  expect(top).toBeGreaterThanOrEqual((bar?.y ?? 0) + (bar?.height ?? 0));
  expect(top).toBeLessThan(TOP_MAX);
  return section;
}

test.each([
  ['en', 'Signing in', 'Forgotten password, invitation'],
  ['fr', 'Se connecter', 'Mot de passe oublié, invitation'],
] as const)('the help needs no sign-in, in %s', async (language, title, next) => {
  const isFrench = language === 'fr';
  const page = await site.open('/sign-in', { language, phone: isFrench, dark: isFrench });
  const help = await openHelp(page, language);
  const section = await landing(help, 'sign-in');
  expect(await section.getByRole('heading').innerText()).toBe(title);
  await section.getByRole('link', { name: next }).click();
  await landing(help, 'forgotten-password');
  await help.reload();
  await landing(help, 'forgotten-password');

  await help.evaluate(() => scrollTo(0, 0));
  await screenshot(help, `help-${language}`, { whole: false });
  await axe(help);
  expect(await overflow(help)).toBeLessThanOrEqual(0);
});

test('a tab has a section of its own, which quotes the labels of the page', async () => {
  const [owner] = site.accounts;
  for (const language of ['en', 'fr'] as const) {
    const path = `/accounts/${owner.username}/security?tab=apps`;
    const page = await site.signIn(owner, path, { language, phone: true });
    await settled(page);
    expect(await overflow(page)).toBeLessThanOrEqual(0);
    const tab = await page.getByRole('tab', { selected: true }).innerText();
    const section = await landing(await openHelp(page, language), 'app-passwords');
    expect(await section.locator('strong').allInnerTexts()).toContain(tab);
  }
});

test('the help leaves unsaved input and a draft alone', async () => {
  const [owner] = site.accounts;
  const page = await site.signIn(owner, `/accounts/${owner.username}/preferences`);
  const name = page.getByRole('textbox', { name: /^Name/ });
  await name.fill('Not saved');
  await landing(await openHelp(page), 'preferences');
  expect(await name.inputValue()).toBe('Not saved');

  const mail = await site.signIn(owner, '/webmail');
  await mail.getByRole('button', { name: 'New message' }).first().click();
  const editor = mail.locator('.composer .editor');
  await editor.pressSequentially('Half a thought');
  await landing(await openHelp(mail), 'mail');
  expect(await editor.innerText()).toContain('Half a thought');
});

test('on a phone, the link is in the drawer of the mail and in the bar of the calendar', async () => {
  const page = await site.signIn('owner', '/webmail', { phone: true });
  await page.getByRole('button', { name: 'Folders', exact: true }).last().click();
  await screenshot(page, 'help-mail-drawer');
  await landing(await openHelp(page), 'mail');
  await page.goto('/calendar');
  await settled(page);
  const bar = page.locator('.webmail-bar');
  expect(await bar.evaluate((node) => node.scrollWidth - node.clientWidth)).toBe(0);
  await landing(await openHelp(page), 'calendar');
});

test('the provider’s own help stays in view', async () => {
  const url = 'https://help.example.net/';
  const operator = await site.signIn('operator', '/operator/branding');
  await operator.getByLabel('Name of the service').fill('Poste Jaune');
  await operator.getByLabel('Help link').fill(url);
  await operator.getByRole('button', { name: 'Save', exact: true }).click();
  await operator.locator('.sidebar .brand', { hasText: 'Poste Jaune' }).waitFor();
  const help = await openHelp(operator);
  await landing(help, 'branding');
  await screenshot(help, 'help-branding', { whole: false });
  const link = help.getByRole('main').getByRole('link', { name: 'Poste Jaune help site' });
  expect(await link.getAttribute('href')).toBe(url);
  const top = (await link.boundingBox())?.y;
  expect(top).toBeGreaterThanOrEqual(0);
  expect(top).toBeLessThan(TOP_MAX);
});
