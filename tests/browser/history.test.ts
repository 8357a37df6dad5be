// An owner finds deleted mail, restores it, and erases it. The effects are checked over IMAP.

import type { Page } from 'playwright-core';
import { expect, test } from 'vitest';
import { inspect, start } from './dav';
import { axe, screenshot, useSite } from './harness';
import { append, imap, message, newUser } from './webmail';

const site = useSite({ accounts: 1 });
const MARKUP = '<img src=x onerror=alert(1)>';

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
async function act(page: Page, subject: string, action: string) {
  await page.getByRole('row').filter({ hasText: subject }).getByRole('button').click();
  await page.getByRole('menuitem', { name: action }).click();
}

test('a deleted folder is viewed as it was, and comes back without what was erased', async () => {
  const login = await newUser(site);
  const subjects = async (folder: string) =>
    (await site.messages(login, folder)).map(({ subject }) => subject);
  const stored = ['Contract', 'Minutes', 'Secret'].map((subject) => ({
    raw: message({ subject, text: `${subject} ${MARKUP}` }),
    flags: ['\\Flagged'],
  }));
  await append(site, login, stored, 'Work');
  await imap(site, login, (client) => client.mailboxDelete('Work'));
  const page = await site.signIn(login, `/accounts/${login.username}/restore`);

  await act(page, 'Contract', 'Preview');
  await page.getByRole('dialog').getByText(`Contract ${MARKUP}`).waitFor();
  await page.keyboard.press('Escape');
  await screenshot(page, 'history-deleted');
  await axe(page);
  await act(page, 'Secret', 'Erase for good');
  await press(page, 'Erase for good');
  await page.getByText('1 message is erased.').waitFor();
  await act(page, 'Minutes', 'Restore');
  await page.getByLabel('A separate folder').check();
  await press(page, 'Restore');
  await page.getByText('1 message is restored.').waitFor();
  expect(await subjects('Restored/Work')).toEqual(['Minutes']);

  await act(page, 'Contract', 'Show the mailbox just before');
  await page.getByRole('row', { name: /Minutes.*Work.*Flagged.*Moved/ }).waitFor();
  await page.getByRole('combobox', { name: 'Folder' }).selectOption({ label: 'Work (deleted)' });
  await screenshot(page, 'history-moment');
  await axe(page);
  await press(page, 'Restore this folder');
  await page.getByLabel('Also copy back').check();
  await screenshot(page, 'history-restore');
  await press(page, 'Restore');
  await page.getByText('2 messages are restored.').waitFor();
  expect(await subjects('Work')).toEqual(['Contract', 'Minutes']);

  await page.getByLabel('Date and time').fill('2020-01-01T10:00');
  await press(page, 'Show the mailbox');
  await page.getByText('that is not in the future').waitFor();
  await press(page, 'Erase the history');
  await press(page, 'Erase for good');
  await page.getByText('The history is erased.').waitFor();
});

test('an overwritten contact comes back', async () => {
  const { login, page, put, stored } = await start(site, 'addressbooks', '/webmail');
  for (const name of ['Front desk', 'Overwritten']) {
    await put('a.vcf', `BEGIN:VCARD\r\nVERSION:3.0\r\nUID:a\r\nFN:${name}\r\nEND:VCARD\r\n`);
  }
  await page.goto(new URL(`/accounts/${login.username}/restore`, page.url()).href);
  await page.getByRole('tab', { name: 'Contacts and events' }).click();
  await page.getByRole('row', { name: /Front desk/ }).waitFor();
  await inspect(page, 'history-documents');
  await page.getByRole('button', { name: 'Actions for Front desk' }).click();
  await page.getByRole('menuitem', { name: 'Restore', exact: true }).click();
  await page.getByText('1 entry is restored.').waitFor();
  expect(await stored()).toContain('FN:Front desk');
});
