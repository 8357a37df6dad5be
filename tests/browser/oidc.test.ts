// Single sign-on with oidc-provider: its set-up, the sign-in, a confirmation, and the binding.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite, waitFor, type Page } from './harness';
import { startIdentityProvider } from './identity-provider';

const { url, ca, secret } = await startIdentityProvider();
const egress = { allow_networks: ['127.0.0.1/32'], ca };
const site = useSite({ settings: { egress, login: { failure_delay: 0 } } });
const hasty = useSite({ settings: { egress, login: { recent_sign_in: '4s' } } });

async function enter(page: Page, login: string) {
  await page.getByLabel('Login', { exact: true }).fill(login);
  await page.getByRole('button', { name: 'Enter' }).click();
}

async function throughProvider(page: Page, address: string, login: string) {
  await page.locator('[name=username]').fill(address);
  await page.getByRole('button', { name: 'Continue with Acme ID' }).click();
  await enter(page, login);
}

test('an administrator sets a provider up, and an owner signs in through it', async () => {
  const [{ address, username }, path] = [site.accounts[0], `/customers/${site.domain}`];
  const page = await site.signIn('administrator', `${path}/single-sign-on`);
  await page.getByText('Single sign-on is off.').waitFor();
  await page.getByLabel('Issuer').fill(`${url}/acme`);
  await page.getByLabel('Client ID').fill('web');
  await page.getByLabel('Client secret').fill('wrong');
  await page.getByLabel('Name on the sign-in page').fill('Acme ID');
  await page.getByLabel('Require single sign-on').check();
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('you could lock yourself out').waitFor();
  await page.getByLabel('Require single sign-on').uncheck();
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByRole('button', { name: 'Run the test' }).click();
  await page.getByText('refuses the client ID or the client secret').waitFor();
  await axe(page);
  await screenshot(page, 'oidc-settings');
  await site.api('PATCH', `${path}/oidc`, { client_secret: secret });
  await page.getByRole('button', { name: 'Run the test' }).click();
  await page.getByText('The provider answers').waitFor();

  const phone = await site.open('/sign-in', { language: 'fr', phone: true });
  await phone.locator('[name=username]').fill(address);
  const ways = ['Se connecter', 'Utiliser une clé d’accès', 'Continuer avec Acme ID'];
  const boxes = ways.map((name) => phone.getByRole('button', { name }).boundingBox());
  expect(new Set((await Promise.all(boxes)).map((box) => box?.width)).size).toBe(1);
  await axe(phone);
  await screenshot(phone, 'oidc-sign-in-phone');
  await phone.close();

  const stranger = await site.open('/sign-in');
  await throughProvider(stranger, address, '');
  await stranger.getByText('has not signed you in (access_denied)').waitFor();
  await stranger.getByRole('link', { name: 'Back to the sign-in' }).click();
  await throughProvider(stranger, address, `8!${address}`);
  await stranger.getByText(`8!${address}`).waitFor();
  await axe(stranger);
  await screenshot(stranger, 'oidc-no-account');

  const security = `/accounts/${username}/security`;
  const own = await site.open(security);
  await throughProvider(own, address, `7:${address}`);
  await own.getByText(`7:${address}`).waitFor();
  expect(new URL(own.url()).pathname).toBe(security);

  await page.goto(security);
  await page.getByRole('button', { name: 'Remove the binding' }).waitFor();
  await page
    .locator('.card', { hasText: 'Bound since' })
    .getByText(/ 20\d\d, /)
    .waitFor();
  await axe(page);
  await screenshot(page, 'oidc-binding');
  await page.getByRole('button', { name: 'Remove the binding' }).click();
  await page.getByRole('button', { name: 'Remove', exact: true }).click();
  await page.getByText('The first sign-in with').waitFor();
  await own.reload();
  await own.waitForURL(/\/sign-in/);
});

test('an old session confirms a change at the provider, and keeps its form', async () => {
  const provider = { issuer: `${url}/staff`, client_id: 'web', client_secret: secret };
  await hasty.api('PATCH', '/oidc', { ...provider, name: 'Acme ID' });
  const { username } = await hasty.login('operator');
  await hasty.api('PUT', `/accounts/${username}/oidc`, { subject: 'chief' });
  const page = await hasty.open('/operator/single-sign-on');
  await throughProvider(page, '', 'chief');
  await page.getByLabel('Audience of access tokens').fill('urn:mail');
  await waitFor('the sign-in to age', () =>
    page.evaluate(async () => !(await (await fetch('/api/v1/session')).json()).recent),
  );
  await page.getByRole('button', { name: 'Save' }).click();
  const opened = page.context().waitForEvent('page');
  await page.getByRole('button', { name: 'Confirm with Acme ID' }).click();
  await enter(await opened, 'chief');
  await page.getByText('Saved.', { exact: true }).waitFor();
  expect(await hasty.api('GET', '/oidc')).toMatchObject({ provider: { audience: 'urn:mail' } });

  // So does a session that has ended.
  await page.getByLabel('Scope of access tokens').fill('mail');
  await page.context().clearCookies();
  await page.getByRole('button', { name: 'Run the test' }).click();
  const again = page.getByRole('dialog').getByRole('button', { name: 'Continue with Acme ID' });
  await again.waitFor();
  await screenshot(page, 'oidc-sign-in-again', { wait: false });
  const [tab] = await Promise.all([page.context().waitForEvent('page'), again.click()]);
  await enter(tab, 'chief');
  await again.waitFor({ state: 'detached' });
  expect(await page.getByLabel('Scope of access tokens').inputValue()).toBe('mail');
});
