// An import over IMAP from another account of the same server, an export, a move and a renaming.

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';
import { append, message } from './webmail';

const site = useSite({ accounts: 2, settings: { login: { allow_plaintext: true } } });

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();

test('the operator tests a login, copies an account and reads the result', async () => {
  const [source, target] = site.accounts;
  await append(site, source, [message({ subject: 'one' }), message({ subject: 'two' })]);
  const page = await site.signIn('operator', `/domains/${site.domain}/import`);
  const field = (name: string) => page.locator(`[role=dialog] [name=${name}]`);
  await press(page, 'New import');
  await field('host').fill('127.0.0.1');
  await field('security').selectOption('none');
  await field('port').fill(site.node.ready.listeners.imap.replace(/.*:/, ''));
  await field('account').fill(target.address);
  await field('login').fill(source.username);
  await field('password').fill('wrong');
  await press(page, 'Test');
  await page.getByText('rejected the login').waitFor();
  await field('password').fill(source.password);
  await press(page, 'Test');
  await page.getByText('The login works: 2 messages.').waitFor();
  await axe(page);
  await screenshot(page, 'import-start');
  await press(page, 'Start');
  await page.getByText('Complete', { exact: true }).waitFor();
  await axe(page);
  await screenshot(page, 'import-jobs');
  await page.getByRole('row', { name: target.address }).getByRole('button').last().click();
  await page.getByRole('menuitem', { name: 'Folders' }).click();
  await page
    .getByRole('dialog')
    .getByRole('row', { name: /INBOX 2 of 2/ })
    .waitFor();
  await axe(page);
});

test('an owner downloads an export', async () => {
  const page = await site.signIn('owner', `/accounts/${site.accounts[0].username}/storage`);
  const download = page.waitForEvent('download');
  await page.getByRole('link', { name: 'mbox files' }).click();
  expect((await download).suggestedFilename()).toBe(`${site.accounts[0].username}.tar`);
  expect(await (await download).failure()).toBeNull();
});

test('an owner imports an mbox file and a message, and nothing twice', async () => {
  const page = await site.signIn('owner', `/accounts/${site.accounts[0].username}/storage`);
  const letter = (subject: string) => `From: zoe@example.net\nSubject: ${subject}\n\ntext\n`;
  const separator = '\nFrom zoe@example.net Sat Jan  3 01:05:34 1996\n';
  const files = Object.entries({
    'old.mbox': separator + letter('one') + separator + letter('two'),
    'card.vcf': 'BEGIN:VCARD\nEND:VCARD\n',
    'three.eml': letter('three'),
  }).map(([name, text]) => ({ name, mimeType: 'text/plain', buffer: Buffer.from(text) }));
  await page.getByLabel('mbox or EML files').setInputFiles(files);
  await page.getByLabel('Into the folder').selectOption('A new folder');
  await page.getByLabel('Name of the new folder').fill('Letters');
  await press(page, 'Import');
  await page.getByText('Messages imported: 3').waitFor();
  await page.getByText('card.vcf: This is neither').scrollIntoViewIfNeeded();
  await page.getByRole('row', { name: /^Letters 3/ }).waitFor();
  await axe(page);
  await screenshot(page, 'import-files');
  await press(page, 'Import');
  await page.getByText('not added again: 3').waitFor();
});

test('the operator moves an account and renames its new domain', async () => {
  await site.cli('domain', 'create', 'first.test', '--plan', 'large');
  const { username } = await site.createAccount(`zoe@${site.domain}`, { quota: 1_000_000 });
  const page = await site.signIn('operator', `/accounts/${username}/administration`);
  await page.getByLabel('New address').fill('zoe@first.test');
  await press(page, 'Move');
  await page.getByRole('navigation', { name: 'Breadcrumbs' }).getByText('zoe@first.test').waitFor();
  await page.goto('/domains/first.test/settings');
  await page.getByLabel('New name').fill('second.test');
  await press(page, 'Rename');
  await press(page, 'Waive the proof');
  await page.waitForURL(/second\.test/);
  expect(await site.api('GET', '/accounts/zoe@second.test')).toMatchObject({ username });
});

test('an import beyond the share of its customer is shown as waiting', async () => {
  const silent = createServer((socket) => socket.on('error', () => undefined));
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void silent.close());
  const { port } = silent.address() as AddressInfo;
  await site.api('POST', '/domains', { name: 'busy.test', plan: 'large' });
  for (let number = 0; number < 4 * site.nodes.length; number++) {
    const { address: account, password } = await site.createAccount(`user${number}@busy.test`);
    await site.api('POST', '/imap-imports', { host: '127.0.0.1', port, account, password });
  }
  const page = await site.signIn('operator', '/domains/busy.test/import');
  await page.getByText('Running', { exact: true }).nth(2).waitFor();
  await page.getByText('Waiting', { exact: true }).first().waitFor();
  await axe(page);
  await screenshot(page, 'import-waiting');
});
