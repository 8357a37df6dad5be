// The first start, invitations, the second factor, app passwords and forgotten passwords.

import { TOTP } from 'otpauth';
import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Login, type Page } from './harness';
import { useRelay } from './relay';

const { relay } = await useRelay();
const site = useSite({ settings: { relay } });
const PHRASE = 'violet otter on a ladder';

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const fill = (page: Page, label: string, text: string) =>
  page.getByLabel(label, { exact: true }).fill(text);
const sees = (page: Page, text: string) => page.getByText(text).first().waitFor();
const pathOf = (url: string) => url.replace(/^https:\/\/[^/]+/, '');
const security = (login: Login) => `/accounts/${login.username}/security`;

async function check(page: Page, name: string) {
  await axe(page);
  await screenshot(page, `credentials-${name}`);
}

async function choose(page: Page, password: string, again = password) {
  await fill(page, 'New password', password);
  await fill(page, 'Repeat the password', again);
}

/** The path of the link in a message. */
async function linkIn(reader: Login, subject: string) {
  const { source } = await site.received(reader, subject);
  return pathOf(/https:\S+#\S+/.exec(source.replaceAll('=\r\n', ''))?.[0] ?? '');
}

/** Completes the form with the QR code. Returns the recovery codes. */
async function enrol(page: Page, name: string) {
  const secret = (await page.locator('form .copyable code').innerText()).replaceAll(' ', '');
  await fill(page, 'Six-digit code from the app', '12345');
  await press(page, 'Switch on');
  await sees(page, 'This code is wrong');
  await check(page, name);
  await fill(page, 'Six-digit code from the app', new TOTP({ secret }).generate());
  await press(page, 'Switch on');
  await sees(page, 'each of these codes');
  const codes = await page
    .getByRole('list', { name: 'Recovery codes' })
    .getByRole('listitem')
    .allInnerTexts();
  await check(page, `${name}-codes`);
  await press(page, 'I have saved them');
  return codes;
}

test('the link from the console leads to the operator, a domain and its DNS records', async () => {
  const link = pathOf((await site.api<{ url: string }>('POST', '/setup-link')).url);
  const page = await site.open(link);
  await fill(page, 'Username', 'boss');
  await choose(page, 'onlyletters');
  await press(page, 'Create the operator');
  await sees(page, 'Add a digit');
  expect(await page.getByLabel('Username').inputValue()).toBe('boss');
  await check(page, 'setup');
  await choose(page, PHRASE);
  await press(page, 'Create the operator');
  await page.locator('[name=name]').fill('first.test');
  await check(page, 'first-domain');
  await press(page, 'Create the domain');
  await sees(page, 'v=spf1');
  await check(page, 'first-dns');
  const password = await page.locator('.secret code').innerText();
  await site.received({ username: 'admin@first.test', password }, 'Your mail account');
  await page.goto(link);
  await sees(page, 'This link has expired');
});

test('an administrator invites an owner, who later recovers a forgotten password', async () => {
  const home = site.accounts[1];
  const ann = await site.createAccount(`ann@${site.domain}`, { password: null });
  const admin = await site.signIn('administrator', security(ann));
  await press(admin, 'New password');
  await fill(admin, 'Send the invitation to', home.address);
  await check(admin, 'invite');
  await press(admin, 'Create the invitation');
  await press(admin, 'Done');
  await sees(admin, `Sent to ${home.address}`);
  await check(admin, 'panel');

  const invitation = await linkIn(home, 'Choose the password');
  const phone = await site.open(invitation, { language: 'fr', dark: true, phone: true });
  await sees(phone, 'Bienvenue');
  await check(phone, 'invitation-fr');
  const page = await site.open(invitation);
  await choose(page, PHRASE, 'something else');
  await press(page, 'Set the password');
  await sees(page, 'The two passwords differ');
  await choose(page, PHRASE);
  await press(page, 'Set the password');
  await press(page, 'Continue');
  await page.locator('.app h1').waitFor();

  await page.goto('/forgot');
  await fill(page, 'Username or address', ann.address);
  await press(page, 'Send the link');
  await sees(page, 'Check your other mailbox');
  await check(page, 'forgot');
  await page.goto(await linkIn(home, 'A new password'));
  await choose(page, `${PHRASE} again`);
  await press(page, 'Set the password');
  await sees(page, 'Your password is set');
  expect(await site.messages({ ...ann, password: `${PHRASE} again` })).toEqual([]);
  await expect(site.messages({ ...ann, password: PHRASE })).rejects.toThrow();
});

test('an invitation that bounces shows on the account and in the list, and is sent again', async () => {
  const ivy = await site.createAccount(`ivy@${site.domain}`, { password: null });
  const page = await site.signIn('administrator', security(ivy));
  await press(page, 'New password');
  await fill(page, 'Send the invitation to', 'gone@example.net');
  await press(page, 'Create the invitation');
  await press(page, 'Done');
  await sees(page, 'The invitation could not be delivered to gone@example.net');
  await sees(page, '550 5.1.1 User unknown');
  expect(await page.getByText('Sent to').count()).toBe(0);
  await check(page, 'bounced');
  const options = { language: 'fr', phone: true } as const;
  const phone = await site.signIn('administrator', security(ivy), options);
  await sees(phone, 'L’invitation n’a pas pu être remise');
  await check(phone, 'bounced-fr');

  await page.goto(`/domains/${site.domain}/accounts`);
  await sees(page, 'Invitation failed');
  await sees(page, 'Check its spelling.');
  await check(page, 'bounced-list');
  await press(page, 'Send again');
  const address = page.getByLabel('Send the invitation to');
  expect(await address.inputValue()).toBe('gone@example.net');
  await address.fill('ivy@example.net');
  await check(page, 'send-again');
  await press(page, 'Send');
  await page.getByText('Invitation failed').waitFor({ state: 'detached' });
  await page.goto(security(ivy));
  await sees(page, 'Sent to ivy@example.net');
});

test('an owner secures the account, and mail apps then need an app password', async () => {
  const [bob, home] = [await site.createAccount(`bob@${site.domain}`), site.accounts[2]];
  const page = await site.signIn(bob, security(bob));
  await press(page, 'Change password');
  await fill(page, 'Current password', 'not this one');
  await choose(page, PHRASE);
  await press(page, 'Change password');
  await sees(page, 'This is not the current password');
  await fill(page, 'Current password', bob.password);
  await press(page, 'Change password');
  await sees(page, 'Your password is changed');

  await press(page, 'Add an address');
  await fill(page, 'Address', home.address);
  await fill(page, 'Current password', PHRASE);
  await press(page, 'Send a confirmation link');
  const confirmation = await site.open(await linkIn(home, 'Confirm the recovery address'));
  await press(confirmation, 'Confirm');
  await sees(confirmation, 'is now the recovery address');

  await press(page, 'Set up');
  await fill(page, 'Current password', PHRASE);
  const codes = await enrol(page, 'enrol');
  expect(codes).toHaveLength(10);
  await sees(page, 'Your mail apps cannot connect');
  await check(page, 'security');
  await expect(site.messages({ ...bob, password: PHRASE })).rejects.toThrow();

  await page.getByRole('tab', { name: 'App passwords' }).click();
  await press(page, 'New app password');
  await fill(page, 'Name', '<b>Phone</b>');
  await fill(page, 'Current password', PHRASE);
  await press(page, 'Create');
  const app = { ...bob, password: await page.locator('.secret code').innerText() };
  await press(page, 'Done');
  await site.send({ to: bob.address, subject: 'From the phone' }, app);
  await site.received(app, 'From the phone');
  await check(page, 'app-passwords');
  await press(page, 'Actions for <b>Phone</b>');
  await page.getByRole('menuitem', { name: 'Revoke' }).click();
  await press(page, 'Revoke');
  await sees(page, 'No app passwords');
  await expect(site.messages(app)).rejects.toThrow();

  await page.getByRole('tab').first().click();
  await press(page, 'Switch off');
  await fill(page, 'Current password', PHRASE);
  await fill(page, 'Code', '12345');
  await press(page, 'Switch off');
  await page.locator('.field-error').getByText('This code is wrong').waitFor();
  await check(page, 'switch-off');
  await fill(page, 'Code', codes[0]);
  await press(page, 'Switch off');
  await sees(page, 'The second factor is off');
});

test('a sign-in leads through a required password and a required second factor', async () => {
  const operator = await site.signIn('operator', '/operator/security');
  await operator.getByLabel('Domain administrators and delegates').check();
  await press(operator, 'Save');
  await sees(operator, 'Saved.');
  await check(operator, 'policy');
  const more = { role: 'domain-administrator', onboarding: { must_change_password: true } };
  const eve = await site.createAccount(`eve@${site.domain}`, more);
  const page = await site.open('/sign-in', { dark: true, phone: true });
  await page.locator('[name=username]').fill(eve.username);
  await page.locator('[name=password]').fill(eve.password);
  await page.locator('[type=submit]').click();
  await choose(page, PHRASE);
  await press(page, 'Change password');
  await page.getByRole('img', { name: 'QR code' }).waitFor();
  await enrol(page, 'required');
  await page.locator('.app h1').waitFor();
});
