// The contacts screen. The effects are checked over CardDAV.

import { expect, test } from 'vitest';
import { choose, closed, exported, field, file, inspect, press, start } from './dav';
import { useSite } from './harness';
import { append, message } from './webmail';

const site = useSite();
const card = (uid: string, ...lines: string[]) =>
  [
    'BEGIN:VCARD',
    'VERSION:3.0',
    `UID:${uid}`,
    'FN:Ann Lee',
    'N:Lee;Ann;;;',
    ...lines,
    'END:VCARD',
    '',
  ].join('\r\n');

test('an edit keeps unknown properties and reports a conflict; photos, groups and merging', async () => {
  const { page, put, stored } = await start(site, 'addressbooks', '/contacts');
  await put('a.vcf', card('a', 'EMAIL:ann@example.net', 'X-PET;KIND=cat:Tom'));
  await put('b.vcf', card('b', 'TEL;TYPE=CELL:+33 1 99 00 12 34'));
  await page.reload();
  await page.locator('.contact-row', { hasText: 'ann@' }).click();
  await press(page, 'Edit');
  await field(page, 'Organization').fill('Atelier');
  await field(page, 'Photo').setInputFiles({
    name: 'a.png',
    mimeType: 'image/png',
    buffer: await page.screenshot({ caret: 'initial' }),
  });
  await page.locator('.dialog canvas').waitFor();
  await put('a.vcf', card('a', 'EMAIL:ann@example.net', 'X-PET;KIND=cat:Tom', 'NOTE:Elsewhere'));
  await press(page, 'Save');
  await page.getByText('changed elsewhere').waitFor();
  await inspect(page, 'contacts-edit');
  await press(page, 'Save');
  await closed(page);
  for (const line of ['ORG:Atelier', 'X-PET;KIND=cat:Tom', 'NOTE:Elsewhere', 'PHOTO;'])
    expect(await stored()).toContain(line);
  await press(page, 'New group');
  await field(page, 'Name').fill('Choir');
  await press(page, 'Save');
  await closed(page);
  await press(page, 'Groups');
  await choose(page, 'Add to Choir');
  await page.getByText('Saved.').waitFor();
  expect(await stored()).toContain('MEMBER:urn:uuid:a');
  await inspect(page, 'contacts');
  await page.getByRole('link', { name: 'Duplicates' }).click();
  await press(page, 'Merge');
  await page.getByText('were merged').waitFor();
  expect((await stored()).match(/FN:Ann Lee/g)).toHaveLength(1);
  expect(await stored()).toContain('+33 1 99');
});

test('contacts are created, imported once, exported, deleted and restored', async () => {
  const { page, stored } = await start(site, 'addressbooks', '/contacts');
  // Without HTTPS, browsers lack this function.
  await page.evaluate(() => Reflect.deleteProperty(Crypto.prototype, 'randomUUID'));
  await press(page, 'New contact');
  await field(page, 'First name').fill('Bo');
  await field(page, 'Email 1').fill('bo@example.net');
  await press(page, 'Save');
  await closed(page);
  expect(await stored()).toMatch(/UID:\w{8}-\w{4}-4\w{3}-[89ab]\w{3}-\w{12}\b/);
  await press(page, 'Import contacts');
  const csv = 'First Name,E-mail Address\nBo,bo@example.net\nZoé,zoe@example.net\n';
  await field(page, 'File').setInputFiles(file('a.csv', csv));
  await page.getByText('To import: 1. Already there: 1.').waitFor();
  await press(page, 'Import');
  await closed(page);
  expect(await exported(page, 'Contacts', 'Export as CSV')).toContain('zoe@example.net');
  expect((await exported(page, 'Contacts', 'Export as vCard')).match(/^FN:.*/gm)).toEqual([
    'FN:Bo',
    'FN:Zoé',
  ]);
  await press(page, 'Actions for Bo');
  await choose(page, 'Delete');
  await expect.poll(stored).not.toContain('FN:Bo');
  await press(page, 'Undo');
  await expect.poll(stored).toContain('FN:Bo');
});

test('an address book is created, filled from a vCard file, and deleted', async () => {
  const { page, stored } = await start(site, 'addressbooks', '/contacts');
  await press(page, 'New address book');
  await field(page, 'Name').fill('Club');
  await press(page, 'Save');
  await closed(page);
  await press(page, 'Import contacts');
  const cards = card('a', 'X-PET:Tom') + card('b', 'EMAIL:bo@example.net').replace('Ann', 'Bo');
  await field(page, 'File').setInputFiles(file('a.vcf', cards));
  await field(page, 'Import into').selectOption({ label: 'Club' });
  await page.getByText('To import: 2.').waitFor();
  await press(page, 'Import');
  await closed(page);
  await expect.poll(() => page.locator('.contact-row').count()).toBe(2);
  expect(await exported(page, 'Club', 'Export as vCard')).toContain('X-PET:Tom');
  expect(await stored()).toBe('');
  await press(page, 'Actions for Club');
  await choose(page, 'Delete');
  await press(page, 'Delete');
  await page.getByText('No contacts here yet').waitFor();
});

test('the user corrects the columns of a CSV file', async () => {
  const { page, stored } = await start(site, 'addressbooks', '/contacts');
  await press(page, 'Import contacts');
  const buffer = Buffer.from(card('a'), 'utf16le').swap16();
  await field(page, 'File').setInputFiles({ ...file('a.vcf', ''), buffer });
  await page.getByRole('dialog').getByText('Ann Lee').waitFor();
  const csv = 'Vorname;Post;Handy;Birthday;PIN;Leer\nZoé;zoe@example.net;0151;05/04/1985;secret;\n';
  await field(page, 'File').setInputFiles(file('a.csv', csv));
  await field(page, 'Vorname').selectOption({ label: 'First name' });
  await field(page, 'Handy').selectOption({ label: 'Phone (mobile)' });
  await field(page, 'PIN').selectOption({ label: 'Do not import' });
  await page.getByLabel('Dates begin with the day').check();
  await page.getByText('Zoé zoe@example.net, 0151').waitFor();
  await inspect(page, 'contacts-columns');
  await press(page, 'Import');
  await closed(page);
  for (const line of ['FN:Zoé', 'TEL;TYPE=CELL:0151', 'BDAY:1985-04-05'])
    expect(await stored()).toContain(line);
  expect(await stored()).not.toContain('secret');
});

test('the recent mail of a contact includes the messages that it got as a copy', async () => {
  const { login, page, put } = await start(site, 'addressbooks', '/contacts');
  await put('a.vcf', card('a', 'EMAIL:lee@example.com'));
  await append(site, login, [message({ subject: 'Floor plan', cc: 'lee@example.com' })]);
  await page.reload();
  await page.locator('.contact-row', { hasText: 'lee@' }).click();
  await page.locator('.contact-mail').getByText('Floor plan').waitFor();
});
