// The dialog that makes a sign-in recent again, and taking an account back.

import { request } from 'playwright-core';
import { expect, test } from 'vitest';
import { axe, screenshot, useSite, type Page } from './harness';
import { append, callJmap, message } from './webmail';

const site = useSite({ settings: { login: { recent_sign_in: '4s', failure_delay: 0 } } });

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const sees = (page: Page, text: string) => page.getByText(text).first().waitFor();

async function growOld(page: Page) {
  const session = () => page.evaluate(() => fetch('/api/v1/session').then((got) => got.text()));
  await expect.poll(session).toContain('"recent":false');
}

test('an export waits for the password', async () => {
  const [ann] = site.accounts;
  const page = await site.signIn(ann, `/accounts/${ann.username}/storage`);
  await growOld(page);
  await page.getByRole('link', { name: 'mbox files' }).click();
  await page.getByLabel('Your password', { exact: true }).fill(ann.password);
  const download = page.waitForEvent('download');
  await press(page, 'Confirm');
  expect(await (await download).failure()).toBeNull();
});

test('a request that crosses a confirmation does not end the session', async () => {
  const [ann] = site.accounts;
  const page = await site.signIn('operator', `/accounts/${ann.username}/storage`);
  const other = await page.context().newPage();
  await other.goto(`/domains/${site.domain}/import`);
  const refreshed = (status: number) =>
    other.waitForResponse((got) => got.url().includes('/imap-imports') && got.status() === status);
  // The server replaces the token, and the browser learns that only after a refused request.
  const outside = await request.newContext({ ignoreHTTPSErrors: true });
  const crossed = new Promise((resolve) => {
    void page.route('**/session/confirmation', async (route) => {
      const headers = await route.request().allHeaders();
      const [response] = await Promise.all([
        outside.fetch(route.request(), { headers }),
        refreshed(401),
      ]);
      resolve(Promise.all([refreshed(200), route.fulfill({ response })]));
    });
  });
  await growOld(page);
  await page.getByRole('link', { name: 'mbox files' }).click();
  const { password } = await site.login('operator');
  await page.getByLabel('Your password', { exact: true }).fill(password);
  await press(page, 'Confirm');
  await crossed;
  await outside.dispose();
  expect(await other.getByRole('dialog').count()).toBe(0);
});

test('a bulk action asks for the password only once', async () => {
  const page = await site.signIn('operator', `/domains/${site.domain}/accounts`);
  await growOld(page);
  await page.getByLabel('Select all').check();
  await press(page, 'Lock');
  await press(page, 'Cancel');
  await page.getByRole('alertdialog').getByText('Nothing was changed').nth(2).waitFor();
});

test('the page of an account lists its scheduled mail', async () => {
  const [ann] = site.accounts;
  await append(site, ann, [message({ from: ann.address, subject: 'Later' })]);
  const own = await site.signIn(ann);
  const { ids } = await callJmap<{ ids: string[] }>(own, 'Email/query', {});
  const { list } = await callJmap<{ list: { id: string }[] }>(own, 'Identity/get', {});
  const envelope = {
    mailFrom: { email: ann.address, parameters: { HOLDFOR: '86400' } },
    rcptTo: [{ email: 'later@elsewhere.test' }],
  };
  const create = { one: { emailId: ids[0], identityId: list[0].id, envelope } };
  expect(await callJmap(own, 'EmailSubmission/set', { create })).toHaveProperty('created.one');
  const page = await site.signIn('operator', `/accounts/${ann.username}/administration`);
  await page.getByRole('tab', { name: 'Sending' }).click();
  await sees(page, 'later@elsewhere.test');
  await axe(page);
  await screenshot(page, 'hijacking-scheduled');
});

test('an administrator with an old session confirms it, and takes an account back', async () => {
  const [ann] = site.accounts;
  const boss = await site.createAccount(`boss@${site.domain}`, { role: 'domain-administrator' });
  await site.api('PUT', `/accounts/${ann.username}/forward`, { to: ['thief@elsewhere.test'] });
  const page = await site.signIn(boss, `/accounts/${ann.username}/security`);
  await growOld(page);

  await press(page, 'Take the account back');
  await sees(page, 'Use this if an intruder');
  await press(page, 'Take the account back');
  await page.getByLabel('Your password', { exact: true }).fill('not this one');
  await press(page, 'Confirm');
  await sees(page, 'This is not the current password');
  await axe(page);
  await screenshot(page, 'hijacking-confirm');
  await page.getByLabel('Your password', { exact: true }).fill(boss.password);
  await press(page, 'Confirm');
  await sees(page, 'The credentials are revoked');
  await sees(page, 'thief@elsewhere.test');
  await axe(page);
  await screenshot(page, 'hijacking-taken-back');
  await expect(site.messages(ann)).rejects.toThrow();
});
