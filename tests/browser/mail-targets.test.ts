// An action reaches the messages that the user chose, however the list has changed since.

import { expect, test } from 'vitest';
import { settled, useSite, type Page } from './harness';
import { append, changeSettings, imap, listed, message, newUser } from './webmail';
import { openMail, openMessage, row } from './webmail';

const site = useSite();

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const choose = (page: Page, name: string) =>
  page.getByRole('menuitem', { name, exact: true }).click();
const check = (page: Page, subject: string) => row(page, subject).getByRole('checkbox').click();
const link = (page: Page, name: string) => page.locator('.wm-folder').getByRole('link', { name });
const idOf = (subject: string) => `<${subject}@example.net>`;
/** More rows than the page keeps in memory. */
const MANY = Array.from({ length: 220 }, (_, n) => `Row${1000 + n}`);

/** Opens an inbox that lists these subjects from top to bottom. */
async function inboxWith(...names: string[]) {
  const login = await newUser(site);
  const stored = names.map((subject, n) => ({
    raw: message({ subject, messageId: idOf(subject) }),
    date: new Date(Date.UTC(2026, 0, 28, -n)),
  }));
  await append(site, login, stored);
  const page = await openMail(site, login, '/webmail', { ownInbox: true });
  await row(page, names[0]).waitFor();
  const store = (subject: string, folder?: string) => {
    const inReplyTo = subject.startsWith('Re: ') ? idOf(subject.slice(4)) : undefined;
    return append(
      site,
      login,
      [message({ subject, inReplyTo, messageId: inReplyTo ? undefined : idOf(subject) })],
      folder,
    );
  };
  return {
    ...{ login, page, store },
    arrive: (subject: string) => store(subject).then(() => row(page, subject).waitFor()),
    async type(...keys: string[]) {
      for (const key of keys) await page.keyboard.press(key);
    },
    holds: (folder: string, expected: string[]) =>
      expect
        .poll(async () => (await site.messages(login, folder)).map(({ subject }) => subject).sort())
        .toEqual(expected.toSorted()),
    move: (subject: string, from: string, to: string) =>
      imap(site, login, async (client) => {
        await client.mailboxOpen(from);
        await client.messageMove({ subject }, to);
      }),
  };
}

/** From now on, the page is not told of changes. */
async function stopPush(page: Page) {
  await page.route('**/jmap/**', (route) =>
    route.request().resourceType() === 'eventsource' ? route.abort() : route.fallback(),
  );
  await page.reload();
  await page.locator('.wm-subject').first().waitFor();
}

test('the cursor stays on its message, and only an own action moves it on', async () => {
  const { page, arrive, type, holds, move } = await inboxWith(
    'One',
    'Two',
    'Three',
    'Four',
    'Five',
    'Six',
  );
  await type('j');
  await arrive('First news');
  await type('#');
  await holds('Trash', ['Two']);
  await type('o');
  await page.getByRole('heading', { name: 'Three' }).waitFor();
  await type('u');
  await arrive('Second news');
  await type('#');
  await holds('Trash', ['Two', 'Three']);
  await move('Four', 'INBOX', 'Sent');
  await row(page, 'Four').waitFor({ state: 'detached' });
  await type('#', 'j');
  await arrive('Re: Five');
  await type('#');
  await holds('Trash', ['Two', 'Three', 'Five']);
  expect(await page.locator('.wm-row.cursor .wm-subject').textContent()).toBe('Re: Five');
});

test('quick keys, a held key and a double click each act once on the right message', async () => {
  const { page, type, holds } = await inboxWith('One', 'Two', 'Three', 'Four', 'Five', 'Six');
  await openMessage(page, 'One');
  await type('j', '#');
  await holds('Trash', ['Two']);
  for (let count = 0; count < 3; count++) await page.keyboard.down('Delete');
  await page.keyboard.up('Delete');
  await page.getByRole('heading', { name: 'Four' }).waitFor();
  await press(page, 'Delete');
  await page.getByRole('heading', { name: 'Five' }).waitFor();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await settled(page);
  await holds('INBOX', ['One', 'Five', 'Six']);
});

test('selecting all leaves out later mail, also a reply to a selected conversation', async () => {
  const { page, arrive, holds } = await inboxWith('One', 'Two');
  await page.getByLabel('Select all').click();
  await arrive('News');
  await arrive('Re: Two');
  await page.getByText('2 selected').waitFor();
  expect(await page.locator('[aria-selected=true] .wm-subject').allTextContents()).toEqual([
    'Re: Two',
    'One',
  ]);
  await press(page, 'Delete');
  await holds('Trash', ['One', 'Two']);
  await expect.poll(() => listed(page)).toEqual(['Re: Two', 'News']);
});

test('a range and a drag keep the row at which they began', async () => {
  const { page, arrive, holds } = await inboxWith('One', 'Two', 'Three', 'Four');
  await check(page, 'Two');
  await arrive('News');
  await row(page, 'Three').click({ modifiers: ['Shift'] });
  await press(page, 'Delete');
  await holds('Trash', ['Two', 'Three']);
  await row(page, 'Four').hover();
  await page.mouse.down();
  await arrive('Re: Four');
  await link(page, 'Drafts').hover();
  await link(page, 'Junk').hover();
  await link(page, 'Junk').hover();
  await page.mouse.up();
  await holds('Junk', ['Four']);
});

test('a selection that is gone or hidden passes no key to another message', async () => {
  const { page, type, holds, move } = await inboxWith('One', 'Two', 'Three', 'Four', 'Five');
  await type('x', 'j');
  await move('One', 'INBOX', 'Sent');
  await row(page, 'One').waitFor({ state: 'detached' });
  await type('#', 'x', 'j', 'x');
  await move('Two', 'INBOX', 'Sent');
  await page.getByText('1 selected').waitFor();
  await type('#');
  await holds('Trash', ['Three']);
  await changeSettings(page, { layout: 'off' });
  await page.locator('.wm-panes.off').waitFor();
  await type('x', 'j', 'o', '#');
  await holds('Trash', ['Three', 'Five']);
  await holds('Sent', ['One', 'Two']);
});

test('a menu and a dialog leave out the mail that arrives while they are open', async () => {
  const { login, page, arrive, type, holds } = await inboxWith('One');
  await link(page, 'Inbox').hover();
  await press(page, 'Actions for Inbox');
  await arrive('News');
  await choose(page, 'Mark all as read');
  await page.getByText('1 message marked as read.').waitFor();
  expect(await site.received(login, 'News')).not.toMatchObject({
    flags: expect.arrayContaining(['\\Seen']),
  });
  await openMessage(page, 'One');
  await press(page, 'More actions');
  await arrive('Re: One');
  await choose(page, 'Copy to a folder');
  await press(page, 'Sent');
  await holds('Sent', ['One']);
  await openMessage(page, 'News');
  await type('v');
  await arrive('Re: News');
  await press(page, 'Junk');
  await holds('Junk', ['News']);
});

test('emptying spares what was added or rescued, and deleting a folder asks again', async () => {
  const { page, store, holds, move } = await inboxWith('One');
  for (const subject of ['Old', 'Rescued']) await store(subject, 'Trash');
  await store('Filed', 'Work');
  await link(page, 'Trash').click();
  await stopPush(page);
  await row(page, 'Rescued').waitFor();
  await store('Unseen', 'Trash');
  await press(page, 'Empty');
  await page.getByText('Its 2 messages').waitFor();
  await move('Rescued', 'Trash', 'INBOX');
  await page.getByRole('alertdialog').getByRole('button', { name: 'Empty' }).click();
  await holds('Trash', ['Unseen']);
  await holds('INBOX', ['One', 'Rescued']);
  await link(page, 'Work').hover();
  await press(page, 'Actions for Work');
  await choose(page, 'Delete');
  await page.getByText('Its 1 message').waitFor();
  await store('Late', 'Work');
  await press(page, 'Delete');
  await page.getByText('Its 2 messages').waitFor();
  await holds('Work', ['Filed', 'Late']);
});

test('a change above does not undo a scroll that the browser has yet to report', async () => {
  const { login, page } = await inboxWith(...MANY);
  const list = page.locator('.wm-rows');
  const expunge = async (number: number, left: number) => {
    await imap(site, login, async (client) => {
      await client.mailboxOpen('INBOX');
      await client.messageDelete(String(number));
    });
    await page.locator('.wm-heading').getByText(String(left)).waitFor();
    await settled(page);
  };
  // At the end, the browser itself moves a list that gets shorter.
  await list.evaluate((rows) => (rows.scrollTop = rows.scrollHeight));
  const place = await row(page, MANY[215]).boundingBox();
  await expunge(200, 219);
  expect(await row(page, MANY[215]).boundingBox()).toEqual(place);
  await list.evaluate((rows) => (rows.scrollTop = 20 * 76));
  await row(page, MANY[25]).waitFor();
  await settled(page);
  await page.evaluate(() => addEventListener('scroll', (event) => event.stopPropagation(), true));
  let scrolls = 0;
  await page.route('**/jmap/api', async (route) => {
    await list.evaluate((rows) => rows.scrollTop++);
    scrolls++;
    await route.fallback();
  });
  await expunge(1, 218);
  await page.unrouteAll({ behavior: 'wait' });
  expect(await list.evaluate((rows) => rows.scrollTop)).toBe(19 * 76 + scrolls);
});

test('a long list stays in place, and its selections leave out mail that it has not shown', async () => {
  const { page, store, type, holds } = await inboxWith(...MANY);
  await page.locator('.wm-rows').evaluate((list) => (list.scrollTop = 100 * 76));
  const place = await row(page, MANY[103]).boundingBox();
  await store('Shown');
  await page.locator('.wm-heading').getByText('221').waitFor();
  expect(await row(page, MANY[103]).boundingBox()).toEqual(place);
  await stopPush(page);
  await store('Unseen');
  await store(`Re: ${MANY[200]}`);
  let answer = () => {};
  const held = new Promise<void>((resolve) => (answer = resolve));
  await page.route('**/jmap/api', (route) => held.then(() => route.fallback()), { times: 1 });
  await page.getByLabel('Select all').click();
  await check(page, 'Shown');
  await type('#', '#');
  answer();
  await holds('Trash', MANY);
  await press(page, 'Undo');
  await holds('Trash', []);
  await page.getByText('Undone').waitFor();
  await page.reload();
  await check(page, MANY[2]);
  await store('Above');
  await type('Shift+End');
  await page.getByText('217 selected').waitFor();
  await press(page, 'Delete');
  await holds('Trash', MANY.toSpliced(200, 1).slice(2));
});
