// The settings of the cluster, the pages that set up services, and the publication of DNS records.
// `certificates.test.ts` sets up ACME.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Resolver } from 'node:dns/promises';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { axe, screenshot, useSite, waitFor, type Page } from './harness';
import { freePort } from './server';

const SIZE = 'smtp.max_message_size';
const SAVED = 'Saved, and in effect on all nodes.';

const site = useSite();

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const change = (values: object) => site.api('PATCH', '/settings', { values });

async function inForce(key: string) {
  const { items } = await site.api<{ items: { key: string; value: unknown }[] }>(
    'GET',
    '/settings',
  );
  return items.find((setting) => setting.key === key)?.value;
}

async function inspect(page: Page, name: string) {
  await axe(page);
  await screenshot(page, `configuration-${name}`);
}

/** Presses "Set up" beside a step of the dashboard's checklist. */
async function setUp(step: string) {
  const page = await site.signIn('operator', '/operator');
  const item = page.getByRole('listitem').filter({ hasText: step });
  await item.getByRole('link', { name: 'Set up' }).click();
  return page;
}

async function expectTest(page: Page, outcome: 'passed' | 'failed') {
  await press(page, 'Test');
  await page.getByText(`The test has ${outcome} on node 1`).waitFor();
}

/** Runs a TCP server until the end of the test, and returns its address. */
async function serve(handle: (socket: Socket) => void) {
  const server = createServer((socket) => handle(socket.on('error', () => socket.destroy())));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function temporaryFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'configuration-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

test('a setting is found, validated, changed, reverted and reset', async () => {
  const initial = await inForce(SIZE);
  const page = await site.signIn('operator', `/operator/configuration?q=${SIZE}`);
  const field = page.getByRole('textbox', { name: SIZE });
  await press(page, `Edit ${SIZE}`);
  await field.fill('plenty');
  await press(page, 'Save');
  await page.locator('.field-error').waitFor();
  await inspect(page, 'edit');
  await field.fill('7MiB');
  await press(page, 'Save');
  await page.getByText(SAVED).waitFor();
  await page.getByRole('row', { name: '7MiB' }).getByText('Cluster', { exact: true }).waitFor();
  expect(await inForce(SIZE)).toBe('7MiB');

  await page.getByRole('link', { name: 'History' }).click();
  await page.getByRole('row', { name: '7MiB' }).getByRole('button', { name: 'Revert' }).click();
  await inspect(page, 'history');
  await press(page, 'Revert');
  await expect.poll(() => inForce(SIZE)).toBe(initial);

  await change({ [SIZE]: '8MiB' });
  await page.goto(`/operator/configuration?q=${SIZE}`);
  await press(page, `Edit ${SIZE}`);
  await press(page, 'Reset to the default');
  await expect.poll(() => inForce(SIZE)).toBe(initial);
});

test('a change that another one has overtaken is refused once', async () => {
  const page = await site.signIn('operator', `/operator/configuration?q=${SIZE}`);
  await press(page, `Edit ${SIZE}`);
  await page.getByRole('textbox', { name: SIZE }).fill('9MiB');
  await change({ [SIZE]: '10MiB' });
  await press(page, 'Save');
  await page.getByText('Somebody has changed the settings').waitFor();
  await page.getByRole('dialog').getByText('10MiB').waitFor();
  expect(await inForce(SIZE)).toBe('10MiB');
  await press(page, 'Save');
  await expect.poll(() => inForce(SIZE)).toBe('9MiB');
});

test('what the files set is read-only, with the reason', async () => {
  const page = await site.signIn('operator', '/operator/configuration?show=set');
  for (const [key, reason] of [
    ['listen.imaps', 'Only each node’s settings file can set it'],
    ['delivery.direct', 'The files of all nodes set it'],
  ]) {
    const row = page.getByRole('row').filter({ has: page.getByText(key, { exact: true }) });
    await row.getByText(reason).waitFor();
    expect(await row.getByRole('button').count()).toBe(0);
  }
  await inspect(page, 'set');
});

test('a list of tables is edited, and keeps its secrets', async () => {
  const route = { recipient_domains: ['example.net'], host: 'a.example:25', username: 'ann' };
  await change({ 'relay.routes': [{ ...route, password: 'route secret' }] });
  const page = await site.signIn('operator', '/operator/configuration?q=relay.routes');
  await press(page, 'Edit relay.routes');
  await press(page, 'Add an entry');
  const added = page.getByRole('group', { name: 'Entry 2' });
  await added.getByLabel('Recipient domains').fill('one.example\ntwo.example\n');
  await inspect(page, 'tables');
  await press(page, 'Move up');
  await press(page, 'Save');
  await page.getByText(SAVED).waitFor();
  expect(await inForce('relay.routes')).toMatchObject([
    { recipient_domains: ['one.example', 'two.example'] },
    { ...route, password: '********' },
  ]);
  await change({ 'relay.routes': null });
});

test('backups are set up from the checklist, once the recovery data is kept', async () => {
  const repository = temporaryFolder();
  const page = await setUp('Set up backups');
  await page.getByLabel('Repository').fill(repository);
  await press(page, 'Generate a key');
  const kept = page.getByLabel('I have stored the recovery data');
  await kept.waitFor();
  await expectTest(page, 'passed');
  await press(page, 'Save');
  await page.getByText('Store the recovery data first').waitFor();
  await page.getByText('No backups are taken.', { exact: true }).waitFor();
  await inspect(page, 'backup');

  const download = page.waitForEvent('download');
  await press(page, 'Download the recovery data');
  const recovery = readFileSync(await (await download).path(), 'utf8');
  expect(recovery).toContain(`repository = "${repository}"`);
  expect(recovery).toContain(`key = "${await page.getByLabel('Encryption key').inputValue()}"`);
  await kept.check();
  await press(page, 'Save');
  await page.getByText(`The repository is ${repository}`).waitFor();
  expect(await page.getByLabel('Encryption key').inputValue()).toBe('Set, and not shown');

  await page.getByRole('link', { name: 'Backups', exact: true }).click();
  await press(page, 'Back up now');
  await waitFor('a backup', async () => {
    const { items } = await site.api<{ items: object[] }>('GET', '/backups');
    return items.length > 0;
  });
  await change({ 'backup.repository': null });
});

test('the virus scanner is set up from the checklist, and gets the next message', async () => {
  let scanned = '';
  const clamd = await serve((socket) =>
    socket.on('data', (data) => {
      scanned += String(data);
      // A chunk of length zero ends the stream.
      if (String(data).endsWith('\0\0\0\0')) socket.end('stream: OK\0');
    }),
  );
  const page = await setUp('Set up a virus scanner');
  await page.getByLabel('Address of clamd').fill(`127.0.0.1:${await freePort('127.0.0.1')}`);
  await expectTest(page, 'failed');
  await page.getByLabel('Address of clamd').fill(clamd);
  expect(await page.getByText('The test has failed').count()).toBe(0);
  await expectTest(page, 'passed');
  await inspect(page, 'antivirus');
  expect(await inForce('filter.antivirus')).toBe('');
  await press(page, 'Save');
  await page.getByText(`The virus scanner is ${clamd}`).waitFor();
  await site.send({ to: site.accounts[0].address, subject: 'Scan me' });
  expect(scanned).toContain('Scan me');
  await change({ 'filter.antivirus': null });
});

test('a relay host is tested and saved, and another host needs the password again', async () => {
  const relay = await serve((socket) => {
    socket.write('220 relay.example ESMTP\r\n');
    socket.on('data', (line) =>
      String(line).startsWith('QUIT') ? socket.end('221 Bye\r\n') : socket.write('250 OK\r\n'),
    );
  });
  const page = await site.signIn('operator', '/operator/configuration/relay');
  await page.getByLabel('Host and port').fill(relay);
  await expectTest(page, 'passed');
  await inspect(page, 'relay');
  await page.getByLabel('TLS').selectOption('required');
  await page.getByLabel('Username').fill('ann');
  await page.getByLabel('Password', { exact: true }).fill('relay secret');
  await press(page, 'Save');
  await page.getByText(`Outgoing mail goes to ${relay}`).waitFor();
  expect(await page.content()).not.toContain('relay secret');

  await page.getByRole('link', { name: 'All settings of this service' }).click();
  await press(page, 'Edit relay.host');
  await page.getByRole('textbox', { name: 'relay.host' }).fill('other.example:587');
  await press(page, 'Save');
  await page.getByText('Enter relay.password again').waitFor();
  await press(page, 'Replace');
  await page.getByLabel('relay.password', { exact: true }).fill('another secret');
  await press(page, 'Save');
  await expect.poll(() => inForce('relay.host')).toBe('other.example:587');
});

test('a route that speaks LMTP is added, tested and saved', async () => {
  await change({ 'relay.host': null, 'relay.password': null });
  const lists = await serve((socket) => {
    socket.write('220 lists.example LMTP\r\n');
    socket.on('data', (line) => {
      if (String(line).startsWith('QUIT')) socket.end('221 Bye\r\n');
      else socket.write(String(line).startsWith('LHLO') ? '250 OK\r\n' : '500 Unknown command\r\n');
    });
  });
  const page = await site.signIn('operator', '/operator/configuration/relay');
  await press(page, 'Add an entry');
  const route = page.getByRole('group', { name: 'Entry 1' });
  await route.getByLabel('Recipient domains').fill('lists.example');
  await route.getByLabel('Host and port').fill(lists);
  await expectTest(page, 'failed');
  await page.getByText('check whether the host speaks SMTP or LMTP').waitFor();
  await route.getByLabel('Protocol').selectOption('lmtp');
  await expectTest(page, 'passed');
  await inspect(page, 'route');
  await press(page, 'Save');
  await page.getByText(SAVED).waitFor();
  expect(await inForce('relay.routes')).toMatchObject([{ host: lists, protocol: 'lmtp' }]);
  await change({ 'relay.routes': null });
});

/** Runs Knot with a zone whose mail goes elsewhere, and returns its address. */
async function startNameServer(secret: string) {
  const folder = temporaryFolder();
  const port = await freePort('127.0.0.1');
  const zone = [
    '@ SOA ns hostmaster 1 1h 1h 1w 1m',
    '@ NS ns',
    'ns A 127.0.0.1',
    '@ MX 10 old.example.',
  ];
  writeFileSync(join(folder, `${site.domain}.zone`), `${zone.join('\n')}\n`);
  const config = [
    `server:\n  rundir: ${folder}\n  listen: 127.0.0.1@${port}`,
    `database:\n  storage: ${folder}`,
    `key:\n  - id: mail\n    algorithm: hmac-sha256\n    secret: ${secret}`,
    'acl:\n  - id: mail\n    key: mail\n    action: update',
    `zone:\n  - domain: ${site.domain}\n    storage: ${folder}\n    acl: mail`,
  ];
  writeFileSync(join(folder, 'knot.conf'), `${config.join('\n')}\n`);
  // Debian packages: knot
  const knot = spawn('/usr/sbin/knotd', ['-c', join(folder, 'knot.conf')], { stdio: 'ignore' });
  onTestFinished(async () => {
    if (knot.kill('SIGKILL')) await once(knot, 'exit');
  });
  return `127.0.0.1:${port}`;
}

test('records are published, and the MX of somebody else is replaced only on request', async () => {
  const secret = Buffer.alloc(32, 7).toString('base64');
  const server = await startNameServer(secret);
  await change({ 'public.hostname': 'mail.provider.example' });
  const resolver = new Resolver();
  resolver.setServers([server]);
  const exchanges = async () => (await resolver.resolveMx(site.domain)).map((mx) => mx.exchange);
  await waitFor('the name server', () => exchanges().catch(() => undefined));

  const page = await site.signIn('operator', '/operator/configuration/dns-update');
  await page.getByLabel('Primary name server').fill(server);
  await page.getByLabel('Name of the TSIG key').fill('mail');
  await page.getByLabel('Secret of the key').fill(secret);
  await page.getByLabel('Name for delegated DKIM keys').fill(`dkim.${site.domain}`);
  await expectTest(page, 'passed');
  await inspect(page, 'dns-update');
  await press(page, 'Save');
  await page.getByText(SAVED).waitFor();
  await waitFor('the first publication', async () => {
    const { published } = await site.api('GET', `/domains/${site.domain}/dns`);
    return published;
  });

  await page.goto(`/domains/${site.domain}/dns`);
  await press(page, 'Publish now');
  await page.getByRole('dialog').getByText('MX 10 old.example').waitFor();
  await inspect(page, 'dns-conflict');
  expect(await exchanges()).toEqual(['old.example']);
  await page.getByLabel('Replace: MX').check();
  await press(page, 'Replace the chosen records');
  await expect.poll(exchanges).not.toContain('old.example');
});
