// The set-up of ACME and the key rollover, with Pebble as the CA.

import { execFileSync, spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { axe, screenshot, useSite, waitFor } from './harness';
import { freePort } from './server';

const HOST = 'mx.provider.example';
const ROLLOVER = 'Replace the key';
const [A, TLSA] = [1, 52];

/** The data of each record type, for every name. The TLSA record matches no key. */
const records = new Map([
  [A, [127, 0, 0, 1]],
  [TLSA, [3, 1, 1, ...Buffer.alloc(32)]],
]);
const dns = createSocket('udp4', (query, { port, address }) => {
  const question = query.subarray(12, query.indexOf(0, 12) + 5);
  const type = question.readUInt16BE(question.length - 4);
  const data = records.get(type);
  const header = [query[0], query[1], 0x81, 0xa0, 0, 1, 0, data ? 1 : 0, 0, 0, 0, 0];
  const answer = data ? [0xc0, 12, 0, type, 0, 1, 0, 0, 0, 0, 0, data.length, ...data] : [];
  dns.send(Buffer.from([...header, ...question, ...answer]), port, address);
});
await once(dns.bind(0, '127.0.0.1'), 'listening');

const folder = mkdtempSync(join(tmpdir(), 'pebble-'));
const [privateKey, certificate, config] = ['key', 'chain', 'json'].map((one) => join(folder, one));
const request = `req -x509 -newkey rsa:2048 -nodes -subj /CN=ca -addext subjectAltName=IP:127.0.0.1
  -addext basicConstraints=CA:FALSE`.split(/\s+/);
// Debian packages: openssl pebble
execFileSync('openssl', [...request, '-keyout', privateKey, '-out', certificate], {
  stdio: 'ignore',
});
const listenAddress = `127.0.0.1:${await freePort('127.0.0.1')}`;
writeFileSync(config, JSON.stringify({ pebble: { listenAddress, certificate, privateKey } }));
const lenient = {
  PEBBLE_VA_ALWAYS_VALID: '1',
  PEBBLE_VA_NOSLEEP: '1',
  PEBBLE_WFE_NONCEREJECT: '0',
};
const pebble = spawn('pebble', ['-config', config], { env: { ...process.env, ...lenient } });
let output = '';
pebble.stdout.on('data', (data) => (output += String(data)));
afterAll(() => {
  pebble.kill();
  dns.close();
  rmSync(folder, { recursive: true });
});
await waitFor('Pebble', () => output.includes('Listening on'));

const directory = `https://${listenAddress}/dir`;
const site = useSite({
  settings: {
    acme: { domains: false },
    dns: { resolvers: [`127.0.0.1:${dns.address().port}`] },
    egress: { ca: certificate, allow_networks: ['127.0.0.0/8'] },
  },
});

/** Returns the public key that clients get for the host, once Pebble has certified it. */
async function servedKey() {
  const port = site.node.port('imaps');
  const socket = connect({ host: '127.0.0.1', port, servername: HOST, rejectUnauthorized: false });
  await once(socket, 'secureConnect');
  const { issuer, pubkey } = socket.getPeerCertificate();
  socket.destroy();
  return String(issuer.CN).includes('Pebble') ? pubkey?.toString('hex') : undefined;
}

test('ACME is set up from the checklist, and needs no restart', async () => {
  const page = await site.signIn('operator', '/operator');
  const step = page.getByRole('listitem').filter({ hasText: 'Install a certificate' });
  await step.getByRole('link', { name: 'Set up' }).click();
  await page.getByLabel('Order certificates automatically').check();
  await page.getByLabel('Host names').fill(HOST);
  await page.getByLabel('ACME directory').fill(directory);
  await page.getByRole('button', { name: 'Test', exact: true }).click();
  await page.getByText('The test has passed on node 1').waitFor();
  await page.getByText('Automatic certificates are switched off').waitFor();
  await axe(page);
  await screenshot(page, 'configuration-acme');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('Automatic certificates are switched on').waitFor();
  await waitFor('the certificate', servedKey);
});

test('the key is replaced, unless the TLSA records lack the next one', async () => {
  await site.api('PATCH', '/settings', {
    values: { 'acme.enabled': true, 'acme.directory': directory, 'acme.names': [HOST] },
  });
  const first = await waitFor('the certificate', servedKey);
  const page = await site.signIn('operator', '/operator/certificates');
  const ask = async () => {
    await page.getByRole('button', { name: `Actions for ${HOST}` }).click();
    await page.getByRole('menuitem', { name: ROLLOVER }).click();
    await page.getByText(`${HOST} gets a certificate with its next key`).waitFor();
  };
  await ask();
  await axe(page);
  await screenshot(page, 'certificate-rollover');
  await page.getByRole('button', { name: ROLLOVER }).click();
  await page.getByText('The key cannot be replaced now').waitFor();
  await screenshot(page, 'certificate-rollover-refused');
  expect(await servedKey()).toBe(first);

  records.delete(TLSA);
  await ask();
  await page.getByRole('button', { name: ROLLOVER }).click();
  await waitFor('the next key', async () => ((await servedKey()) ?? first) !== first);
});
