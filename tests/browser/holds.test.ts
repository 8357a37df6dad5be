// Confirming a held mailing, and the address pool of a customer.

import { expect, test } from 'vitest';
import { axe, screenshot, useSite } from './harness';

const site = useSite({ settings: { limits: { enabled: true, hijack_new_recipients: 3 } } });

test('an administrator confirms the mailing that its owner cannot', async () => {
  const [ann] = site.accounts;
  const boss = await site.createAccount(`boss@${site.domain}`, { role: 'domain-administrator' });
  const to = ['a', 'b', 'c'].map((name) => `${name}@elsewhere.test`);
  await site.send({ to, subject: 'Summer party' }, ann);
  const [log, name] = [`/accounts/${ann.username}/log?status=held`, 'Confirm the mailing'];
  const own = await site.signIn(ann, log);
  await own.getByText('Ask another administrator').waitFor();
  expect(await own.getByRole('button', { name }).count()).toBe(0);

  const page = await site.signIn(boss, log);
  await page.getByText('Summer party').first().waitFor();
  await page.getByRole('button', { name }).waitFor();
  await axe(page);
  await screenshot(page, 'holds-confirm');
  await page.getByRole('button', { name }).click();
  await page.getByText('The mailing is confirmed').first().waitFor();
  expect(await site.api('GET', `/senders/${ann.username}`)).toHaveProperty('hold', null);
});

test('the pool of a customer must exist', async () => {
  const page = await site.signIn('operator', `/customers/${site.domain}`);
  await page.getByLabel('Address pool').fill('absent');
  await page.getByRole('button', { name: 'Set the pool' }).click();
  await page.getByText('no such address pool').first().waitFor();
  await axe(page);
  await screenshot(page, 'holds-pool');
});
