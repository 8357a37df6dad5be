// A domain's own host names, and the sender of service mail.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite } from './harness';

const site = useSite({ accounts: 1 });

test('an administrator sets a host name, and learns that it is not in use yet', async () => {
  const page = await site.signIn('administrator', `/domains/${site.domain}/settings`);
  await page.getByRole('tab', { name: 'Host names and language' }).click();
  const field = page.getByLabel('Host name for IMAP');
  await field.fill('imap.elsewhere.test');
  await field.press('Enter');
  await expect.poll(() => field.getAttribute('aria-invalid')).toBe('true');
  await field.fill(`imap.${site.domain}`);
  await field.press('Enter');
  await page.getByText(`imap.${site.domain} is not in use yet`).waitFor();
  await axe(page);
  await screenshot(page, 'host-names');
});

test('an operator chooses the sender of service mail', async () => {
  const page = await site.signIn('operator', '/operator/service-mail');
  await page.getByText('This server does not sign it').waitFor();
  await page.getByLabel('Sender’s address').fill(`help@${site.domain}`);
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText(`The mail comes from help@${site.domain}. It is signed`).waitFor();
  await axe(page);
  await screenshot(page, 'service-mail');
});
