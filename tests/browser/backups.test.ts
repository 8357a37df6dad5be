// The operator's backups, and an owner's restore from one.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { axe, changeView, overflow, screenshot, useSite, type Page } from './harness';
import { append, imap, message, newUser, openMail, openMessage } from './webmail';

const repository = mkdtempSync(join(tmpdir(), 'backups-'));
const site = useSite({
  settings: { backup: { repository, encrypt: false, time: '', interval: '0s' } },
});
afterAll(() => rmSync(repository, { recursive: true }));

const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
async function choose(page: Page, action: string) {
  await page.getByRole('button', { name: 'Actions for' }).first().click();
  await page.getByRole('menuitem', { name: action }).click();
}

test('the operator backs up, verifies and restores, and an owner picks one message', async () => {
  const [ann] = site.accounts;
  const subjects = ['Contract', '<b>Offer</b>'];
  await append(site, ann, await Promise.all(subjects.map((subject) => message({ subject }))));
  const page = await site.signIn('operator', '/operator/backups');
  await page.getByText('No backup of the last 36 hours').waitFor();
  await button(page, 'Back up now').click();
  await page.getByText('Not verified').waitFor();
  await choose(page, 'Verify');
  await page.getByText('Verified', { exact: true }).waitFor();
  await imap(site, ann, async (client) => {
    await client.mailboxOpen('INBOX');
    await client.messageDelete('1:*');
  });

  await choose(page, 'Restore');
  await page.getByLabel('Address or username').fill('nobody@example.net');
  await button(page, 'Choose a folder or messages').click();
  await page.getByText('This backup does not hold').waitFor();
  await page.getByLabel('Address or username').fill(ann.username);
  await page.getByLabel('Name of the folder').fill('Back');
  await page.getByRole('dialog').locator('[type=submit]').click();
  await page.getByText('Messages restored: 2').waitFor();
  expect(await site.messages(ann, 'Back/INBOX')).toHaveLength(2);
  const times = await page
    .locator('time')
    .evaluateAll((all) => all.map((time) => (time as HTMLTimeElement).dateTime));
  expect(new Set(times.map((time) => Math.abs(Date.parse(time) - Date.now()) < 3_600_000))).toEqual(
    new Set([true]),
  );
  await axe(page);
  await screenshot(page, 'backups');
  await changeView(page, { phone: true, dark: true });
  expect(await overflow(page)).toBeLessThanOrEqual(0);

  const own = await site.signIn(ann, `/accounts/${ann.username}/backups`);
  await own.getByRole('button', { name: 'Restore from' }).click();
  await button(own, 'Choose a folder or messages').click();
  await own.getByLabel('Folder in the backup').selectOption('INBOX');
  await own.getByLabel('Select <b>Offer</b>').check();
  await own.getByLabel('The original folders').check();
  await axe(own);
  await screenshot(own, 'backups-restore');
  await button(own, 'Restore 1 message').click();
  await own.getByText('Messages restored: 1').waitFor();
  const restored = await site.messages(ann);
  expect(restored).toHaveLength(1);
  expect(JSON.stringify(restored)).toContain('Offer');
}, 120_000);

test('a purged account returns after a dry run, and its scheduled message is held', async () => {
  const user = await newUser(site);
  const before = await openMail(site, user);
  await button(before, 'New message').first().click();
  await before.locator('[name=to]').fill(user.address);
  await before.locator('[name=subject]').fill('For tomorrow');
  await button(before, 'Send later').click();
  await before.getByRole('menuitem', { name: /Tomorrow morning/ }).click();
  await before.locator('.composer').waitFor({ state: 'detached' });
  await before.close();
  await site.cli('backup', 'create');
  await site.cli('account', 'delete', user.address, '--purge', '--confirm', user.username);

  const page = await site.signIn('operator', '/operator/backups');
  for (const [round, isDryRun] of [true, false].entries()) {
    await expect(site.api('GET', `/accounts/${user.address}`)).rejects.toThrow();
    await choose(page, 'Restore');
    await page.getByLabel('All accounts of a domain').check();
    await page.getByLabel('Domain name').fill(user.address.replace(/.*@/, ''));
    await page.getByLabel('Also bring back').check();
    await page.getByLabel('Dry run').setChecked(isDryRun);
    await page.getByLabel('The original folders').check();
    await screenshot(page, 'backups-domain');
    await page.getByRole('dialog').locator('[type=submit]').click();
    await page.getByText('brought back: 1').nth(round).waitFor();
  }
  await page.getByText('Running', { exact: true }).waitFor({ state: 'detached' });
  await screenshot(page, 'backups-purged');
  const after = await openMail(site, user);
  await after.getByRole('link', { name: 'Sent' }).first().click();
  await openMessage(after, 'For tomorrow');
  await after.getByText('Held after a restore').nth(1).waitFor();
  await screenshot(after, 'backups-held');
}, 120_000);

// This replaces the server, so it comes last.
test('the page shows a drill, and the progress of a restore', async () => {
  await site.cli('backup', 'create');
  await site.cli('backup', 'drill');
  const before = await site.signIn('operator', '/operator/backups');
  await before.getByText('Messages compared').waitFor();
  await screenshot(before, 'backups-drill');
  await before.close();

  const [node] = site.nodes;
  await node.kill();
  rmSync(node.data, { recursive: true });
  await node.cli('backup', 'restore', '--all', '--nodes', '3', '--config', node.config);
  await node.start();
  const page = await site.signIn('operator', '/operator/backups');
  await page.getByText('1 of 3 have joined').waitFor();
  await axe(page);
  await screenshot(page, 'backups-restoring');
  await node.cli('backup', 'continue', '--nodes', '1');
  await page.getByText('is being restored').waitFor({ state: 'detached' });
}, 120_000);
