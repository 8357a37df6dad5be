// Writing and sending in the webmail. The effects are checked over IMAP, and at a relay host.

import { connect, createServer, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { afterAll, describe, expect, test } from 'vitest';
import { violations } from './checks';
import { axe, changeView, overflow, screenshot, useSite, waitFor } from './harness';
import { useRelay } from './relay';
import type { Login, Page, Site } from './harness';
import { append, callJmap, changeSettings, imap, message, newUser } from './webmail';
import { openFolder, openMail, openMessage, row } from './webmail';

const PNG = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64',
);

const { relay, relayed } = await useRelay();
const settings = {
  relay,
  smtp: { max_message_size: '1MiB' },
};

const composer = (page: Page) => page.locator('.composer');
const editor = (page: Page) => page.locator('.composer .editor');
const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const choose = (page: Page, name: string | RegExp) => page.getByRole('menuitem', { name }).click();
const saved = (page: Page) => page.getByText('Draft saved').waitFor();
const sent = (page: Page) => composer(page).waitFor({ state: 'detached', timeout: 50_000 });
const isSubmission = (body: string | null) => Boolean(body?.includes('"idempotencyKey"'));
const unfolded = (source: string) => source.replace(/=\r?\n/g, '').replaceAll('=3D', '=');
const subjects = async (site: Site, login: Login, name?: string) =>
  (await site.messages(login, name)).map(({ subject }) => subject);

/** Signs in a new user whose messages leave at once, unless `undoSeconds` says otherwise. */
async function start(site: Site, undoSeconds = 0) {
  const [ann, bob] = [await newUser(site), await newUser(site)];
  const page = await openMail(site, ann);
  page.on('dialog', (dialog) => void dialog.accept());
  await changeSettings(page, { undoSeconds });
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

/** Checks a screen on a phone and on a desktop, one of them dark. */
async function inspect(page: Page, name: string) {
  const views = { 'phone-dark': { phone: true, dark: true }, 'desktop-light': {} };
  for (const [look, view] of Object.entries(views)) {
    await changeView(page, view);
    await screenshot(page, `${name}-${look}`);
    expect.soft([await violations(page), await overflow(page)], look).toEqual([[], 0]);
  }
}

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
    const shown = editor(page).locator('img');
    await expect.poll(() => shown.evaluate((img: HTMLImageElement) => img.naturalWidth)).toBe(1);
    await inspect(page, 'compose');
    await page.keyboard.press('Control+Enter');
    await sent(page);
    const source = unfolded((await site.received(bob, 'Plans for Zoé')).source);
    expect(source).toMatch(/<b>the plans<\/b>.*<img [^>]*src="cid:(\w+@image)".*Content-ID: <\1>/s);
    expect(source).toContain('U29tZSBub3Rlcw');
    expect(source).not.toMatch(/^Bcc/im);
    expect(await waitFor('the relay', () => relayed.at(-1))).not.toContain(bob.address);
    expect((await site.messages(ann, 'Sent'))[0].source).toContain(`Bcc: <${bob.address}>`);
    expect(await subjects(site, ann, 'Drafts')).toEqual([]);
    await openFolder(page, 'Sent');
    await openMessage(page, 'Plans for Zoé');
    const state = (text: string) => page.locator('.delivery li').filter({ hasText: text });
    await state('zoe@').getByText('Delivered to their server').waitFor();
    await state('gone@').getByText('This address does not exist').waitFor();
    await state('busy@').getByText('Next attempt').waitFor();
    await state(bob.address).getByText('Delivered', { exact: true }).waitFor();
    await screenshot(page, 'compose-delivery');
  });

  test('an image that a reply quotes does not hide a forgotten attachment', async () => {
    const { ann, page } = await start(site);
    const attachments = [{ filename: 'logo.png', content: PNG, cid: 'logo@example.net' }];
    const html = '<p>Regards <img src="cid:logo@example.net"></p>';
    await append(site, ann, [message({ subject: 'Offer', html, attachments })]);
    await openMessage(page, 'Offer');
    await press(page, 'Reply');
    await editor(page).locator('img').waitFor({ state: 'attached' });
    await page.keyboard.type('The offer is attached.');
    await press(page, 'Send');
    await page.getByText('Send without an attachment?').waitFor();
  });

  test('a reply leaves from the address that was written to, and keeps the styles of its quote', async () => {
    const { ann, bob, page } = await start(site);
    const other = `sales-${ann.address}`;
    await site.cli('alias', 'create', other, ann.address);
    await page.goto('/webmail/settings');
    await press(page, 'Add an identity');
    await page.locator('[name=email]').fill(bob.address);
    await press(page, 'Save');
    await page.getByText('You may not send as this address.').waitFor();
    await page.locator('[name=email]').fill(ann.address.replace('@', '+lists@'));
    await press(page, 'Save');
    await press(page, `Edit ${other}`);
    await page.locator('[name=name]').fill('Sales');
    await page.getByRole('textbox', { name: 'Signature' }).click();
    await page.keyboard.type('The sales team');
    await axe(page);
    await screenshot(page, 'mail-settings-identity');
    await press(page, 'Save');
    await page.locator('.setting-rows').getByText('The sales team').waitFor();
    const html = `<style>.big{font-size:20px}</style><p class="big" style="position:fixed;margin-top:-90px">An offer</p>
      <link rel="stylesheet" href="https://tracker.example/a.css"><iframe src="https://tracker.example/"></iframe>
      <form action="https://tracker.example/"><input name="a"><button>Go</button></form>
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
    expect(await editor(page).locator('form, input, iframe, link, style, script').count()).toBe(0);
    expect(await page.evaluate(() => 'ran' in window)).toBe(false);
    await changeView(page, { dark: true });
    await screenshot(page, 'compose-reply');
    await changeView(page, { phone: true });
    await screenshot(page, 'compose-reply-phone');
    await press(page, 'Send');
    const source = unfolded((await site.received(bob, 'Re: Offer')).source);
    for (const text of [
      `From: "Sales" <${other}>`,
      'Cc: <cy@example.net>',
      'In-Reply-To: <offer@example.net>',
      '> An offer',
    ])
      expect(source).toContain(text);
    for (const text of ['The sales team', 'color: red', 'Content-ID: <dot>'])
      expect(source).toContain(text);
    expect(source).not.toMatch(/again|script|X-Draft|data-s|-90px/);
    expect(outside).toEqual([]);
    await waitFor('the mark', async () =>
      (await site.messages(ann))[0].flags.includes('\\Answered'),
    );
  });

  test('a forward keeps the attachments, in plain text or attached, and never the Bcc', async () => {
    const { ann, bob, page } = await start(site);
    const attachments = [{ filename: 'report.bin', content: Buffer.from('The report') }];
    const raw = await message({ subject: 'Report', text: 'See this', attachments });
    await append(site, ann, [`Bcc: first@example.net,\r\n secret@example.net\r\n${raw}`]);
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
    expect(inline + attached).not.toContain('secret@');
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
    await page.getByRole('link', { name: 'notes.txt' }).waitFor();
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
    await openFolder(page, 'Drafts');
    await row(page, 'Survivor again').click();
    await editor(page).getByText('One two three').waitFor();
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
    const before = lost;
    await waitFor('an attempt after the reload', () => lost > before);
    await page.unrouteAll({ behavior: 'wait' });
    await page.getByText('The message was sent.').waitFor();
    const all = [subjects(site, bob), subjects(site, ann, 'Sent'), subjects(site, ann, 'Drafts')];
    expect(await Promise.all(all)).toEqual([['Only once'], ['Only once'], []]);
  });

  test('a sending is undone, scheduled, cancelled, and leaves although the page is closed', async () => {
    const { ann, bob, page } = await start(site, 60);
    await write(page, bob.address, 'Too hasty');
    await press(page, 'Send');
    await page.locator('.undo-send').waitFor();
    await screenshot(page, 'compose-undo', { wait: false });
    await page.keyboard.press('Control+z');
    await page.locator('[name=subject]').fill('For tomorrow');
    await changeSettings(page, { undoSeconds: 5 });
    await press(page, 'Send later');
    await screenshot(page, 'compose-later', { wait: false });
    await choose(page, /Tomorrow morning/);
    await sent(page);
    await openFolder(page, 'Sent');
    await openMessage(page, 'For tomorrow');
    await page.getByText(/This message will be sent on .*8:00/).waitFor();
    await page.locator('.scheduled').getByText('For tomorrow').waitFor();
    await axe(page);
    await screenshot(page, 'compose-scheduled');
    await press(page, 'Cancel and edit');
    await page.locator('[name=subject]').fill('Deleted');
    await press(page, 'Send later');
    await choose(page, /Choose a time/);
    await page.getByLabel('Date and time').fill('2100-01-01T10:00');
    await press(page, 'Schedule');
    await page.getByText('Choose a time within the next').waitFor();
    const soon = new Date(Date.now() + 3 * 86_400_000).toISOString().slice(0, 10);
    await page.getByLabel('Date and time').fill(`${soon}T10:17`);
    await press(page, 'Schedule');
    await sent(page);
    await page.locator('.scheduled').getByText('10:17').waitFor();
    // A deletion does not stop the message, which must therefore stay in view.
    await imap(site, ann, async (client) => {
      await client.mailboxOpen('Sent');
      await client.messageDelete('1:*');
    });
    await press(page, `Cancel the sending of ${bob.address}`);
    await page.locator('.scheduled').waitFor({ state: 'detached' });
    await write(page, bob.address, 'Well considered');
    await press(page, 'Send');
    await sent(page);
    const { list } = await callJmap<{ list: { undoStatus: string }[] }>(
      page,
      'EmailSubmission/get',
      {},
    );
    expect(list.filter(({ undoStatus }) => undoStatus === 'canceled')).toHaveLength(3);
    await page.close();
    await site.received(bob, 'Well considered');
    const all = [subjects(site, bob), subjects(site, ann, 'Sent'), subjects(site, ann, 'Drafts')];
    expect(await Promise.all(all)).toEqual([['Well considered'], ['Well considered'], []]);
  });

  test('in French, a link, completion, a drop and a paste make a message without the mouse', async () => {
    const [ann, bob] = [await newUser(site), await newUser(site)];
    const url = encodeURIComponent('mailto:?subject=R%C3%A9union&body=Bonjour');
    const page = await openMail(site, ann, `/webmail?compose=${url}`, { language: 'fr' });
    await changeSettings(page, { undoSeconds: 0 });
    await page.locator('[name=to]:focus').waitFor();
    await page.keyboard.type(bob.address.replace(/@.*/, '@'));
    await page.getByRole('listbox').getByText(bob.address).first().waitFor();
    await axe(page);
    await screenshot(page, 'compose-completion');
    await page.keyboard.press('Enter');
    await editor(page).evaluate(
      (element, png) => {
        const holding = (file: File) => {
          const data = new DataTransfer();
          data.items.add(file);
          return data;
        };
        const options = { bubbles: true, cancelable: true };
        const dataTransfer = holding(new File(['Ordre du jour'], 'réunion.txt'));
        element.dispatchEvent(new DragEvent('drop', { ...options, dataTransfer }));
        const clipboardData = holding(
          new File([new Uint8Array(png)], 'a.png', { type: 'image/png' }),
        );
        element.dispatchEvent(new ClipboardEvent('paste', { ...options, clipboardData }));
      },
      [...PNG],
    );
    await page.keyboard.press('Control+Enter');
    const source = unfolded((await site.received(bob, 'Réunion')).source);
    expect(source).toMatch(/Bonjour.*Content-ID: <\w+@image>.*iVBORw0KGgo.*T3JkcmUgZHUgam91cg/s);
  });

  test('a full mailbox is named, and the draft stays until there is room', async () => {
    const { ann, bob, page } = await start(site);
    await append(site, ann, [message({ text: 'Ballast. '.repeat(1000) })]);
    await site.api('PATCH', `/accounts/${ann.username}`, { quota: 1000 });
    await write(page, bob.address, 'No room');
    await press(page, 'Send');
    await composer(page).getByText('Your mailbox is full.').waitFor();
    await page.reload();
    await editor(page).getByText('Hello').waitFor();
    await site.api('PATCH', `/accounts/${ann.username}`, { quota: 1_000_000 });
    await press(page, 'Send');
    await site.received(bob, 'No room');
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
    await inspect(page, 'mail-settings');
    const other = await openMail(site, ann, '/webmail/settings', {
      language: 'fr',
      phone: true,
      dark: true,
    });
    await other.getByText('Été', { exact: true }).waitFor();
    expect(await other.getByLabel('Volet de lecture').inputValue()).toBe('below');
    await other.getByRole('link', { name: 'Règles' }).click();
    await other.getByRole('button', { name: 'Nouvelle règle' }).waitFor();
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
  /** A load balancer, which passes each connection to the first node that runs. */
  const balancer = createServer((socket) => {
    pipeline(socket, connect(site.node.port('https'), '127.0.0.1'), socket, () => undefined);
  }).listen(0, '127.0.0.1');
  afterAll(() => void balancer.close());

  test('a draft and an unconfirmed, held message survive the death of their node', async () => {
    const { ann, bob, page } = await start(site, 10);
    const [first] = site.nodes;
    await page.goto(`https://localhost:${(balancer.address() as AddressInfo).port}/webmail`);
    await write(page, bob.address, 'Draft of a dead node', 'Before');
    await attach(page, 'notes.txt', Buffer.from('Some notes'));
    await page.getByRole('link', { name: 'notes.txt' }).waitFor();
    await saved(page);
    await press(page, 'Minimize');
    await page.route('**/jmap/api', async (route) => {
      if (!first.runs || !isSubmission(route.request().postData())) return route.continue();
      await route.fetch();
      await first.kill();
      await route.abort();
    });
    await write(page, bob.address, 'Only once');
    await press(page, 'Send');
    await sent(page);
    expect(first.runs).toBe(false);
    await page.reload();
    await editor(page).getByText('Before').click();
    await page.keyboard.press('End');
    await page.keyboard.type(' and after');
    await press(page, 'Save and close');
    await sent(page);
    await expect.poll(() => subjects(site, bob), { timeout: 60_000 }).toEqual(['Only once']);
    const { list } = await callJmap<{ list: object[] }>(page, 'EmailSubmission/get', {});
    expect([list.length, await subjects(site, ann, 'Sent')]).toEqual([1, ['Only once']]);
    const drafts = await site.messages(ann, 'Drafts');
    expect(drafts).toHaveLength(1);
    expect(drafts[0].source).toMatch(/Before and after.*U29tZSBub3Rlcw/s);
  });
});
