// Drafts in the list, the context menu, the filters, attachments in the reader and remote images.

import { expect, test } from 'vitest';
import { inspect, press } from './dav';
import { settled, useSite, type Login, type Page } from './harness';
import { append, changeSettings, imap, listed, message, newUser } from './webmail';
import { openFolder, openMail, openMessage, row } from './webmail';

const site = useSite();

const PNG = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64',
);

const editor = (page: Page) => page.locator('.composer .editor');
const item = (page: Page, name: string) => page.getByRole('menuitem', { name, exact: true });
const day = (number: number) => new Date(Date.UTC(2026, 0, 1, 12) - number * 86_400_000);
const flagsOf = async (login: Login, subject: string) =>
  (await site.messages(login)).find((one) => one.subject === subject)?.flags;

/** Types into a reply to the open conversation, and closes it. */
async function beginReply(page: Page, text: string, button = 'Reply') {
  await press(page, button);
  await page.locator('.composer .editor:focus').waitFor();
  await page.keyboard.type(text);
  await press(page, 'Save and close');
  await page.locator('.composer').waitFor({ state: 'detached' });
}

test('a row marks a draft without counting it, and Reply continues that draft', async () => {
  const login = await newUser(site);
  await append(site, login, [
    message({ subject: 'Lunch', to: login.address, cc: 'cy@example.net' }),
  ]);
  const page = await openMail(site, login);
  await openMessage(page, 'Lunch');
  await beginReply(page, 'Two words');
  await row(page, 'Lunch').locator('.wm-draft').waitFor();
  expect(await row(page, 'Lunch').locator('.wm-people').textContent()).toBe('Ann SenderDraft');

  await page.reload();
  await press(page, 'Reply');
  await editor(page).getByText('Two words').waitFor();
  await press(page, 'Save and close');
  await page.locator('.composer').waitFor({ state: 'detached' });
  await beginReply(page, 'More. ', 'Reply to all');
  const drafts = await site.messages(login, 'Drafts');
  expect(drafts.length).toBe(1);
  expect(drafts[0].source).toMatch(/Cc: <?cy@example.net.*More\.\sTwo words/s);

  await press(page, 'Forward');
  await editor(page).getByText('Forwarded message').waitFor();
  expect(await editor(page).textContent()).not.toContain('Two words');
});

test('in a team mailbox, a draft names its author to the team and not to the recipient', async () => {
  const [team, client] = [await newUser(site), await newUser(site)];
  const marie = await site.createAccount(`marie@${site.domain}`);
  const paul = await site.createAccount(`paul@${site.domain}`);
  await append(site, team, [message({ subject: 'Order', from: client.address, to: team.address })]);
  const enter = async (member: Required<Login>) => {
    const grant = `/accounts/${team.address}/mailboxes/acl/${member.address}`;
    await site.api('PUT', grant, { rights: 'lrswipkxte' });
    const page = await openMail(site, member);
    await page.locator('.wm-shared').getByRole('link', { name: 'Inbox' }).click();
    await openMessage(page, 'Order');
    return page;
  };
  const hers = await enter(marie);
  await beginReply(hers, 'Ten crates');

  const warning = `${marie.address} has already begun a reply`;
  const owners = await openMail(site, team);
  await openMessage(owners, 'Order');
  const his = await enter(paul);
  for (const page of [owners, his]) {
    await row(page, 'Order').getByText('Draft by marie').waitFor();
    await press(page, 'Reply');
    await page.locator('.composer').getByText(warning).waitFor();
    expect(await editor(page).textContent()).not.toContain('Ten crates');
    await page.locator('.wm-message').getByText(`Draft by ${marie.address}`).waitFor();
  }
  await inspect(his, 'mail-colleague-draft');

  // Undoing a sending gives the draft its author back.
  await press(hers, 'Reply');
  await editor(hers).getByText('Ten crates').waitFor();
  expect(await hers.locator('.composer .alert').count()).toBe(0);
  await press(hers, 'Send');
  await row(his, 'Order').locator('.wm-draft').waitFor({ state: 'detached' });
  await press(hers, 'Undo sending');
  await row(his, 'Order').getByText('Draft by marie').waitFor();
  await changeSettings(hers, { undoSeconds: 0 });
  await press(hers, 'Send');
  const { source } = await site.received(client, 'Re: Order');
  expect(source).not.toMatch(/draft-by|X-Draft/i);
  expect(source.slice(source.search(/^(From|Message-ID):/im))).not.toContain('marie');
  const sent = await site.received(team, 'Re: Order', 'Sent');
  expect(sent.flags.join()).not.toContain('draft');
});

test('a draft is saved without its author when the folder has no room for a keyword', async () => {
  const [team, member] = [await newUser(site), await newUser(site)];
  await append(site, team, [message({ subject: 'Order', to: team.address })]);
  await append(site, team, [message({ subject: 'Labelled' })], 'Drafts');
  await imap(site, team, async (client) => {
    await client.mailboxOpen('Drafts');
    const keywords = Array.from({ length: 128 }, (_, number) => `k${number}`);
    expect(await client.messageFlagsAdd('1', keywords)).toBe(true);
  });
  const grant = `/accounts/${team.address}/mailboxes/acl/${member.address}`;
  await site.api('PUT', grant, { rights: 'lrswipkxte' });
  const page = await openMail(site, member);
  await page.locator('.wm-shared').getByRole('link', { name: 'Inbox' }).click();
  await openMessage(page, 'Order');
  await beginReply(page, 'Ten crates');
  const { source, flags } = await site.received(team, 'Re: Order', 'Drafts');
  expect(source).toContain('Ten crates');
  expect(flags.join()).not.toContain('draft-by');
});

test('Reply leaves an encrypted draft of a mail app alone', async () => {
  const login = await newUser(site);
  const messageId = '<lunch@example.net>';
  await append(site, login, [message({ subject: 'Lunch', to: login.address, messageId })]);
  const raw = [
    `From: ${login.address}`,
    'Subject: Secret',
    `In-Reply-To: ${messageId}`,
    'MIME-Version: 1.0',
    'Content-Type: multipart/encrypted; protocol="application/pgp-encrypted"; boundary=b',
    '\r\n--b\r\nContent-Type: application/pgp-encrypted\r\n\r\nVersion: 1',
    '--b\r\nContent-Type: application/octet-stream\r\n\r\nCiphertext\r\n--b--\r\n',
  ].join('\r\n');
  await append(site, login, [{ raw, flags: ['\\Draft'] }], 'Drafts');
  const page = await openMail(site, login);
  await openMessage(page, 'Lunch');
  await beginReply(page, 'Two words');
  const subjects = async () => (await site.messages(login, 'Drafts')).map((one) => one.subject);
  await expect.poll(subjects).toEqual(['Secret', 'Re: Lunch']);
});

test('the context menu acts on its row or on the selection, by mouse and by key', async () => {
  const login = await newUser(site);
  const names = ['One', 'Two', 'Three', 'Four'];
  await append(
    site,
    login,
    names.map((subject, at) => ({ raw: message({ subject }), date: day(at) })),
  );
  const page = await openMail(site, login);
  await row(page, 'One').getByRole('checkbox').click();
  await row(page, 'Two').click({ button: 'right' });
  await item(page, 'Flag').waitFor();
  await inspect(page, 'mail-context-menu');
  await item(page, 'Flag').click();
  await expect.poll(() => flagsOf(login, 'Two')).toContain('\\Flagged');
  expect(await flagsOf(login, 'One')).not.toContain('\\Flagged');
  expect(await page.locator('.wm-reader h2').filter({ hasText: 'Two' }).count()).toBe(0);

  for (const name of ['One', 'Three']) await row(page, name).getByRole('checkbox').click();
  await row(page, 'Three').click({ button: 'right' });
  await item(page, 'Archive').waitFor();
  expect(await item(page, 'Reply').count()).toBe(0);
  await item(page, 'Archive').click();
  await expect.poll(() => listed(page)).toEqual(['Two', 'Four']);

  await page.locator('.wm-rows:focus').waitFor();
  await page.keyboard.press('End');
  await page.keyboard.press('Shift+F10');
  await page.locator('[role=menuitem]:focus').waitFor();
  await page.keyboard.press('Escape');
  await page.locator('.wm-rows:focus').waitFor();
  await page.keyboard.press('ContextMenu');
  await page.locator('[role=menuitem]:focus').waitFor();
  await page.keyboard.press('Enter');
  await page.locator('.composer .editor:focus').waitFor();
  expect(await page.locator('[name=subject]').inputValue()).toBe('Re: Four');
});

test('a filter is in the URL, and keeps the messages that are read under it', async () => {
  const login = await newUser(site);
  const attachments = [{ filename: 'a.bin', content: 'a' }];
  await append(site, login, [
    { raw: message({ subject: 'First' }), date: day(1) },
    { raw: message({ subject: 'Known', attachments }), date: day(2), flags: ['\\Seen'] },
    { raw: message({ subject: 'Second' }), date: day(3) },
    { raw: message({ subject: 'Third' }), date: day(4), flags: ['\\Flagged'] },
  ]);
  const page = await openMail(site, login);
  const filter = async (name: string, expected: string[]) => {
    await press(page, 'Filter the list');
    await page.getByRole('menuitemradio', { name }).click();
    await expect.poll(() => listed(page)).toEqual(expected);
  };
  await filter('Flagged only', ['Third']);
  await filter('With attachments only', ['Known']);
  await filter('Unread only', ['First', 'Second', 'Third']);
  await page.reload();
  await expect.poll(() => listed(page)).toEqual(['First', 'Second', 'Third']);
  await inspect(page, 'mail-filter');

  for (const subject of ['First', 'Second']) {
    await openMessage(page, subject);
    await expect.poll(() => flagsOf(login, subject)).toContain('\\Seen');
  }
  await append(site, login, [message({ subject: 'New' })]);
  await expect.poll(() => listed(page)).toEqual(['New', 'First', 'Second', 'Third']);
  expect(await page.locator('.wm-heading [role=status]').textContent()).toBe('4');
  await page.keyboard.press('e');
  await page.locator('.wm-reader h2').filter({ hasText: 'Third' }).waitFor();
  await expect.poll(() => flagsOf(login, 'Third')).toContain('\\Seen');
  await settled(page);
  expect(await listed(page)).toEqual(['New', 'First', 'Third']);

  await press(page, 'Back to the list');
  await press(page, 'Show all');
  await row(page, 'Known').waitFor();
  await filter('Unread only', ['New']);
  await filter('Flagged only', ['Third']);
});

test('a selection in a long filtered list reaches no row outside the filter', async () => {
  const login = await newUser(site);
  const mail = (subject: string, number: number, flags: string[]) => {
    const raw = `From: ann@example.net\r\nSubject: ${subject} ${number}\r\n\r\nHello.\r\n`;
    return { raw, flags, date: day(number) };
  };
  const numbers = [...Array(500).keys()];
  await append(
    site,
    login,
    numbers.map((at) => (at % 10 ? mail('Flagged', at, ['\\Flagged']) : mail('Plain', at, []))),
  );
  const page = await openMail(site, login, '/webmail?show=flagged');
  await page.getByLabel('Select all').click();
  await page.getByText('450 selected').waitFor();
  // Another device takes rows out of the filter, far below those that the page has read.
  await imap(site, login, async (client) => {
    await client.mailboxOpen('INBOX');
    await client.messageFlagsRemove('491:500', ['\\Flagged']);
  });
  await page.getByText('441 selected').waitFor();
  await press(page, 'Delete');
  await expect
    .poll(async () => (await site.messages(login, 'Trash')).length, { timeout: 20_000 })
    .toBeGreaterThanOrEqual(441);
  await settled(page);
  const left = await site.messages(login);
  expect(left.map(({ subject }) => Number(subject.split(' ')[1]))).toEqual(
    numbers.filter((at) => at % 10 === 0 || at >= 490),
  );
});

/** A second of silence, as a telephone system would send it. */
function wave() {
  const header = Buffer.from(
    'RIFF....WAVEfmt \x10\0\0\0\x01\0\x01\0@\x1f\0\0@\x1f\0\0\x01\0\x08\0data....',
    'latin1',
  );
  header.writeUInt32LE(8036, 4);
  header.writeUInt32LE(8000, 40);
  return Buffer.concat([header, Buffer.alloc(8000, 128)]);
}

test('the header names the files; text is shown, and sound is played', async () => {
  const login = await newUser(site);
  const text = `Please find the contract attached.\n\n${'A paragraph.\n\n'.repeat(150)}`;
  const binary = 'application/octet-stream';
  const attachments = [
    { filename: 'notes.txt', content: 'Été <b>plain</b>' },
    {
      filename: 'prices.csv',
      content: Buffer.from('Article;Prix\r\nCafé;"1,50"\r\n', 'latin1'),
      contentType: 'application/vnd.ms-excel',
    },
    { filename: 'voicemail.wav', content: wave(), contentType: binary },
    { filename: 'long.log', content: 'A line of the log\n'.repeat(20_000) },
    { filename: 'broken.mp3', content: 'No sound' },
    { filename: 'list.mp3', content: '#EXTM3U\n' },
    { filename: 'page.html', content: '<p>A page</p>' },
  ];
  await append(site, login, [message({ subject: 'Contract', text, attachments })]);
  const page = await openMail(site, login);
  const opened = await openMessage(page, 'Contract');
  const [head, dialog] = [opened.locator('.wm-message-head'), page.getByRole('dialog')];
  const open = async (name: string, place = head) => {
    if ((await dialog.count()) > 0) await page.keyboard.press('Escape');
    await place.getByRole('button', { name }).first().click();
    await dialog.getByRole('heading', { name }).waitFor();
  };
  expect(await head.locator('.wm-file-names').textContent()).toBe(
    'notes.txtprices.csvvoicemail.wav4 more',
  );
  await inspect(page, 'mail-file-names');

  await open('notes.txt');
  expect(await dialog.locator('pre').textContent()).toBe('Été <b>plain</b>');
  await open('prices.csv');
  await expect
    .poll(() => dialog.locator('td').allTextContents())
    .toEqual(['Article', 'Prix', 'Café', '1,50']);
  await inspect(page, 'mail-preview-csv');
  await open('voicemail.wav');
  const played = () =>
    dialog.locator('audio').evaluate((audio: HTMLAudioElement) => audio.ended && audio.duration);
  await expect.poll(played, { timeout: 10_000 }).toBe(1);
  await inspect(page, 'mail-preview-sound');

  await page.keyboard.press('Escape');
  await press(page, '4 more');
  const list = opened.locator('.wm-attachments');
  await list.locator(':focus').waitFor();
  await open('long.log', list);
  await dialog.getByText('Only the beginning is shown').waitFor();
  for (const name of ['broken.mp3', 'list.mp3']) {
    await open(name, list);
    await dialog.getByText('cannot be opened here').waitFor();
  }
  expect(await list.locator('a[download="page.html"]').textContent()).toContain('page.html');
});

test('remote images load from contacts or always, but never for a suspect message', async () => {
  const login = await newUser(site);
  const results = (verdict: string) => ({
    'X-Spam-Status': 'No, score=0',
    'Authentication-Results': `mx.example.org; dmarc=${verdict}`,
  });
  const mail = (subject: string, from: string, headers: Record<string, string> = results('pass')) =>
    message({
      subject,
      from,
      headers,
      html: `<p>Text</p><img src="https://images.example/${subject}">`,
    });
  const friend = 'Friend@example.net';
  await append(site, login, [
    mail('Known', friend),
    mail('Stranger', 'shop@example.com'),
    mail('Forged', friend, results('fail')),
    mail('Fraud', friend, { ...results('pass'), 'X-Impersonation': 'other' }),
  ]);
  await append(site, login, [mail('Spam', friend)], 'Junk');
  await append(site, login, [{ raw: mail('Deleted', friend), flags: ['$Junk'] }], 'Trash');
  const page = await openMail(site, login);
  const fetched = new Set<string>();
  await page.route('**/jmap/image?*', (route) => {
    fetched.add(route.request().url().split('%2F').at(-1) ?? '');
    return route.fulfill({ contentType: 'image/png', body: PNG });
  });
  const asks = async (subject: string) =>
    (await openMessage(page, subject)).getByRole('button', { name: 'Load images' }).waitFor();
  const loads = async (subject: string) => {
    await openMessage(page, subject);
    await expect.poll(() => fetched).toContain(subject);
    expect(await page.locator('.wm-remote').count()).toBe(0);
  };
  const choose = async (label: string) => {
    await page.goto('/webmail/settings');
    await page.getByLabel('Load remote images').selectOption({ label });
    await page.locator('.toast').waitFor();
    await page.getByLabel('Load remote images').scrollIntoViewIfNeeded();
    if (label === 'From my contacts') await inspect(page, 'mail-remote-setting');
    await page.goto('/webmail');
  };
  await asks('Known');
  await press(page, 'Actions for this message');
  await item(page, 'Add the sender to contacts').click();
  await page.locator('.toast').waitFor();
  expect(fetched.size).toBe(0);

  await choose('From my contacts');
  await loads('Known');
  for (const subject of ['Stranger', 'Forged', 'Fraud']) await asks(subject);
  await choose('Always, except in Junk');
  await loads('Stranger');
  for (const subject of ['Forged', 'Fraud']) await asks(subject);
  await openFolder(page, 'Junk');
  await asks('Spam');
  await openFolder(page, 'Trash');
  await asks('Deleted');
  expect([...fetched]).toEqual(['Known', 'Stranger']);
});
