// Follows the owner of a mailbox, and checks the effects over SMTP and IMAP.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { axe, screenshot, settled, useSite } from './harness';

const site = useSite({ accounts: 2 });
const SPAM =
  'Claim your prize now. You have won the lottery. Viagra without prescription. This message is not spam. Be your own boss. Lose weight. Bulk email. Risk free offer, act now.';
const MARKUP = '<img src=x onerror=alert(1)>';

async function open(name: string, screen: string) {
  const login = await site.createAccount(`${name}@${site.domain}`);
  const page = await site.signIn(login, `/accounts/${login.username}${screen}`);
  const subjects = async (folder?: string) =>
    (await site.messages(login, folder)).map(({ subject }) => subject);
  return { login, page, subjects };
}

const press = (page: Page, name: string | RegExp) =>
  page.getByRole('button', { name, exact: true }).last().click();
const field = (page: Page, label: string) => page.getByLabel(label, { exact: true }).last();
const saved = (page: Page) => page.getByText('Saved.').first().waitFor();

test('the out-of-office reply answers, with dates in the time zone of the user', async () => {
  const { login, page } = await open('away', '/preferences');
  await field(page, 'Time zone').selectOption('Asia/Tokyo');
  await press(page, 'Save');
  await saved(page);
  await page.getByRole('link', { name: 'Forwarding and rules' }).click();
  await page.getByRole('link', { name: 'Automatic replies' }).click();
  await field(page, 'Message').fill(`Back soon ${MARKUP}`);
  await field(page, 'Subject').fill('Away');
  await field(page, 'Last day').fill('2020-01-01');
  await press(page, 'Save');
  await page.getByText('This day has passed').waitFor();
  await field(page, 'Last day').fill('2099-01-01');
  await press(page, 'Preview');
  await page.getByRole('dialog').getByText(`Back soon ${MARKUP}`).waitFor();
  await page.keyboard.press('Escape');
  await press(page, 'Save');
  await page.getByText('Active now').waitFor();
  await screenshot(page, 'owner-replies');
  await axe(page);
  const { items } = await site.api<{ items: { until_ms: number }[] }>(
    'GET',
    `/accounts/${login.username}/auto-replies`,
  );
  expect(items[0].until_ms).toBe(Date.parse('2099-01-02T00:00+09:00'));

  await site.send({ to: login.address, subject: 'Lunch?' }, site.accounts[1]);
  await site.received(site.accounts[1], 'Away');
});

test('a forward delivers, refuses a loop, and keeps its list while it is off', async () => {
  const { login, page, subjects } = await open('moved', '/forwarding');
  const target = site.accounts[0];
  await field(page, 'Forward to').fill(login.address);
  await press(page, 'Save the forwarding');
  await page.locator('.field-error').getByText(/loop/).waitFor();
  await press(page, `Remove ${login.address}`);
  await field(page, 'Forward to').fill(target.address);
  await press(page, 'Save the forwarding');
  await saved(page);
  await axe(page);
  await screenshot(page, 'owner-forwarding');
  await site.send({ to: login.address, subject: 'Forwarded' });
  await site.received(target, 'Forwarded');

  await field(page, 'Forward new mail').click();
  await press(page, 'Save the forwarding');
  const delivery = () =>
    site.api<{ forward: object }>('GET', `/accounts/${login.username}/delivery`);
  await expect
    .poll(async () => (await delivery()).forward)
    .toEqual({ enabled: false, to: [target.address], keep_copy: true });
  await site.send({ to: login.address, subject: 'Stays' });
  expect(await subjects()).toEqual(['Forwarded', 'Stays']);
  expect((await site.messages(target)).map(({ subject }) => subject)).not.toContain('Stays');
});

test('a rule files new mail, Apply moves old mail, and Trash is emptied', async () => {
  const { login, page, subjects } = await open('sorted', '/rules');
  await site.send({ to: login.address, subject: `Offer ${MARKUP}` });
  await site.send({ to: login.address, subject: 'Lunch' });
  await press(page, 'New rule');
  await field(page, 'Name').fill(MARKUP);
  await field(page, 'Condition 1: part of the message').selectOption('subject');
  await field(page, 'Condition 1: value').fill('offer');
  await field(page, 'Where the message goes').selectOption('/Trash');
  await field(page, 'Add labels').fill('a(b');
  await page.getByLabel('After saving').check();
  await press(page, 'Save');
  await page.locator('.field-error').getByText('A label is one word').waitFor();
  await axe(page);
  await screenshot(page, 'owner-rule');
  await press(page, 'Remove a(b');
  await press(page, 'Save');
  await page.getByText(`Offer ${MARKUP}`).waitFor();
  await axe(page);
  await screenshot(page, 'owner-rule-apply');
  await press(page, 'Apply the rule');
  await page.getByRole('alertdialog').getByRole('button', { name: 'Apply the rule' }).click();
  await page.getByText('The rule was applied to 1 message.').waitFor();
  await site.send({ to: login.address, subject: 'New offer' });
  expect([await subjects(), await subjects('Trash')]).toEqual([
    ['Lunch'],
    [`Offer ${MARKUP}`, 'New offer'],
  ]);

  await page.getByRole('tab', { name: 'Script (advanced)' }).click();
  await field(page, 'Sieve script').fill('keep;\n  keap;');
  await press(page, 'Save');
  await page.getByText('Line 2, column 3').waitFor();
  await field(page, 'Sieve script').fill('keep;');
  await press(page, 'Save');
  await page.getByRole('heading', { name: 'Previous script' }).waitFor();
  await page.getByRole('tab', { name: 'Rules' }).click();
  await page.getByText('These rules were written by hand').waitFor();

  await page.getByRole('link', { name: 'Storage' }).click();
  await page.getByText('New offer').waitFor();
  await screenshot(page, 'owner-storage');
  await axe(page);
  await press(page, /^Empty Trash/);
  await page.getByRole('alertdialog').getByRole('button', { name: 'Delete' }).click();
  await page.getByText('2 messages deleted.').waitFor();
  expect([await subjects(), await subjects('Trash')]).toEqual([['Lunch'], []]);
});

test('rules are searched, and switched off and deleted together', async () => {
  const { login, page } = await open('tidy', '');
  const path = `/accounts/${login.username}/rules`;
  type Stored = { revision: number; rules: { name: string; enabled: boolean }[] };
  const read = () => site.api<Stored>('GET', path);
  const states = async () => (await read()).rules.map(({ name, enabled }) => `${name} ${enabled}`);
  const rules = ['Bank', 'Family', 'Shop'].map((name) => ({
    name,
    enabled: true,
    conditions: [
      { field: 'subject', comparison: 'contains', value: name === 'Family' ? 'photo' : 'invoice' },
    ],
    actions: { flag: true },
  }));
  await site.api('PUT', path, { revision: (await read()).revision, rules });
  await page.getByRole('link', { name: 'Forwarding and rules' }).click();
  await page.getByRole('link', { name: 'Rules', exact: true }).first().click();
  await page.getByText('2. Family').waitFor();
  await page.getByRole('main').getByRole('searchbox').fill('invoice');
  await page.getByText('2. Family').waitFor({ state: 'detached' });
  await page.getByRole('checkbox', { name: 'Select all' }).check();
  await axe(page);
  await screenshot(page, 'owner-rules-selected');
  await press(page, 'Switch off');
  await saved(page);
  expect(await states()).toEqual(['Bank false', 'Family true', 'Shop false']);
  await page.getByRole('checkbox', { name: 'Select all' }).check();
  await press(page, 'Delete');
  await expect.poll(states).toEqual(['Family true']);
});

test("the server's own mailboxes have labels in the storage, and rules cannot use them", async () => {
  const { login, page } = await open('hidden', '');
  const path = `/accounts/${login.username}`;
  await site.api('PUT', `${path}/files/prices.txt`, 'Chairs: 90');
  await site.api('PATCH', `${path}/filter`, { mode: 'quarantine', threshold: 6 });
  await site.send({ to: login.address, subject: 'Cheap pills', text: SPAM });
  const { items } = await site.api<{ items: { name: string }[] }>('GET', `${path}/mailboxes`);
  expect(items.map(({ name }) => name)).toEqual(expect.arrayContaining(['#quarantine', '#files']));

  await page.goto(`${path}/storage`);
  const folders = page.getByRole('table', { name: 'Folders' });
  await folders.getByText('Quarantine').waitFor();
  await folders.getByText(/attachments/i).waitFor();
  await settled(page);
  expect(await page.getByRole('main').innerText()).not.toMatch(/#quarantine|#files/);

  await page.goto(`${path}/rules`);
  await press(page, 'New rule');
  const options = field(page, 'Where the message goes').locator('option');
  await expect.poll(() => options.allTextContents()).toContainEqual(expect.stringMatching(/Trash/));
  expect((await options.allTextContents()).join()).not.toMatch(/#|quarantine|attachments/i);

  // A delegate sees them only with the right to the accounts.
  const helper = await site.createAccount(`helper@${site.domain}`);
  const grant = (rights: string[]) =>
    site.api('PUT', `/domains/${site.domain}/delegates/${helper.username}`, { rights });
  await grant(['aliases', 'log']);
  const other = await site.signIn(helper);
  const listed = () =>
    other.evaluate(async (url) => (await fetch(url)).text(), `/api/v1${path}/mailboxes`);
  expect(await listed()).not.toMatch(/#quarantine|#files/);
  await grant(['accounts']);
  await expect.poll(listed).toMatch(/#quarantine/);
});

test('the script of a mail app displaces the rules, until the owner takes them back', async () => {
  const { login, page, subjects } = await open('scripted', '/rules?tab=script');
  const rule = { name: 'All', conditions: [], actions: { move_to: 'Archive' } };
  await site.api('PUT', `/accounts/${login.username}/rules`, { revision: 0, rules: [rule] });
  const file = join(site.node.data, 'uploaded.sieve');
  writeFileSync(file, `# ${MARKUP}\nkeep;\n`);
  await site.cli('account', 'sieve-script', 'put', login.address, MARKUP, file, '--activate');
  await page.reload();
  await page.getByText(`The script “${MARKUP}” sorts the mail`).waitFor();
  const act = async (name: string) => {
    await press(page, `Actions for ${MARKUP}`);
    await page.getByRole('menuitem', { name }).click();
  };
  await page.getByRole('cell', { name: 'In use', exact: true }).waitFor();
  await screenshot(page, 'owner-scripts');
  await axe(page);
  await act('Show');
  await page.getByRole('dialog').getByText(`# ${MARKUP}`).waitFor();
  await page.keyboard.press('Escape');
  await site.send({ to: login.address, subject: 'Kept' });
  await press(page, 'Use these rules');
  await page.getByRole('cell', { name: 'Not in use' }).waitFor();
  await site.send({ to: login.address, subject: 'Filed' });
  expect([await subjects(), await subjects('Archive')]).toEqual([['Kept'], ['Filed']]);
  await act('Delete');
  await page.getByRole('alertdialog').getByRole('button', { name: 'Delete' }).click();
  await page.getByRole('heading', { name: 'Previous script' }).waitFor();
  await page.getByRole('heading', { name: 'Other scripts' }).waitFor({ state: 'detached' });
});

test('a disposable address delivers until it is switched off', async () => {
  const { login, page } = await open('shopper', '/addresses');
  const address = `shopper.shoes@${site.domain}`;
  await press(page, 'New address');
  await field(page, 'Note').fill(MARKUP);
  await field(page, 'Address').fill('admin');
  await press(page, 'Create');
  await page.locator('.field-error').getByText('This name is reserved').waitFor();
  await field(page, 'Address').fill('shoes');
  await press(page, 'Create');
  await page.locator('.field-error').getByText('shopper.shoes').waitFor();
  await field(page, 'Address').fill('shopper.shoes');
  await press(page, 'Create');
  await page.getByRole('cell', { name: MARKUP }).waitFor();
  await screenshot(page, 'owner-addresses');
  await axe(page);
  await site.send({ to: address, subject: 'Your order' });
  await site.received(login, 'Your order');

  await field(page, `${address} receives mail`).click();
  await page.getByText(`Switched off: ${address}.`).waitFor();
  await expect(site.send({ to: address, subject: 'Sale' })).rejects.toThrow('550');
});

test('the mailbox is switched off with its mail, and forbidden controls say so', async () => {
  const { login, page } = await open('leaving', '');
  const path = `/accounts/${login.username}`;
  await site.send({ to: login.address, subject: 'Old' });
  await page.getByRole('switch', { name: 'Mailbox', exact: true }).click();
  await page.getByText('mail would have nowhere to go').waitFor();
  await site.api('PUT', `${path}/forward`, { to: [site.accounts[0].address] });
  await page.reload();
  await page.getByRole('switch', { name: 'Mailbox', exact: true }).click();
  await field(page, 'Delete the mail').check();
  await field(page, `Type ${login.username} to confirm`).fill(login.username);
  await axe(page);
  await press(page, 'Switch off');
  await page.getByText('Switched off: Mailbox.').waitFor();
  expect(await site.api('GET', path)).toMatchObject({ messages: 0, services: { mailbox: false } });

  await site.api('PATCH', `${path}/permissions`, { switch_services: false, aliases: 0 });
  await page.reload();
  await page.getByText('Only your administrator can switch this.').first().waitFor();
  await screenshot(page, 'owner-home');
  expect(await page.getByRole('switch', { name: 'Mailbox', exact: true }).isDisabled()).toBe(true);
  await page.getByRole('link', { name: 'Disposable addresses' }).click();
  await page.getByText('Your administrator has not allowed').waitFor();
});
