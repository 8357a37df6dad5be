// An account that is still on its old server: its old login name, and its webmail.

import { test } from 'vitest';
import { axe, screenshot, useSite } from './harness';

const site = useSite({ accounts: 1 });
const DOMAIN = 'moving.test';

test('an old login name signs in, and the webmail says that the mailbox has not moved', async () => {
  await site.api('POST', '/domains', { name: DOMAIN, plan: 'large', state: 'migrating' });
  const jane = await site.createAccount(`jane@${DOMAIN}`);
  const page = await site.signIn('operator', `/accounts/${jane.username}/addresses`);
  await page.getByLabel('Login name to add').fill('web12p3');
  await page.getByRole('button', { name: 'Add login name' }).click();
  await page.getByText('web12p3', { exact: true }).waitFor();
  await axe(page);
  await screenshot(page, 'login-names');

  const own = await site.signIn({ ...jane, username: 'web12p3' }, `/accounts/${jane.username}`);
  for (const one of [page, own]) await one.getByText('The mail here is only a copy.').waitFor();
  await screenshot(own, 'login-names-notice');
  await own.goto(new URL('/webmail', own.url()).href);
  await own.getByText('Your mailbox is still on its previous server.').first().waitFor();
  await screenshot(own, 'login-names-webmail', { wait: false });
});
