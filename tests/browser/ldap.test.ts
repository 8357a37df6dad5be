// A customer's administrator connects OpenLDAP, makes a dry run and syncs.
// Debian packages: slapd ldap-utils openssl python3

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { axe, changeView, overflow, screenshot, useSite, type Page } from './harness';

const site = useSite({ settings: { egress: { allow_networks: ['127.0.0.0/8'] } } });
const DOMAIN = 'company.test';
const PAGE = `/customers/${DOMAIN}/ldap`;

let slapd: { settings: Record<string, string>; bind_password: string; password: string };
let stop = () => {};

beforeAll(async () => {
  const program = fileURLToPath(new URL('../clients/helpers/ldap_servers.py', import.meta.url));
  const child = spawn('python3', ['-B', program, join(site.node.folder, 'slapd'), DOMAIN], {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: { ...process.env, PATH: `${process.env.PATH}:/usr/sbin` },
  });
  stop = () => void child.stdin.end();
  const [line] = await once(createInterface(child.stdout), 'line');
  slapd = JSON.parse(line);
  await site.api('POST', '/domains', { name: DOMAIN, plan: 'large' });
});
afterAll(() => stop());

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const field = (page: Page, name: string) => page.locator(`[name=${name}]`);
const row = (page: Page, name: string) => page.getByRole('row', { name });

async function inspect(page: Page, name: string) {
  await axe(page);
  await screenshot(page, `ldap-${name}`);
}

test('the administrator pins the certificate, makes a dry run and syncs', async () => {
  const login = await site.createAccount(`boss@${DOMAIN}`, { role: 'domain-administrator' });
  const page = await site.signIn(login, PAGE);
  await button(page, 'Connect a server').click();
  for (const name of ['url', 'bind_dn', 'base_dn'])
    await field(page, name).fill(slapd.settings[name]);
  await field(page, 'bind_password').fill(slapd.bind_password);
  await field(page, 'user_filter').fill('(& (a=b) (c=d))');
  await button(page, 'Test the connection').click();
  await page.getByText(/without spaces between its parts/).waitFor();
  expect(await field(page, 'user_filter').getAttribute('aria-invalid')).toBe('true');
  await field(page, 'user_filter').fill('');
  await button(page, 'Test the connection').click();
  await button(page, 'Pin this certificate').waitFor();
  await inspect(page, 'untrusted');
  await button(page, 'Pin this certificate').click();
  await button(page, 'Test the connection').click();
  await page.getByText('The connection works').waitFor();
  await button(page, 'Save').click();

  await button(page, 'Dry run').click();
  await row(page, `ann@${DOMAIN}`).getByText('New account').waitFor();
  await row(page, 'eve@elsewhere.test')
    .getByText(/not one of this customer/)
    .waitFor();
  await expect(site.api('GET', `/accounts/ann@${DOMAIN}`)).rejects.toThrow();
  await page.getByText('The dry run has changed nothing.').waitFor();
  await inspect(page, 'dry-run');
  await button(page, 'Sync now').click();
  await page.getByText(/changes made: \D?3/).waitFor();
  await changeView(page, { phone: true, dark: true });
  expect(await overflow(page)).toBeLessThanOrEqual(0);
  await inspect(page, 'phone');
});

test('the editors say what a sync overwrites', async () => {
  const page = await site.signIn('operator', `/accounts/ann@${DOMAIN}/addresses`);
  await page.getByText('the next sync restores them').waitFor();
  await inspect(page, 'addresses');
  for (const screen of ['administration', 'preferences']) {
    await page.goto(`/accounts/ann@${DOMAIN}/${screen}`);
    await page.getByText('the next sync overwrites this one').waitFor();
  }
  await page.goto(`/domains/${DOMAIN}/aliases`);
  await row(page, `team@${DOMAIN}`).getByText('LDAP').waitFor();
  expect(await row(page, `postmaster@${DOMAIN}`).getByText('LDAP').count()).toBe(0);
  await button(page, `team@${DOMAIN}`).click();
  await page.getByText('The LDAP directory supplies this alias.').waitFor();
  await page.locator('.chip').getByText(`ann@${DOMAIN}`).waitFor();
  await inspect(page, 'alias');
});

test('the pages of an LDAP account offer no password', async () => {
  const path = `/accounts/ann@${DOMAIN}/security`;
  const own = await site.signIn({ username: `ann@${DOMAIN}`, password: slapd.password }, path);
  await own.getByText(/password of your organisation/).waitFor();
  expect(await button(own, 'Change password').count()).toBe(0);
  await inspect(own, 'own-password');

  const page = await site.signIn('operator', path);
  await page.getByText(/The LDAP server checks this account/).waitFor();
  await inspect(page, 'account');
  await button(page, 'Make it a local account').click();
  await page
    .locator('[role=dialog], [role=alertdialog]')
    .getByRole('button', { name: 'Make it a local account' })
    .click();
  await page.getByText(/The LDAP server checks this account/).waitFor({ state: 'detached' });
});

test('taking an LDAP account back names the step that is left', async () => {
  const { settings, bind_password } = slapd;
  await site.api('PUT', PAGE, { settings, bind_password });
  await site.api('POST', `${PAGE}/sync`, {});
  const login = await site.createAccount(`guard@${DOMAIN}`, { role: 'domain-administrator' });
  const page = await site.signIn(login, `/accounts/bob@${DOMAIN}/security`);
  await button(page, 'Take the account back').click();
  await page.getByText('The owner needs a new one from the LDAP server.').waitFor();
  await page.getByRole('dialog').getByRole('button', { name: 'Take the account back' }).click();
  await page.getByText('Set a new password at the LDAP server.').waitFor();
  await inspect(page, 'taken-back');
});
