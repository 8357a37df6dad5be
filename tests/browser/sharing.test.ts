// Sharing in the pages: granting, and working in the folders and mailboxes of others.

import { expect, test } from 'vitest';
import { choose, closed, field, inspect, press } from './dav';
import { screenshot, settled, useSite, waitFor, type Login, type Page } from './harness';
import { append, changeSettings, listed, message, newUser } from './webmail';
import { openMail, openMessage, row } from './webmail';

const site = useSite();
const [READ, WRITE, SEND] = ['lr', 'lrswikxte', 'lrswipkxte'];
const FILE = { filename: 'plan.txt', content: 'The secret plan' };

type User = Required<Login>;
const acl = (owner: string) => `/accounts/${owner}/mailboxes/acl`;
const share = (owner: User, grantee: User, rights: string, more: object = {}) =>
  site.api('PUT', `${acl(owner.address)}/${grantee.address}`, { rights, ...more });
async function grants(owner: string) {
  const { items } = await site.api<{ items: Record<string, string>[] }>('GET', acl(owner));
  return items.map((one) => `${one.kind} ${one.mailbox} ${one.grantee} ${one.rights}`);
}
const subjects = async (login: Login, folder?: string) =>
  (await site.messages(login, folder)).map(({ subject }) => subject);

const section = (page: Page, { address }: User) =>
  page.locator('.wm-shared').filter({ hasText: address });
const sharedFolder = (page: Page, owner: User, name: string) =>
  section(page, owner).getByRole('link', { name });
const sender = (page: Page) => page.locator('.composer').getByLabel('From', { exact: true });
const chosenSender = (page: Page) => sender(page).locator('option:checked').textContent();
const inReader = (page: Page, name: string) =>
  page.locator('.wm-reader').getByRole('button', { name, exact: true });

async function folderAction(page: Page, folder: string, action: string) {
  await page.getByRole('button', { name: `Actions for ${folder}`, exact: true }).focus();
  await page.keyboard.press('Enter');
  await page.getByRole('menuitem', { name: action, exact: true }).click();
}

async function send(page: Page) {
  await press(page, 'Send');
  await page.locator('.composer').waitFor({ state: 'detached' });
}

/** Two new accounts whose first messages have the same IDs, and the page of the second. */
async function colleagues(rights: string, more: object = {}) {
  const [owner, member, client] = [await newUser(site), await newUser(site), await newUser(site)];
  const mail = { from: client.address, to: owner.address, attachments: [FILE] };
  await append(site, owner, [message({ ...mail, subject: 'Order', text: 'Ten crates, please.' })]);
  await append(site, member, [message({ subject: 'Personal', text: 'Dinner at eight.' })]);
  await share(owner, member, rights, more);
  const page = await openMail(site, member);
  await changeSettings(page, { undoSeconds: 0 });
  await page.reload();
  await sharedFolder(page, owner, 'Inbox').click();
  await row(page, 'Order').waitFor();
  return { owner, member, client, page };
}

test('a folder appears when it is shared, and vanishes when that is revoked', async () => {
  const [ann, bob] = [await newUser(site), await newUser(site)];
  await append(site, ann, [message({ subject: 'Roadmap' })], 'Projects');
  await append(site, ann, [message({ subject: 'Roadmap of my holidays' })]);
  await append(site, bob, [message({ subject: 'Personal' })]);
  const [owner, guest] = [await openMail(site, ann), await openMail(site, bob)];
  await folderAction(owner, 'Projects', 'Share');
  const address = field(owner, 'Address of the person');
  await address.fill('nobody@elsewhere.example');
  await press(owner, 'Share');
  await owner.getByText('Enter another account').waitFor();
  await address.fill(bob.address.slice(0, -2));
  await owner.getByRole('option', { name: bob.address }).click();
  await press(owner, 'Share');
  await field(owner, `Access for ${bob.address}`).waitFor();
  expect(await grants(ann.address)).toEqual([`folder Projects ${bob.address} lr`]);
  await inspect(owner, 'share-dialog');

  await expect.poll(() => sharedFolder(guest, ann, 'Projects').textContent()).toMatch(/1 Unread/);
  expect(await section(guest, ann).getByRole('link').count()).toBe(1);
  await sharedFolder(guest, ann, 'Projects').click();
  await guest.getByText('for reading only').waitFor();
  await guest.locator('.wm-search input').fill('roadmap');
  await guest.keyboard.press('Enter');
  await guest.getByRole('heading', { name: 'Search results' }).waitFor();
  await expect.poll(() => listed(guest)).toEqual(['Roadmap']);
  await openMessage(guest, 'Roadmap');
  expect(await inReader(guest, 'Move').count()).toBe(0);

  await field(owner, `Access for ${bob.address}`).selectOption({ label: 'Read and change' });
  await inReader(guest, 'Move').waitFor();
  await inReader(guest, 'Delete for good').waitFor();
  await press(owner, `Remove ${bob.address}`);
  await section(guest, ann).waitFor({ state: 'detached' });
  await expect.poll(() => listed(guest)).toEqual(['Personal']);
  expect(await guest.locator('.toast p').allTextContents()).toEqual([
    'That mailbox is not shared with you, or no longer is.',
  ]);
  expect(await guest.locator('.alert.tone-danger').count()).toBe(0);
});

test('a reader changes nothing, and forwards from their own account', async () => {
  const { owner, member, client, page } = await colleagues(READ, { mailbox: 'INBOX' });
  const opened = await openMessage(page, 'Order');
  await opened.getByText('Ten crates').waitFor();
  const link = (await opened.locator('.wm-attachment a').first().getAttribute('href')) ?? '';
  expect(await page.evaluate(async (url) => (await fetch(url)).text(), link)).toBe(FILE.content);
  for (const key of ['s', 'e', 'I', '#', '!', 'v']) await page.keyboard.press(key);
  await press(page, 'Actions for this message');
  await page.getByRole('menuitem', { name: 'Print' }).waitFor();
  const offered = await page.getByRole('menuitem').allTextContents();
  expect(offered.join()).not.toMatch(/Mark as|Flag|Move|Delete|Block|rule|Why|Redirect/);
  await choose(page, 'Forward as an attachment');
  await press(page, 'Discard the draft');
  await inReader(page, 'Forward').click();
  expect(await chosenSender(page)).toContain(member.address);
  await page.locator('[name=to]').fill(client.address);
  await send(page);
  const { source } = await site.received(client, 'Fwd: Order');
  expect(source).toContain(FILE.filename);
  expect(await subjects(member, 'Sent')).toEqual(['Fwd: Order']);
  for (const user of [owner, member])
    expect((await site.messages(user))[0].flags.filter((one) => one !== '\\Recent')).toEqual([]);
  expect(await page.locator('.toast.tone-danger').count()).toBe(0);
});

test('a member of a team answers as its address, and the mail is filed there', async () => {
  const { owner: team, member, client, page } = await colleagues(SEND);
  await openMessage(page, 'Order');
  await page.goto(page.url().replace(/folder=\w+&/, ''));
  await page.getByText('Ten crates').waitFor();
  await inspect(page, 'shared-mailbox');
  await inReader(page, 'Reply').click();
  expect(await chosenSender(page)).toContain(team.address);
  await page.locator('.composer .editor:focus').waitFor();
  await page.keyboard.type('They are on their way.');
  const upload = { name: 'label.txt', mimeType: 'text/plain', buffer: Buffer.from('Fragile') };
  await page.locator('.composer-attach input').setInputFiles(upload);
  await site.received(team, 'Re: Order', 'Drafts');
  await send(page);
  const { source } = await site.received(client, 'Re: Order');
  expect(source).toMatch(new RegExp(`^From:.*${team.address}`, 'm'));
  expect(source).toContain(upload.name);
  await site.received(team, 'Re: Order', 'Sent');
  await expect.poll(async () => (await site.messages(team))[0].flags).toContain('\\Answered');
  for (const folder of ['Drafts', 'Sent']) expect(await subjects(member, folder)).toEqual([]);
  expect((await site.messages(member))[0].flags).not.toContain('\\Seen');

  await append(site, team, [message({ subject: 'Complaint' })]);
  await openMessage(page, 'Complaint');
  await inReader(page, 'Archive').click();
  await sharedFolder(page, team, 'Archive').waitFor();
  await site.received(team, 'Complaint', 'Archive');
  await folderAction(page, team.address, 'New folder');
  await field(page, 'Name').fill('Suppliers');
  await press(page, 'Create');
  await sharedFolder(page, team, 'Suppliers').waitFor();
  expect(await page.getByRole('link', { name: 'Suppliers' }).count()).toBe(1);
});

test('a draft follows its sender to another account, with its files', async () => {
  const { owner: team, member, client, page } = await colleagues(SEND);
  await openMessage(page, 'Order');
  await inReader(page, 'Forward').click();
  await page.locator('[name=to]').fill(client.address);
  await site.received(team, 'Fwd: Order', 'Drafts');
  const own = sender(page).locator('option').filter({ hasText: member.address });
  await sender(page).selectOption(await own.getAttribute('value'));
  await site.received(member, 'Fwd: Order', 'Drafts');
  await expect.poll(() => subjects(team, 'Drafts')).toEqual([]);
  await send(page);
  const { source } = await site.received(client, 'Fwd: Order');
  expect(source).toMatch(new RegExp(`^From:.*${member.address}`, 'm'));
  expect(source).toContain(FILE.filename);
});

test('the sending of a team is undone, scheduled and cancelled', async () => {
  const { owner: team, client, page } = await colleagues(SEND);
  await changeSettings(page, { undoSeconds: 60 });
  await page.reload();
  await openMessage(page, 'Order');
  await inReader(page, 'Reply').click();
  await page.locator('.composer .editor:focus').waitFor();
  await page.keyboard.type('Too hasty.');
  await inspect(page, 'shared-reply');
  await send(page);
  await page.locator('.undo-send').getByRole('button', { name: 'Undo' }).click();
  expect(await chosenSender(page)).toContain(team.address);
  await press(page, 'Send later');
  await page.getByRole('menuitem', { name: /Tomorrow morning/ }).click();
  await page.locator('.composer').waitFor({ state: 'detached' });
  await sharedFolder(page, team, 'Sent').click();
  await press(page, 'Cancel the sending of Re: Order');
  await page.locator('.scheduled').waitFor({ state: 'detached' });
  await site.received(team, 'Re: Order', 'Drafts');
  expect([await subjects(team, 'Sent'), await subjects(client)]).toEqual([[], []]);
});

test('a text outlasts the revocation of its mailbox, and leaves from the own address', async () => {
  const { owner: team, member, client, page } = await colleagues(SEND);
  await openMessage(page, 'Order');
  await inReader(page, 'Reply').click();
  await page.locator('.composer .editor:focus').waitFor();
  await page.keyboard.type('First words.');
  await site.received(team, 'Re: Order', 'Drafts');
  await site.api('DELETE', `${acl(team.address)}/${member.address}`);
  await section(page, team).waitFor({ state: 'detached' });
  await page.locator('.composer .editor').click();
  await page.keyboard.type(' Last words.');
  await press(page, 'Send');
  await page.locator('.composer .alert').waitFor();
  await screenshot(page, 'shared-revoked');
  await page.locator('.composer').getByText('Choose another sender').waitFor();
  const own = sender(page).locator('option').filter({ hasText: member.address });
  await sender(page).selectOption(await own.getAttribute('value'));
  await site.received(member, 'Re: Order', 'Drafts');
  await send(page);
  const { source } = await site.received(client, 'Re: Order');
  expect(source).toMatch(new RegExp(`^From:.*${member.address}`, 'm'));
  for (const words of ['First', 'Last']) expect(source).toContain(words);
});

test('a folder that only takes mail gets it without marks, and a whole folder is changed', async () => {
  const { owner, member, page } = await colleagues('lri', { mailbox: 'INBOX' });
  const marked = { raw: message({ subject: 'Marked' }), flags: ['\\Seen', '\\Flagged'] };
  await append(site, member, [marked]);
  await page.getByRole('link', { name: 'Inbox' }).first().click();
  await row(page, 'Marked').dragTo(sharedFolder(page, owner, 'Inbox'));
  const { flags } = await site.received(owner, 'Marked');
  expect(flags.filter((one) => one !== '\\Recent')).toEqual([]);

  await sharedFolder(page, owner, 'Inbox').click();
  await share(owner, member, WRITE, { mailbox: 'INBOX' });
  const name = `Inbox (${owner.address})`;
  await page.getByRole('button', { name: `Actions for ${name}` }).waitFor({ state: 'attached' });
  await settled(page);
  await folderAction(page, name, 'Mark all as read');
  await page.getByText('2 messages marked as read.').waitFor();
  for (const one of await site.messages(owner)) expect(one.flags).toContain('\\Seen');
});

test('mail moves between accounts, and Undo brings it back', async () => {
  const { owner, member, page } = await colleagues(WRITE);
  await openMessage(page, 'Order');
  await inReader(page, 'Move').click();
  await press(page, `${member.address}/Inbox`);
  await page.getByText('Moved to Inbox.').waitFor();
  expect([await subjects(owner), await subjects(member)]).toEqual([[], ['Personal', 'Order']]);
  await press(page, 'Undo');
  await expect.poll(() => subjects(member)).toEqual(['Personal']);
  await expect.poll(() => listed(page)).toEqual(['Order']);
  await page.getByRole('link', { name: 'Inbox' }).first().click();
  await row(page, 'Personal').dragTo(sharedFolder(page, owner, 'Inbox'));
  await expect.poll(() => subjects(member)).toEqual([]);
  expect(await subjects(owner)).toEqual(['Order', 'Personal']);
});

test('the offline copy has nothing of a shared account', async () => {
  const { owner, member, page } = await colleagues(SEND);
  await page.goto('/webmail/settings');
  // The worker would store the pages, which have nothing to do with this test.
  await page.evaluate(() => {
    navigator.serviceWorker.register = () => new Promise(() => undefined);
  });
  await page.getByLabel('This is my own device').click();
  await page.getByRole('link', { name: 'Mail', exact: true }).click();
  await sharedFolder(page, owner, 'Inbox').click();
  await openMessage(page, 'Order');
  await append(site, member, [message({ subject: 'Later', text: 'Breakfast at nine.' })]);
  const stored = () =>
    page.evaluate(async () => {
      const texts = [JSON.stringify(localStorage)];
      for (const name of await caches.keys())
        for (const entry of await (await caches.open(name)).matchAll())
          texts.push(await entry.text());
      return texts.join();
    });
  await waitFor('the copy', async () => (await stored()).includes('Breakfast at nine'));
  for (const text of ['Ten crates', FILE.filename, owner.address])
    expect(await stored()).not.toContain(text);
});

test('the screen Sharing shows all kinds of grants as they are, and changes them', async () => {
  const [ann, bob] = [await newUser(site), await newUser(site)];
  await append(site, ann, [message({})]);
  await share(ann, bob, READ);
  await share(ann, bob, 'lrsa', { mailbox: 'INBOX' });
  await share(ann, bob, READ, { address_book: 'default' });
  const page = await site.signIn(ann, `/accounts/${ann.username}/sharing`);
  await page.getByText('change who has access').waitFor();
  await press(page, 'New share');
  await field(page, 'What').selectOption({ label: 'Calendar' });
  await field(page, `Everyone at ${site.domain}`).check();
  await field(page, 'Read and change').check();
  await inspect(page, 'share-add');
  await press(page, 'Share');
  await closed(page);
  await inspect(page, 'sharing');
  await page.getByLabel(`Access for ${bob.address} (Inbox)`).selectOption({ label: 'Read' });
  await page.getByText('Saved.').waitFor();
  await press(page, `Remove ${bob.address} (Whole mailbox)`);
  await expect
    .poll(() => grants(ann.address))
    .toEqual([
      `folder INBOX ${bob.address} lr`,
      `calendar default anyone ${WRITE}`,
      `address-book default ${bob.address} lr`,
    ]);
});

test('an administrator makes a team mailbox, which a member opens on a phone', async () => {
  const [team, member] = [`info-desk@${site.domain}`, await newUser(site)];
  await site.cli('account', 'create', team, '--no-password');
  const path = `/accounts/${team}/sharing`;
  const admin = await site.signIn('administrator', path);
  await press(admin, 'New share');
  await field(admin, 'Address of the person').fill(member.address.slice(0, -2));
  await admin.getByRole('option', { name: member.address }).click();
  await field(admin, 'Read, change and send as this address').check();
  await press(admin, 'Share');
  await closed(admin);
  expect(await grants(team)).toEqual([`mail * ${member.address} ${SEND}`]);
  await screenshot(admin, 'sharing-administrator');

  const page = await openMail(site, member, '/webmail', { language: 'fr', phone: true });
  await press(page, 'Dossiers');
  await page.locator('.wm-shared').getByRole('link').first().waitFor();
  await screenshot(page, 'shared-folders-phone');
  await page.locator('.wm-shared').getByRole('link').first().click();
  await page.getByText(`Partagé par ${team}`).waitFor();
  await settled(page);
  await press(page, 'Nouveau message');
  expect(await page.locator('.composer option:checked').first().textContent()).toContain(team);
});
