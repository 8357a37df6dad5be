// What the tests of the webmail share: users, stored mail, and finding it on the screen.

import { ImapFlow } from 'imapflow';
import nodemailer, { type SendMailOptions } from 'nodemailer';
import { watch } from './checks';
import { addLatency, ADVERSE, arrivals, ELSEWHERE, isOwn } from './conditions';
import type { Login, Page, Site, View } from './harness';

let users = 0;

/** Creates an account with an empty mailbox. `more` goes into the request. */
export const newUser = (site: Site, more: object = {}) =>
  site.createAccount(`person${++users}@${site.domain}`, more);

interface MailView extends View {
  /** The test counts or empties the inbox, so under adverse conditions mail arrives elsewhere. */
  ownInbox?: boolean;
}

/** Signs in, and waits for the screen. */
export async function openMail(site: Site, login: Login, path = '/webmail', view: MailView = {}) {
  const page = await site.signIn(login, path, view);
  await page.locator('main [aria-busy=true]').first().waitFor({ state: 'detached' });
  if (ADVERSE) await disturb(site, login, page, view.ownInbox ? ELSEWHERE : 'INBOX');
  return page;
}

async function disturb(site: Site, login: Login, page: Page, folder: string) {
  const tab = await page.context().newPage();
  watch(tab, site.problems);
  await tab.goto('/webmail');
  await tab.locator('.app h1').waitFor({ state: 'attached' });
  await page.bringToFront();
  await addLatency(page);
  await append(site, login, [], folder);
  // Some tests fill the mailbox or stop the node, which ends the arrivals.
  void imap(site, login, (client) => {
    client.on('error', () => undefined);
    return arrivals(page, client, folder);
  }).catch(() => undefined);
}

/** Runs `work` in an IMAP session. */
export async function imap<T>(site: Site, login: Login, work: (client: ImapFlow) => Promise<T>) {
  const client = new ImapFlow({
    host: '127.0.0.1',
    port: site.node.port('imaps'),
    secure: true,
    auth: { user: login.username, pass: login.password },
    tls: { rejectUnauthorized: false },
    logger: false,
  });
  try {
    await client.connect();
    return await work(client);
  } finally {
    client.close();
  }
}

const composer = nodemailer.createTransport({
  streamTransport: true,
  buffer: true,
  newline: 'windows',
});

/** Writes a message. */
export async function message(mail: SendMailOptions): Promise<Buffer> {
  const text = mail.html ? undefined : 'Hello.';
  const defaults = { from: 'Ann Sender <ann@example.net>', to: 'you@example.org', text };
  return (await composer.sendMail({ ...defaults, ...mail })).message as Buffer;
}

type Raw = string | Buffer | Promise<Buffer>;
export type Stored = Raw | { raw: Raw; flags?: string[]; date?: Date };

/** Stores messages over IMAP, in a folder that is created if it is missing. */
export function append(site: Site, login: Login, messages: Stored[], folder = 'INBOX') {
  return imap(site, login, async (client) => {
    if (folder !== 'INBOX') await client.mailboxCreate(folder);
    for (const one of messages) {
      const { raw, flags, date } = typeof one === 'object' && 'raw' in one ? one : { raw: one };
      await client.append(folder, await raw, flags, date);
    }
  });
}

/** Calls a JMAP method with the session of a page, and returns the arguments of the response. */
export function callJmap<T>(page: Page, name: string, args: object): Promise<T> {
  return page.evaluate(
    async (call) => {
      const { capabilities, primaryAccounts } = await (await fetch('/.well-known/jmap')).json();
      const methodCalls = [
        [call.name, { accountId: Object.values(primaryAccounts)[0], ...JSON.parse(call.args) }, ''],
      ];
      const response = await fetch('/jmap/api', {
        method: 'POST',
        headers: { 'X-Requested-With': 'estafette', 'Content-Type': 'application/json' },
        body: JSON.stringify({ using: Object.keys(capabilities), methodCalls }),
      });
      return (await response.json()).methodResponses[0][1];
    },
    { name, args: JSON.stringify(args) },
  );
}

export const changeSettings = (page: Page, singleton: object) =>
  callJmap(page, 'MailSettings/set', { update: { singleton } });

/** The row of the list that contains a text. */
export const row = (page: Page, text: string | RegExp) =>
  page.locator('.wm-row').filter({ hasText: text });

/** The subjects in the list, from top to bottom. */
export const listed = async (page: Page) =>
  (await page.locator('.wm-row .wm-subject').allTextContents()).filter(isOwn);

/** Opens a folder, and waits until the rows of the previous one are gone. */
export async function openFolder(page: Page, name: string) {
  await page.getByRole('link', { name }).first().click();
  await page.getByRole('heading', { name }).first().waitFor({ state: 'attached' });
}

/** Opens a message of the list, and returns the expanded message that is last in its conversation. */
export async function openMessage(page: Page, subject: string) {
  await row(page, subject).first().click();
  await page.locator('.wm-reader h2').filter({ hasText: subject }).waitFor();
  const opened = page.locator('.wm-reader .wm-message.open').last();
  await opened.locator('.wm-body').first().waitFor({ state: 'attached' });
  return opened;
}
