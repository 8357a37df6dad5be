// The page of the webhooks, with a receiver on loopback.

// Debian packages: openssl

import { execFileSync } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { axe, screenshot, useSite } from './harness';

const folder = mkdtempSync(join(tmpdir(), 'webhooks-'));
const [key, ca] = [join(folder, 'key.pem'), join(folder, 'certificate.pem')];
const options = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=receiver
  -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE`.split(/\s+/);
execFileSync('openssl', [...options, '-keyout', key, '-out', ca], { stdio: 'ignore' });

/** The receiver accepts only the requests that are signed with `secret`. */
let secret = '';
const receiver = createServer({ key: readFileSync(key), cert: readFileSync(ca) });
receiver.on('request', async (request, response) => {
  const body = Buffer.concat(await request.toArray()).toString();
  const header = (name: string) => String(request.headers[`webhook-${name}`]);
  const signature = createHmac('sha256', Buffer.from(secret.replace('whsec_', ''), 'base64'))
    .update(`${header('id')}.${header('timestamp')}.${body}`)
    .digest('base64');
  response.writeHead(header('signature').includes(`v1,${signature}`) ? 204 : 401).end();
});
await once(receiver.listen(0, '127.0.0.1'), 'listening');
const url = `https://127.0.0.1:${(receiver.address() as AddressInfo).port}/events`;
afterAll(() => {
  receiver.close();
  rmSync(folder, { recursive: true });
});

const site = useSite({ settings: { egress: { allow_networks: ['127.0.0.1/32'], ca } } });

test('an operator adds a webhook, tests it, and repairs it with a new secret', async () => {
  const page = await site.signIn('operator', '/operator/webhooks');
  const dialog = page.getByRole('dialog');
  const act = async (name: string) => {
    await page.getByRole('button', { name: `Actions for ${url}` }).click();
    await page.getByRole('menuitem', { name }).click();
  };
  const takeSecret = async () => {
    const shown = await dialog.getByText(/^whsec_/).innerText();
    await dialog.getByRole('button', { name: 'Done' }).click();
    return shown;
  };
  await page.getByRole('button', { name: 'Add a webhook' }).click();
  await dialog.getByLabel('URL').fill('http://billing.example/');
  await dialog.getByLabel('Selected types').check();
  await dialog.getByLabel('account.created').check();
  await dialog.getByRole('button', { name: 'Create' }).click();
  await dialog.getByText('Enter an https:// URL').waitFor();
  await axe(page);
  await screenshot(page, 'webhooks-add');
  await dialog.getByLabel('URL').fill(url);
  await dialog.getByRole('button', { name: 'Create' }).click();
  secret = await takeSecret();
  await page.getByRole('cell', { name: 'account.created' }).waitFor();
  await act('Send a test event');
  await page.getByText('The receiver accepted the test event.').waitFor();

  secret = 'whsec_bG9zdA==';
  await site.createAccount(`new@${site.domain}`);
  await page.getByText(/Last error: .*401/).waitFor({ timeout: 20_000 });
  await axe(page);
  await screenshot(page, 'webhooks-failing');
  await act('Replace the secret');
  await dialog.getByRole('button', { name: 'Replace the secret' }).click();
  secret = await takeSecret();
  await page.getByText('Active', { exact: true }).waitFor({ timeout: 40_000 });
  expect(await page.locator('body').innerText()).not.toContain('whsec_');
});
