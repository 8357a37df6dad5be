// A milter's result in the message log, and the TLSA record on the DNS page.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'vitest';
import { axe, screenshot, useSite } from './harness';

const MX = 'mx.provider.example';
const milters = [{ name: 'scanner', address: '127.0.0.1:9', default_action: 'accept' }];
const site = useSite({ settings: { smtp: { milters }, public: { mx: [MX] } } });

test('the trace names a milter that failed, in French', async () => {
  await site.send({ to: site.accounts[0].address, subject: 'Unscanned' });
  const page = await site.signIn('operator', '/operator/log', { language: 'fr' });
  await page.getByRole('button', { name: 'Unscanned' }).click();
  await page.getByText('le filtre externe scanner a échoué').scrollIntoViewIfNeeded();
  await axe(page);
  await screenshot(page, 'trace-milter');
});

test('the DNS page shows the TLSA record of a stored certificate', async () => {
  const [key, chain] = ['key.pem', 'chain.pem'].map((file) => join(site.node.folder, file));
  const request = `req -x509 -newkey rsa:2048 -nodes -subj /CN=mx -addext subjectAltName=DNS:${MX}`;
  // Debian packages: openssl
  execFileSync('openssl', [...request.split(' '), '-keyout', key, '-out', chain], {
    stdio: 'ignore',
  });
  await site.cli('certificate', 'import', chain, key);
  const page = await site.signIn('administrator', `/domains/${site.domain}/dns`);
  await page
    .locator('.dns-folded')
    .first()
    .evaluate((one) => one.setAttribute('open', ''));
  await page.getByText(/^3 1 1 [0-9a-f]{64}$/).scrollIntoViewIfNeeded();
  await screenshot(page, 'roles-dns-tlsa');
});
