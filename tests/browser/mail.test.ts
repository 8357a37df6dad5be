// The webmail's folders, list, actions and search. Effects are checked over IMAP.

import { expect, test } from 'vitest';
import { axe, overflow, screenshot, settled, useSite, type Login, type Page } from './harness';
import {
  append,
  changeSettings,
  imap,
  listed,
  message,
  newUser,
  openMail,
  openMessage,
  row,
} from './webmail';

const site = useSite();
const SCRIPT_MAX_BYTES = 300_000;

const subjects = async (login: Login, folder = 'INBOX') =>
  (await site.messages(login, folder)).map(({ subject }) => subject).sort();
const flags = async (login: Login, subject: string, folder = 'INBOX') =>
  (await site.messages(login, folder))
    .find((one) => one.subject === subject)
    ?.flags.map((flag) => flag.toLowerCase());
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const folder = (page: Page, name: string) =>
  page.getByRole('navigation', { name: 'Folders' }).getByRole('link', { name });
const day = (number: number) => new Date(Date.UTC(2026, 0, number, 12));

/** A user whose inbox lists these subjects from top to bottom. */
async function userWith(...names: string[]) {
  const login = await newUser(site);
  const stored = names.map((subject, n) => ({ raw: message({ subject }), date: day(28 - n) }));
  await append(site, login, stored);
  return login;
}

async function inFolderMenu(page: Page, name: string, item: string) {
  await folder(page, name).hover();
  await press(page, `Actions for ${name}`);
  await page.getByRole('menuitem', { name: item, exact: true }).click();
}

test('an owner starts in the inbox, and sees what other clients do', async () => {
  const login = await newUser(site);
  const page = await openMail(site, login, '/', { ownInbox: true });
  await page.getByText('New mail appears here').waitFor();
  await axe(page);
  await site.send({ to: login.address, subject: 'Arrival' });
  await row(page, 'Arrival').and(page.locator('.unread')).waitFor();
  await expect.poll(() => page.title()).toBe('(1) Inbox · Estafette');
  await openMessage(page, 'Arrival');
  await expect.poll(() => flags(login, 'Arrival')).toContain('\\seen');
  await page.reload();
  await page.locator('.wm-text').getByText('Hello.').waitFor();
  await imap(site, login, async (client) => {
    await client.mailboxOpen('INBOX');
    await client.messageFlagsAdd('1', ['\\Flagged']);
    await page.getByRole('button', { name: 'Flagged', pressed: true }).waitFor();
    await client.messageDelete('1');
  });
  await page.getByText('This message no longer exists').waitFor();
  expect(await listed(page)).toEqual([]);
});

test('a conversation includes the own reply, and is archived and brought back', async () => {
  const login = await userWith('Other');
  const first = { subject: 'Plan', messageId: '<1@example.net>', text: 'Shall we meet?' };
  const reply = (n: number) => ({
    subject: 'Re: Plan',
    messageId: `<${n}@example.net>`,
    inReplyTo: first.messageId,
  });
  await append(site, login, [
    { raw: message(first), flags: ['\\Seen'], date: day(29) },
    {
      raw: message({ ...reply(3), text: 'Agreed: https://example.net/a.\n\n> On Friday.' }),
      date: day(31),
    },
  ]);
  const own = message({ ...reply(2), from: login.address, text: 'On Friday.' });
  await append(site, login, [{ raw: own, flags: ['\\Seen'], date: day(30) }], 'Sent');
  const page = await openMail(site, login);
  await row(page, 'Plan').getByText('Ann Sender, me').waitFor();
  const last = await openMessage(page, 'Plan');
  expect(await page.locator('.wm-message.folded .wm-excerpt').count()).toBe(2);
  expect(await last.getByRole('link').getAttribute('href')).toBe('https://example.net/a');
  expect(await last.locator('blockquote').isVisible()).toBe(false);
  await page.getByRole('button', { name: /On Friday/ }).click();
  await expect.poll(() => page.locator('.wm-message.open').count()).toBe(2);
  await axe(page);
  await press(page, 'Archive');
  await page.getByRole('heading', { name: 'Other' }).waitFor();
  await expect.poll(() => subjects(login)).toEqual(['Other']);
  expect(await subjects(login, 'Archive')).toEqual(['Plan', 'Re: Plan']);
  expect(await subjects(login, 'Sent')).toEqual(['Re: Plan']);
  await press(page, 'Undo');
  await row(page, 'Plan').waitFor();
  await expect.poll(() => subjects(login, 'Archive')).toEqual([]);
});

test('an action shows before the server answers, and is rolled back if it refuses', async () => {
  const login = await userWith('One', 'Two');
  const page = await openMail(site, login);
  let answer = () => {};
  const held = new Promise<void>((resolve) => (answer = resolve));
  await page.route('**/jmap/api', async (route) => {
    if (!route.request().postData()?.includes('Email/set')) return route.fallback();
    await held;
    const methodResponses = [['error', { type: 'serverUnavailable' }, '0']];
    await route.fulfill({ json: { methodResponses } });
  });
  await row(page, 'One').getByRole('checkbox').click();
  await press(page, 'Delete');
  await expect.poll(() => listed(page)).toEqual(['Two']);
  answer();
  await page.getByText('The server cannot reach your mail').waitFor();
  await expect.poll(() => listed(page)).toEqual(['One', 'Two']);
  expect(await page.getByRole('button', { name: 'Undo' }).count()).toBe(0);
});

test('an action that the server refuses in part can be undone', async () => {
  const login = await userWith('One', 'Two');
  const page = await openMail(site, login);
  // The first of the two changes names a property that an email does not have.
  await page.route('**/jmap/api', (route) => {
    const sent = route.request().postData() ?? '';
    if (!sent.includes('Email/set')) return route.fallback();
    return route.fallback({ postData: sent.replace('"mailboxIds/', '"unknown/') });
  });
  await row(page, 'One').getByRole('checkbox').click();
  await row(page, 'Two').getByRole('checkbox').click();
  await press(page, 'Delete');
  await page.getByText('Only one of 2 messages was changed.').waitFor();
  await screenshot(page, 'mail-partly-changed');
  expect(await subjects(login, 'Trash')).toHaveLength(1);
  await page.unroute('**/jmap/api');
  await press(page, 'Undo');
  await expect.poll(() => subjects(login)).toEqual(['One', 'Two']);
  expect(await subjects(login, 'Trash')).toEqual([]);
});

test('the keyboard alone reads, flags, moves, labels, deletes and undoes', async () => {
  const login = await userWith('One', 'Two', 'Three', 'Four');
  await append(site, login, [], 'Projects');
  const page = await openMail(site, login);
  await changeSettings(page, { labels: [{ keyword: '$label1', name: 'Urgent', color: 'red' }] });
  await page.getByRole('link', { name: 'Urgent' }).waitFor();
  await row(page, 'Four').waitFor();
  const type = async (...keys: string[]) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  await type('ArrowDown', 'Enter');
  await page.getByRole('heading', { name: 'Two' }).waitFor();
  await type('s');
  await expect
    .poll(() => flags(login, 'Two'))
    .toEqual(expect.arrayContaining(['\\flagged', '\\seen']));
  await type('l');
  await page.getByRole('dialog').getByRole('checkbox').first().press('Space');
  await axe(page);
  await type('Escape');
  await row(page, 'Two').locator('.wm-chip').waitFor();
  await expect.poll(() => flags(login, 'Two')).toContainEqual(expect.stringMatching(/^\$label/));
  await type('v');
  await page.getByPlaceholder('Type the name').fill('proj');
  await axe(page);
  await type('Enter');
  await page.getByRole('heading', { name: 'Three' }).waitFor();
  await expect.poll(() => subjects(login, 'Projects')).toEqual(['Two']);
  await expect.poll(() => flags(login, 'Three')).toContain('\\seen');
  await type('U');
  await expect.poll(() => flags(login, 'Three')).not.toContain('\\seen');
  await type('Shift+ArrowDown');
  await page.getByText('2 selected').waitFor();
  await type('Delete');
  await expect.poll(() => subjects(login, 'Trash')).toEqual(['Four', 'Three']);
  await type('z');
  await expect.poll(() => listed(page)).toEqual(['One', 'Three', 'Four']);
  await type('?');
  await page.getByRole('dialog', { name: 'Keyboard shortcuts' }).waitFor();
  await axe(page);
  await screenshot(page, 'mail-shortcuts');
  await type('Escape', 'g');
  await page.getByPlaceholder('Type the name').fill('proj');
  await type('Enter');
  await expect.poll(() => listed(page)).toEqual(['Two']);
});

test('folders are created, filled by dragging, renamed, hidden, emptied and deleted', async () => {
  const login = await userWith('One', 'Two', 'Three');
  // A row must stay under the mouse from the press until the drag begins.
  const page = await openMail(site, login, '/webmail', { ownInbox: true });
  const name = async (text: string) => {
    await page.getByRole('textbox', { name: 'Name' }).fill(text);
    await page.getByRole('textbox', { name: 'Name' }).press('Enter');
  };
  await press(page, 'New folder');
  await name('Sent');
  await page.locator('.field-error').getByText('exists already').waitFor();
  await name('Work');
  await inFolderMenu(page, 'Work', 'New folder inside');
  await name('Été');
  await row(page, 'One').click({ modifiers: ['Control'] });
  await row(page, 'Two').click({ modifiers: ['Shift'] });
  await page.getByText('2 selected').waitFor();
  await axe(page);
  await row(page, 'Two').dragTo(folder(page, 'Été'));
  await expect.poll(() => subjects(login, 'Work/Été')).toEqual(['One', 'Two']);
  await inFolderMenu(page, 'Été', 'Mark all as read');
  await expect.poll(() => flags(login, 'One', 'Work/Été')).toContain('\\seen');
  await inFolderMenu(page, 'Work', 'Rename or move');
  await name('Jobs');
  await inFolderMenu(page, 'Été', 'Hide (unsubscribe)');
  await press(page, 'Hidden folders (1)');
  await inFolderMenu(page, 'Été', 'Empty');
  await page.getByText('Its 2 messages will be deleted').waitFor();
  await press(page, 'Empty');
  await expect.poll(() => subjects(login, 'Jobs/Été')).toEqual([]);
  await inFolderMenu(page, 'Été', 'Delete');
  await press(page, 'Delete');
  await folder(page, 'Été').waitFor({ state: 'detached' });
  const paths = await imap(site, login, async (client) =>
    (await client.list()).map(({ path }) => path),
  );
  expect(paths.filter((path) => /Jobs|Work/.test(path))).toEqual(['Jobs']);
});

test('search finds bodies in all folders, ignores case, and marks the matches', async () => {
  const login = await userWith('Nothing');
  const attachments = [{ filename: 'a.bin', content: Buffer.alloc(40_000) }];
  await append(site, login, [
    {
      raw: message({ subject: 'Café & <b>', from: 'bob@example.com' }),
      flags: ['\\Seen'],
      date: day(2),
    },
  ]);
  const old = message({ subject: 'Minutes', html: '<p>We met at the café.</p>', attachments });
  await append(site, login, [{ raw: old, date: day(1) }], 'Old mail');
  const page = await openMail(site, login);
  const box = page.getByLabel('Search mail');
  for (const [text, ...expected] of [
    ['from:bob', 'Café & <b>'],
    ['cafe has:attachment', 'Minutes'],
    ['subject:cafe to:you', 'Café & <b>'],
    ['in:"old mail" larger:30k', 'Minutes'],
    ['is:unread after:2026-01-02', 'Nothing'],
    ['before:2026-01-03 -minutes', 'Café & <b>'],
    ['CAFE', 'Café & <b>', 'Minutes'],
  ]) {
    await box.fill(text);
    await box.press('Enter');
    await expect.poll(() => listed(page), { message: text }).toEqual(expected);
  }
  await expect.poll(() => page.locator('.wm-row mark').allTextContents()).toEqual(['Café', 'café']);
  const opened = await openMessage(page, 'Minutes');
  const marked = (frame: HTMLIFrameElement) =>
    [...(frame.contentDocument?.defaultView?.CSS.highlights.get('match') ?? [])].map(String);
  await expect.poll(() => opened.locator('iframe').evaluate(marked)).toEqual(['café']);
  await axe(page);
  await screenshot(page, 'mail-search');
  await press(page, 'Advanced search');
  await page.getByLabel('From', { exact: true }).fill('bob');
  await axe(page);
  await screenshot(page, 'mail-search-form');
  await press(page, 'Search');
  await expect.poll(() => box.inputValue()).toBe('CAFE from:bob');
  await box.fill('in:nowhere');
  await box.press('Enter');
  await page.getByText('There is no folder of this name.').waitFor();
  await folder(page, 'Inbox').click();
  await press(page, 'Sort by');
  await page.getByRole('menuitemradio', { name: 'Subject' }).click();
  await expect.poll(() => listed(page)).toEqual(['Café & <b>', 'Nothing']);
});

test('spam is reported, forgotten and taken back; a sender is blocked and gets a rule', async () => {
  const login = await userWith('Offer');
  const page = await openMail(site, login);
  await openMessage(page, 'Offer');
  await press(page, 'Report as spam');
  await expect.poll(() => flags(login, 'Offer', 'Junk')).toContain('$junk');
  await folder(page, 'Junk').click();
  await openMessage(page, 'Offer');
  await press(page, 'More actions');
  await page.getByRole('menuitem', { name: 'Forget my spam report' }).click();
  await expect.poll(() => flags(login, 'Offer', 'Junk')).not.toContain('$junk');
  await press(page, 'Not spam');
  await expect.poll(() => flags(login, 'Offer')).toContain('$notjunk');
  await folder(page, 'Inbox').click();
  await openMessage(page, 'Offer');
  await press(page, 'Actions for this message');
  await page.getByRole('menuitem', { name: 'Block the sender' }).click();
  await expect
    .poll(() => site.api('GET', `/accounts/${login.username}/filter`))
    .toMatchObject({ deny: ['ann@example.net'] });
  await press(page, 'Actions for this message');
  await page.getByRole('menuitem', { name: 'Make a rule' }).click();
  await page.getByRole('dialog').locator('[name=value-0][value="ann@example.net"]').waitFor();
});

test('a full mailbox warns, and mail can still be deleted', async () => {
  const login = await newUser(site);
  await append(site, login, [message({ subject: 'Large', text: 'word '.repeat(40_000) })]);
  await site.api('PATCH', `/accounts/${login.username}`, { quota: 100_000 });
  const page = await openMail(site, login);
  await page.getByRole('link', { name: /Your mailbox is full/ }).waitFor();
  await row(page, 'Large').getByRole('checkbox').click();
  await press(page, 'Delete');
  await expect.poll(() => subjects(login, 'Trash')).toEqual(['Large']);
  await folder(page, 'Trash').click();
  await row(page, 'Large').getByRole('checkbox').click();
  await press(page, 'Delete for good');
  await page.getByRole('alertdialog').getByRole('button', { name: 'Delete for good' }).click();
  await page.getByText('Your mailbox is full').waitFor({ state: 'detached' });
  expect(await subjects(login, 'Trash')).toEqual([]);
});

test('after the session has ended, an action waits for the new sign-in', async () => {
  const login = await userWith('One');
  const page = await openMail(site, login);
  await row(page, 'One').getByRole('checkbox').click();
  await settled(page);
  // A request in the background must not open the dialog before the click.
  const clicked = Promise.withResolvers<void>();
  await page.route('**/*', (route) => clicked.promise.then(() => route.fallback()));
  await page.context().clearCookies();
  await press(page, 'Delete');
  clicked.resolve();
  await page.getByRole('dialog').locator('[name=password]').fill(login.password);
  await page.keyboard.press('Enter');
  await expect.poll(() => subjects(login, 'Trash')).toEqual(['One']);
});

test('the settings choose the layout, switch conversations off and leave mail unread', async () => {
  const login = await newUser(site);
  const first = { subject: 'Plan', messageId: '<1@example.net>' };
  await append(site, login, [
    message(first),
    message({ subject: 'Re: Plan', inReplyTo: first.messageId }),
  ]);
  const page = await openMail(site, login);
  await expect.poll(() => listed(page)).toEqual(['Re: Plan']);
  await changeSettings(page, { layout: 'below', conversations: false, markReadSeconds: null });
  await expect.poll(() => listed(page)).toEqual(['Re: Plan', 'Plan']);
  await openMessage(page, 'Re: Plan');
  await axe(page);
  expect(await page.locator('.below .wm-message').count()).toBe(1);
  expect(await flags(login, 'Re: Plan')).not.toContain('\\seen');
  await changeSettings(page, { layout: 'off' });
  await page.locator('.wm-rows').waitFor({ state: 'hidden' });
  await page.keyboard.press('Escape');
  await row(page, 'Re: Plan').waitFor();
});

test('a phone shows one pane at a time, and the screen stays within its budget of script', async () => {
  const login = await userWith('Un', 'Deux');
  const page = await openMail(site, login, '/webmail', { language: 'fr', dark: true, phone: true });
  await page.reload();
  await openMessage(page, 'Deux');
  expect(await row(page, 'Un').isVisible()).toBe(false);
  await axe(page);
  expect(await overflow(page)).toBe(0);
  await page.goBack();
  await press(page, 'Dossiers');
  await page.getByRole('link', { name: 'Corbeille' }).waitFor();
  await axe(page);
  await screenshot(page, 'mail-drawer');
  await page.getByRole('link', { name: 'Corbeille' }).click();
  await page.getByRole('heading', { name: 'Corbeille' }).waitFor();
  // The reminders of the calendar load a little later.
  const loaded = () => performance.getEntriesByType('resource').map(({ name }) => name);
  await expect.poll(async () => (await page.evaluate(loaded)).join()).toContain('/dav/');
  // French has the longer messages, and by now the script for menus and dialogs has been loaded.
  const bytes = await page.evaluate(() =>
    (performance.getEntriesByType('resource') as PerformanceResourceTiming[])
      .filter(({ name }) => name.endsWith('.js'))
      .reduce((sum, entry) => sum + entry.encodedBodySize, 0),
  );
  console.log(`The mail screen loads ${bytes} bytes of compressed script.`);
  expect(bytes).toBeGreaterThan(0);
  expect(bytes).toBeLessThan(SCRIPT_MAX_BYTES);
});
