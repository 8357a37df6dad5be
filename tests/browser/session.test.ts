// Signing in and out, sessions, linked accounts, API tokens and the operator's access screen.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';

const site = useSite({ settings: { login: { failure_delay: 0, failures_per_address: 8 } } });
const MARKUP = '<img src=x> & <b>billing</b>';

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const fill = (page: Page, name: string, text: string) => page.locator(`[name=${name}]`).fill(text);

async function choose(page: Page, menu: string | RegExp, item: string) {
  await page.getByRole('button', { name: menu }).first().click();
  await page.getByRole('menuitem', { name: item }).click();
}

test('a wrong password keeps the name, and signing out leaves nothing behind', async () => {
  const { address, password } = await site.createAccount(`visitor@${site.domain}`);
  const page = await site.open('/');
  await fill(page, 'username', address);
  await fill(page, 'password', 'wrong');
  await press(page, 'Sign in');
  await page.getByText('The username or the password is wrong.').waitFor();
  await axe(page);
  await screenshot(page, 'sign-in');
  await fill(page, 'password', password);
  await press(page, 'Sign in');
  await page.locator('.app h1').waitFor();
  await page.evaluate(() => localStorage.setItem('draft', 'private'));
  await choose(page, /^Menu of/, 'Sign out');
  await page.locator('[name=password]').waitFor();
  expect(await page.context().cookies()).toEqual([]);
  expect(await page.evaluate(() => localStorage.getItem('draft'))).toBeNull();
  expect(await site.api('GET', `/sessions?account=${address}`)).toMatchObject({ items: [] });
});

test('a token is created across an ended session, works, and is revoked', async () => {
  const login = await site.login('administrator');
  const page = await site.signIn(login, '/api-tokens');
  await press(page, 'Create a token');
  await fill(page, 'name', MARKUP);
  await page.getByText('Aliases', { exact: true }).last().click();
  await fill(page, 'domain', 'foreign.example');
  await fill(page, 'current_password', login.password);
  await site.api('DELETE', `/sessions?account=${login.username}`);
  await press(page, 'Create');
  await page.getByText('What you were typing is kept.').waitFor();
  await screenshot(page, 'sign-in-again', { wait: false });
  await fill(page, 'password', login.password);
  await press(page, 'Sign in');
  await page.getByText('You administer no domain of this name.').waitFor();
  expect(await page.locator('[name=name]').inputValue()).toBe(MARKUP);
  await axe(page);
  await screenshot(page, 'token-dialog');
  await fill(page, 'domain', site.domain);
  await press(page, 'Create');
  const secret = await page.getByText(/^est_/).innerText();
  await press(page, 'Done');
  await page.getByText(MARKUP).first().waitFor();
  await axe(page);
  await screenshot(page, 'tokens');
  const headers = { authorization: `Bearer ${secret}` };
  const status = async (list: string) =>
    (await page.request.get(`/api/v1/${list}?domain=${site.domain}`, { headers })).status();
  expect([await status('aliases'), await status('accounts')]).toEqual([200, 403]);
  await choose(page, /^Actions for/, 'Revoke');
  await press(page, 'Revoke');
  await page.getByText('No tokens').waitFor();
  expect(await status('aliases')).toBe(401);
});

test('revoking a token shows the passwords that it has set', async () => {
  const owner = await site.createAccount(`buyer@${site.domain}`);
  const login = await site.createAccount(`shop@${site.domain}`, { role: 'operator' });
  const body = { name: 'Shop', account: login.username, areas: ['billing'] };
  const { secret } = (await site.api('POST', '/api-tokens', body)) as { secret: string };
  const page = await site.signIn(login, '/api-tokens');
  const headers = { authorization: `Bearer ${secret}` };
  const reset = await page.request.put(`/api/v1/accounts/${owner.username}/password`, {
    headers,
    data: {},
  });
  expect(reset.status()).toBe(200);
  await choose(page, /^Actions for Shop/, 'Revoke');
  await press(page, 'Revoke');
  const dialog = page.getByRole('dialog', { name: 'Passwords to review' });
  await dialog.getByText(`buyer@${site.domain}`).waitFor();
  await axe(page);
  await screenshot(page, 'token-passwords');
});

test('an owner gives a JMAP token to another site, which cannot use the cookie', async () => {
  const login = await site.createAccount(`reader@${site.domain}`);
  const page = await site.signIn(login, `/accounts/${login.username}/security?tab=tokens`);
  await press(page, 'Create a token');
  await fill(page, 'name', 'Web client');
  await fill(page, 'current_password', login.password);
  await axe(page);
  await screenshot(page, 'owner-token-dialog');
  await press(page, 'Create');
  const secret = await page.getByText(/^est_/).innerText();
  await press(page, 'Done');
  await page.getByText('Own mail (JMAP)').waitFor();
  await axe(page);
  await screenshot(page, 'owner-tokens');

  const elsewhere = createServer((_, response) => response.end('Web client'));
  onTestFinished(() => void elsewhere.close());
  await once(elsewhere.listen(0, '127.0.0.1'), 'listening');
  const other = await page.context().newPage();
  await other.goto(`http://127.0.0.1:${(elsewhere.address() as AddressInfo).port}/`);
  type Options = Pick<RequestInit, 'method' | 'credentials'> & {
    headers?: Record<string, string>;
    body?: string;
  };
  const ask = (path: string, options: Options) =>
    other.evaluate(
      ([url, init]) =>
        fetch(url, init).then(
          (response) => response.status,
          () => 'blocked',
        ),
      [new URL(path, site.url).href, options] as const,
    );
  const headers = { authorization: `Bearer ${secret}`, 'content-type': 'application/json' };
  const body = '{"using": [], "methodCalls": []}';
  expect(await ask('/jmap/api', { method: 'POST', headers, body })).toBe(200);
  expect(await ask('/.well-known/jmap', { credentials: 'include' })).toBe('blocked');
  expect(await ask('/.well-known/jmap', {})).toBe(401);
  expect(await ask('/api/v1/me', { headers })).toBe('blocked');
});

test('an owner links an account, switches to it, and uses the shared sign-in', async () => {
  const [own, other] = site.accounts;
  const page = await site.signIn(own, `/accounts/${own.username}/preferences`);
  await press(page, 'Link an account');
  await fill(page, 'username', other.address);
  await fill(page, 'password', other.password);
  await press(page, 'Link');
  await press(page, 'Set up the shared sign-in');
  const shared = { username: `${own.username}+all`, password: 'seven owls in one barn' };
  await fill(page, 'current_password', own.password);
  for (const name of ['password', 'again']) await fill(page, name, shared.password);
  await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click();
  await page.getByText(shared.username).waitFor();
  await axe(page);
  await screenshot(page, 'linked-accounts');
  await choose(page, /^Menu of/, other.address);
  await page.getByRole('button', { name: `Menu of ${other.address}` }).waitFor();

  const phone = await site.open('/sign-in', { language: 'fr', dark: true, phone: true });
  await fill(phone, 'username', shared.username);
  await fill(phone, 'password', shared.password);
  await screenshot(phone, 'sign-in-phone');
  await press(phone, 'Se connecter');
  await phone.getByText(other.address).click();
  await axe(phone);
  await screenshot(phone, 'sign-in-choice');
  await press(phone, 'Continuer');
  await phone.waitForURL('**/webmail');
  await press(phone, 'Dossiers');
  await phone.getByRole('button', { name: `Menu de ${other.address}` }).waitFor();
});

test('an owner sees the sign-ins, and ends the other sessions', async () => {
  const login = await site.createAccount(`traveller@${site.domain}`);
  await site.messages(login);
  const other = await site.signIn(login);
  const page = await site.signIn(login, `/accounts/${login.username}/security?tab=sessions`);
  await page.getByText('This browser').waitFor();
  await axe(page);
  await screenshot(page, 'sessions');
  await press(page, 'End all other sessions');
  await press(page, 'End');
  await page.getByText('1 session ended.').waitFor();
  expect((await other.request.get('/api/v1/me')).status()).toBe(401);
  await page.goto(`/accounts/${login.username}/security?tab=history`);
  await page.getByRole('cell', { name: 'IMAP' }).waitFor();
  await axe(page);
  await screenshot(page, 'history');
});

test('an operator adds and removes an operator, and lifts a block', async () => {
  const page = await site.signIn('operator', '/operator/access');
  await press(page, 'Add an operator');
  await fill(page, 'username', 'night1');
  await press(page, 'Create');
  await page.locator('[name=username][aria-invalid=true]').waitFor();
  await fill(page, 'username', 'night');
  await press(page, 'Create');
  const password = await page.getByRole('dialog').locator('code').innerText();
  await press(page, 'Done');
  await site.signIn({ username: 'night', password }, '/operator/access');
  await axe(page);
  await screenshot(page, 'operators');
  await page.getByRole('tab', { name: 'Sessions' }).click();
  await page.getByRole('cell', { name: 'night', exact: true }).waitFor();
  await axe(page);
  await screenshot(page, 'all-sessions');
  await page.getByRole('tab', { name: 'Operators' }).click();
  await choose(page, 'Actions for night', 'Remove');
  await page.getByLabel('Type night to confirm').fill('night');
  await press(page, 'Remove');
  await page.getByText('Operator removed.').waitFor();

  const victim = await site.createAccount(`forgetful@${site.domain}`);
  for (let count = 0; count < 8; count++)
    await expect(site.messages({ ...victim, password: 'wrong' })).rejects.toThrow();
  await expect(site.messages(victim)).rejects.toThrow();
  await page.getByRole('tab', { name: 'Blocked addresses' }).click();
  await page.getByRole('cell', { name: victim.username, exact: true }).waitFor();
  await screenshot(page, 'blocks');
  await choose(page, /^Actions for/, 'Lift the block');
  await page.getByText('Nothing is blocked').waitFor();
  await site.messages(victim);
});
