// Passkeys with Chromium's virtual authenticator, and the sign-in link of a billing system.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

const site = useSite();

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const sees = (page: Page, text: string) => page.getByText(text).first().waitFor();

async function check(page: Page, name: string) {
  await axe(page);
  await screenshot(page, name);
}

async function plugIn(page: Page) {
  const devtools = await page.context().newCDPSession(page);
  await devtools.send('WebAuthn.enable');
  await devtools.send('WebAuthn.addVirtualAuthenticator', {
    options: {
      protocol: 'ctap2',
      transport: 'internal',
      hasResidentKey: true,
      hasUserVerification: true,
      isUserVerified: true,
    },
  });
}

async function linkOf(account: string) {
  const { url } = await site.api<{ url: string }>('POST', `/accounts/${account}/sign-in-link`);
  return url.replace(/^https:\/\/[^/]+/, '');
}

test('a passkey is added, signs in without a name, and is revoked', async () => {
  const login = await site.createAccount(`keys@${site.domain}`);
  const security = `/accounts/${login.username}/security`;
  const page = await site.signIn(login, security);
  await plugIn(page);
  const add = async (name: string) => {
    await press(page, 'Add a passkey');
    await page.getByLabel('Name', { exact: true }).fill(name);
    await page.locator('[name=current_password]').fill(login.password);
    await check(page, 'passkey-add');
    await press(page, 'Continue');
  };
  await add('Laptop');
  await sees(page, 'For localhost, added on');
  await add('Again');
  await sees(page, 'This device already has a passkey');

  const signInAgain = async () => {
    await page.context().clearCookies();
    await page.goto(`/sign-in?next=${security}`);
    await page.getByRole('button', { name: 'Use a passkey' }).waitFor();
    await check(page, 'passkey-sign-in');
    await press(page, 'Use a passkey');
  };
  await signInAgain();
  await sees(page, 'For localhost, last used on');
  await check(page, 'passkey-list');

  // The recent sign-in stands in for the password.
  await page.getByRole('tab', { name: 'App passwords' }).click();
  await press(page, 'New app password');
  await page.getByLabel('Name', { exact: true }).fill('Phone');
  await page.locator('[name=current_password]').waitFor({ state: 'detached' });
  await press(page, 'Create');
  await page.locator('.secret code').waitFor();

  await site.cli('account', 'passkey', 'remove', login.username, '1');
  await signInAgain();
  await sees(page, 'This passkey is not registered here');
});

test('a sign-in link shows the settings, and the password opens the mail', async () => {
  const login = await site.createAccount(`billed@${site.domain}`);
  const link = await linkOf(login.username);
  const page = await site.open(link);
  await sees(page, 'You came here by a sign-in link');
  expect(await page.getByRole('link', { name: 'Mail', exact: true }).count()).toBe(0);
  await check(page, 'sign-in-link');
  await press(page, 'Confirm that it is you');
  await page.getByLabel('Your password').fill(login.password);
  await check(page, 'sign-in-link-confirm');
  await press(page, 'Confirm');
  await page.getByRole('link', { name: 'Mail', exact: true }).first().waitFor();

  await page.goto(await linkOf(site.accounts[0].username));
  await sees(page, `You are signed in as ${login.address}`);
  await check(page, 'sign-in-link-other');
  await sees(await site.open(link), 'Follow the link from your provider');
});
