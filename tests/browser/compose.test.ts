// Writing and sending in the webmail. The effects are checked over IMAP, and at a relay host.

import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { afterAll, describe, expect, test } from 'vitest';
import { axe, changeView, overflow, screenshot, useSite, waitFor } from './harness';
import type { Login, Page, Site } from './harness';
import { append, message, newUser, openMail, openMessage, row } from './webmail';

const PNG = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64',
);

/** The messages that the relay host has accepted. It refuses `gone@` and defers `busy@`. */
const relayed: string[] = [];
const relay = createServer((socket) => {
  let data: string[] | undefined;
  const reply = (text: string) => socket.write(`${text}\r\n`);
  socket.on('error', () => undefined);
  reply('220 relay.example.net');
  const lines = createInterface({ input: socket, crlfDelay: Infinity });
  lines.on('error', () => undefined);
  lines.on('line', (line) => {
    if (data && line !== '.') return void data.push(line);
    if (data) relayed.push(data.join('\n'));
    data = line === 'DATA' ? [] : undefined;
    if (line.includes('<gone@')) reply('550 5.1.1 User unknown');
    else if (line.includes('<busy@')) reply('452 4.2.2 Mailbox full');
    else reply(data ? '354 Go on' : line === 'QUIT' ? '221 Bye' : '250 2.0.0 Ok');
  });
}).listen(0, '127.0.0.1');
await once(relay, 'listening');
afterAll(() => void relay.close());
const settings = {
  relay: { host: `127.0.0.1:${(relay.address() as AddressInfo).port}`, tls: 'none' },
  smtp: { max_message_size: '1MiB' },
};

const composer = (page: Page) => page.locator('.composer');
const editor = (page: Page) => page.locator('.composer .editor');
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const choose = (page: Page, name: string | RegExp) => page.getByRole('menuitem', { name }).click();
const saved = (page: Page) => page.getByText('Draft saved').waitFor();
const sent = (page: Page) => composer(page).waitFor({ state: 'detached', timeout: 50_000 });
const folder = (page: Page, name: string) => page.getByRole('link', { name }).first().click();
const isSubmission = (body: string | null) => Boolean(body?.includes('"idempotencyKey"'));
const unfolded = (source: string) => source.replace(/=\r?\n/g, '').replaceAll('=3D', '=');
const subjects = async (site: Site, login: Login, name?: string) =>
  (await site.messages(login, name)).map(({ subject }) => subject);

/** Signs in a new user whose messages leave at once, unless `undoSeconds` says otherwise. */
async function start(site: Site, undoSeconds = 0) {
  const [ann, bob] = [await newUser(site), await newUser(site)];
  const page = await openMail(site, ann);
  page.on('dialog', (dialog) => void dialog.accept());
  await page.evaluate(async (undoSeconds) => {
    const headers = { 'X-Requested-With': 'estafette', 'Content-Type': 'application/json' };
    const session = await (await fetch('/.well-known/jmap', { headers })).json();
    const [accountId] = Object.keys(session.accounts);
    const call = ['MailSettings/set', { accountId, update: { singleton: { undoSeconds } } }, '0'];
    const body = JSON.stringify({ using: Object.keys(session.capabilities), methodCalls: [call] });
    await fetch('/jmap/api', { method: 'POST', headers, body });
  }, undoSeconds);
  await page.reload();
  return { ann, bob, page };
}

/** Writes a message with the keyboard. */
async function write(page: Page, to: string, subject: string, text = 'Hello') {
  await page.getByRole('button', { name: 'New message' }).first().click();
  await page.locator('[name=to]:focus').waitFor();
  await page.keyboard.insertText(to);
  await page.locator('[name=subject]').fill(subject);
  await page.keyboard.press('Enter');
  await page.keyboard.type(text);
}

const attach = (page: Page, name: string, buffer: Buffer) =>
  page.locator('.composer-attach input').setInputFiles({ name, mimeType: 'text/plain', buffer });

describe('one node', () => {
  const site = useSite({ settings });

  test('a message with formatting, an image and a file arrives, and shows its delivery', async () => {
    const { ann, bob, page } = await start(site);
    const to = `Zoé Martin <zoe@example.net>, gone@example.net, busy@example.net`;
    await write(page, to, 'Plans for Zoé', 'Here are ');
    await page.keyboard.press('Control+b');
    await page.keyboard.type('the plans');
    await page.keyboard.press('Control+b');
    await page.keyboard.press('Enter');
    const image = { name: 'dot.png', mimeType: 'image/png', buffer: PNG };
    await page.locator('.composer [accept]').setInputFiles(image);
    await attach(page, 'notes.txt', Buffer.from('Some notes'));
    await press(page, 'Bcc');
    await page.keyboard.type(`${bob.address},`);
    await saved(page);
    expect(
      await editor(page)
        .locator('img')
        .evaluate((img: HTMLImageElement) => img.naturalWidth),
    ).toBe(1);
    for (const [name, view] of Object.entries({
      phone: { phone: true, dark: true },
      desktop: {},
    })) {
      await changeView(page, view);
      await screenshot(page, `compose-${name}`);
      await axe(page);
      expect(await overflow(page)).toBe(0);
    }
    await page.keyboard.press('Control+Enter');
    await sent(page);
    const source = unfolded((await site.received(bob, 'Plans for Zoé')).source);
    expect(source).toMatch(/<b>the plans<\/b>.*<img [^>]*src="cid:(\w+@image)".*Content-ID: <\1>/s);
    expect(source).toContain(Buffer.from('Some notes').toString('base64'));
    expect(await waitFor('the relay', () => relayed.at(-1))).not.toContain(bob.address);
    expect(await subjects(site, ann, 'Drafts')).toEqual([]);
    await folder(page, 'Sent');
    await openMessage(page, 'Plans for Zoé');
    const state = (text: string) => page.locator('.delivery li').filter({ hasText: text });
    await state('zoe@').getByText('Delivered to their server').waitFor();
    await state('gone@').getByText('This address does not exist').waitFor();
    await state('busy@').getByText('Next attempt').waitFor();
    await state(bob.address).getByText('Delivered', { exact: true }).waitFor();
    await screenshot(page, 'compose-delivery');
  });

  test('a reply leaves from the address that was written to, and keeps the styles of its quote', async () => {
    const { ann, bob, page } = await start(site);
    const other = `sales-${ann.address}`;
    await site.cli('alias', 'create', other, ann.address);
    await page.goto('/webmail/settings');
    await press(page, 'Add an identity');
    await page.locator('[name=email]').fill(bob.address);
    await page.locator('[name=name]').fill('Sales');
    await page.getByRole('textbox', { name: 'Signature' }).click();
    await page.keyboard.type('The sales team');
    await press(page, 'Save');
    await page.getByText('You may not send as this address.').waitFor();
    await axe(page);
    await page.locator('[name=email]').fill(other);
    await press(page, 'Save');
    await page.locator('.setting-rows').getByText('The sales team').waitFor();
    const html = `<style>.big{font-size:20px}</style><p class="big" style="position:fixed">An offer</p>
      <font color="red">Red</font><img src="https://tracker.example/a.gif" alt="Logo"><img src="cid:dot">
      <div style="background:url(https://tracker.example/b.gif)">End</div><script>window.ran=1</script>`;
    const attachments = [{ filename: 'dot.png', content: PNG, cid: 'dot' }];
    const mail = {
      from: bob.address,
      to: other,
      cc: 'cy@example.net',
      subject: 'Offer',
      html,
      attachments,
    };
    await append(site, ann, [message({ ...mail, messageId: '<offer@example.net>' })]);
    const outside: string[] = [];
    page.on(
      'request',
      (request) => request.url().includes('tracker') && outside.push(request.url()),
    );
    await page.goto('/webmail');
    await openMessage(page, 'Offer');
    await page.getByRole('button', { name: 'Reply to all' }).last().click();
    await editor(page).getByText('An offer').waitFor();
    await page.keyboard.type('Thanks again');
    await page.keyboard.press('Control+z');
    const style = await editor(page)
      .getByText('An offer')
      .evaluate((element) => {
        const { fontSize, position } = getComputedStyle(element.closest('p') ?? element);
        return [fontSize, position];
      });
    expect(style).toEqual(['20px', 'static']);
    await changeView(page, { dark: true });
    await screenshot(page, 'compose-reply');
    await press(page, 'Send');
    const source = unfolded((await site.received(bob, 'Re: Offer')).source);
    for (const text of [
      other,
      'Cc: cy@example.net',
      'In-Reply-To: <offer@example.net>',
      '> An offer',
    ])
      expect(source).toContain(text);
    for (const text of ['The sales team', 'color: red', 'Content-ID: <dot>'])
      expect(source).toContain(text);
    expect(source).not.toMatch(/again|script|X-Draft|data-s/);
    expect(outside).toEqual([]);
    await waitFor('the mark', async () =>
      (await site.messages(ann))[0].flags.includes('\\Answered'),
    );
  });

  test('a forward keeps the attachments, also in plain text or as an attached message', async () => {
    const { ann, bob, page } = await start(site);
    const attachments = [{ filename: 'report.bin', content: Buffer.from('The report') }];
    await append(site, ann, [message({ subject: 'Report', text: 'See this', attachments })]);
    for (const isAttached of [false, true]) {
      const opened = await openMessage(page, 'Report');
      if (isAttached) {
        await opened.locator('[aria-haspopup=menu]').last().click();
        await choose(page, 'Forward as an attachment');
      } else {
        await page.getByRole('button', { name: 'Forward', exact: true }).last().click();
        await press(page, 'More options');
        await choose(page, 'Switch to plain text');
        await press(page, 'Switch to plain text');
      }
      await page.locator('[name=to]').fill(bob.address);
      await press(page, 'Send');
      await sent(page);
      await page.reload();
    }
    const [inline, attached] = (await site.messages(bob)).map(({ source }) => source);
    expect(inline).toMatch(/Forwarded message.*See this.*report\.bin.*VGhlIHJlcG9ydA/s);
    expect(inline).not.toContain('text/html');
    expect(attached).toMatch(/message\/rfc822.*VGhlIHJlcG9ydA/s);
  });

  test('warnings and errors name their cause, and keep the draft', async () => {
    const { ann, bob, page } = await start(site);
    const nobody = `nobody@${site.domain}`;
    await write(page, 'not an address', '', 'The file is attached');
    await press(page, 'Send');
    await page.getByText('“not an address” is not an address').waitFor();
    await page.keyboard.press('Backspace');
    await page.keyboard.type(`${nobody},${bob.address},`);
    await press(page, 'Send');
    await page.getByText('Send without a subject?').waitFor();
    await press(page, 'Go back');
    await page.locator('[name=subject]:focus').fill('Errors');
    await attach(page, 'large.txt', Buffer.alloc(1 << 20));
    await page.getByText('large.txt was not attached').waitFor();
    await press(page, 'Send');
    await page.getByText('Send without an attachment?').waitFor();
    await press(page, 'Send anyway');
    await page.getByText(`The server refused ${nobody}`).waitFor();
    await screenshot(page, 'compose-error');
    expect([await subjects(site, ann, 'Drafts'), await subjects(site, bob)]).toEqual([
      ['Errors'],
      [],
    ]);
    await press(page, `Remove ${nobody}`);
    await press(page, 'Send');
    await press(page, 'Send anyway');
    await sent(page);
    expect([await subjects(site, ann, 'Drafts'), await subjects(site, bob)]).toEqual([
      [],
      ['Errors'],
    ]);
  });

  test('a draft survives a reload, a lost response and an expired session, as one draft', async () => {
    const { ann, bob, page } = await start(site);
    await write(page, bob.address, 'Survivor', 'One');
    await attach(page, 'notes.txt', Buffer.from('Some notes'));
    await saved(page);
    await page.route('**/jmap/api', async (route) => {
      if (!route.request().postData()?.includes('"Email/set"')) return route.continue();
      await route.fetch();
      await route.abort();
    });
    await page.keyboard.type(' two');
    await page.getByText('Not saved on the server yet').waitFor();
    expect((await subjects(site, ann, 'Drafts')).length).toBeGreaterThan(1);
    await page.keyboard.type(' three');
    await page.unrouteAll({ behavior: 'wait' });
    await page.reload();
    await editor(page).getByText('One two three').waitFor();
    await saved(page);
    await site.api('DELETE', `/sessions?account=${ann.username}`);
    await page.locator('[name=subject]').fill('Survivor again');
    await page.locator('[name=password]').fill(ann.password);
    await press(page, 'Sign in');
    await saved(page);
    await press(page, 'Save and close');
    await sent(page);
    const drafts = await site.messages(ann, 'Drafts');
    expect(drafts.map(({ subject }) => subject)).toEqual(['Survivor again']);
    expect(unfolded(drafts[0].source)).toMatch(/One two three.*notes\.txt/s);
    await folder(page, 'Drafts');
    await row(page, 'Survivor again').click();
    if (
      !(await editor(page)
        .waitFor({ timeout: 3000 })
        .then(
          () => true,
          () => false,
        ))
    )
      await page.getByRole('button', { name: /^Edit/ }).first().click();
    await press(page, 'Discard the draft');
    await press(page, 'Discard');
    await sent(page);
    expect(await subjects(site, ann, 'Drafts')).toEqual([]);
  });

  test('a send whose responses are lost is repeated across a reload, and arrives once', async () => {
    const { ann, bob, page } = await start(site);
    let lost = 0;
    await page.route('**/jmap/api', async (route) => {
      if (!isSubmission(route.request().postData())) return route.continue();
      await route.fetch();
      await route.abort().catch(() => undefined);
      lost++;
    });
    await write(page, bob.address, 'Only once');
    await page.keyboard.press('Control+Enter');
    await page.keyboard.press('Control+Enter');
    await waitFor('two attempts', () => lost >= 2);
    await page.reload();
    await waitFor(
      'an attempt after the reload',
      (
        (before) => () =>
          lost > before
      )(lost),
    );
    await page.unrouteAll({ behavior: 'wait' });
    await page.getByText('The message was sent.').waitFor();
    const all = [subjects(site, bob), subjects(site, ann, 'Sent'), subjects(site, ann, 'Drafts')];
    expect(await Promise.all(all)).toEqual([['Only once'], ['Only once'], []]);
  });

  test('a sending is undone, scheduled, cancelled, and leaves although the page is closed', async () => {
    const { ann, bob, page } = await start(site, 5);
    await write(page, bob.address, 'Too hasty');
    await press(page, 'Send');
    await press(page, 'Undo sending');
    await page.locator('[name=subject]').fill('For tomorrow');
    await press(page, 'Send later');
    await choose(page, /Tomorrow morning/);
    await sent(page);
    await folder(page, 'Sent');
    await openMessage(page, 'For tomorrow');
    await page.getByText(/This message will be sent on .*8:00/).waitFor();
    await press(page, 'Cancel and edit');
    await page.locator('[name=subject]').fill('Well considered');
    await press(page, 'Send');
    await sent(page);
    await screenshot(page, 'compose-undo', { wait: false });
    await page.close();
    await site.received(bob, 'Well considered');
    const all = [subjects(site, bob), subjects(site, ann, 'Sent'), subjects(site, ann, 'Drafts')];
    expect(await Promise.all(all)).toEqual([['Well considered'], ['Well considered'], []]);
  });

  test('settings apply in another browser, and signing out saves drafts and empties the Trash', async () => {
    const { ann, bob, page } = await start(site);
    await append(site, ann, [message({ subject: 'Rubbish' })], 'Trash');
    await page.goto('/webmail/settings');
    await page.getByLabel('Reading pane').selectOption('below');
    await page.getByLabel('Empty the Trash when I sign out').check();
    await press(page, 'Add a label');
    await page.locator('[name=name]').fill('Été');
    await page.getByLabel('Teal').check();
    await press(page, 'Save');
    await page.locator('.modal').waitFor({ state: 'detached' });
    await screenshot(page, 'mail-settings');
    await axe(page);
    const other = await openMail(site, ann, '/webmail/settings', {
      language: 'fr',
      phone: true,
      dark: true,
    });
    await other.getByText('Été', { exact: true }).waitFor();
    expect(await other.getByLabel('Volet de lecture').inputValue()).toBe('below');
    await screenshot(other, 'mail-settings-phone');
    await page.goto('/webmail');
    await write(page, bob.address, 'Unfinished');
    await page.locator('.button.user').click();
    await choose(page, 'Sign out');
    await page.waitForURL('**/sign-in');
    expect([await subjects(site, ann, 'Drafts'), await subjects(site, ann, 'Trash')]).toEqual([
      ['Unfinished'],
      [],
    ]);
    expect(await page.evaluate(() => JSON.stringify(localStorage))).not.toContain('Unfinished');
  });
});

describe('three nodes', () => {
  const site = useSite({ nodes: 3 });

  test('a draft and an unconfirmed send survive the death of their node', async () => {
    const { ann, bob, page } = await start(site);
    const [first, second] = site.nodes;
    await write(page, bob.address, 'Draft of a dead node', 'Before');
    await saved(page);
    await press(page, 'Minimize');
    // As a load balancer would, this passes the requests to a node that runs.
    await page.route('**/jmap/api', async (route) => {
      const isLast = first.runs && isSubmission(route.request().postData());
      const url = `${(first.runs ? first : second).url}/jmap/api`;
      const response = await route.fetch({ url, timeout: 0 }).catch(() => undefined);
      if (isLast) await first.kill();
      await (response && !isLast ? route.fulfill({ response }) : route.abort());
    });
    await write(page, bob.address, 'Only once');
    await press(page, 'Send');
    await sent(page);
    expect(first.runs).toBe(false);
    await press(page, 'Draft of a dead node');
    await editor(page).press('End');
    await page.keyboard.type(' and after');
    await press(page, 'Save and close');
    await sent(page);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    expect([await subjects(site, bob), await subjects(site, ann, 'Sent')]).toEqual([
      ['Only once'],
      ['Only once'],
    ]);
    const drafts = await site.messages(ann, 'Drafts');
    expect(drafts.map(({ source }) => source.includes('Before and after'))).toEqual([true]);
  });
});
