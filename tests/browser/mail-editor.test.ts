// What the composer makes of quoted and pasted content; templates, colours and signatures.
// Each test reads the message that the recipient gets.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { violations } from './checks';
import {
  changeView,
  overflow,
  screenshot,
  useSite,
  type Login,
  type Page,
  type View,
} from './harness';
import {
  append,
  changeSettings,
  imap,
  message,
  newUser,
  openFolder,
  openMail,
  openMessage,
  row,
  type Stored,
} from './webmail';

const site = useSite();

const PNG = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64',
);
const LOGO = { name: 'logo.png', mimeType: 'image/png', buffer: PNG };

const editor = (page: Page) => page.locator('.composer .editor');
const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
const choose = (page: Page, name: string) => page.getByRole('menuitem', { name }).click();
const raw = (subject: string, rest: string) =>
  `From: ann@example.net\nSubject: ${subject}\nMIME-Version: 1.0\n${rest}`.replaceAll('\n', '\r\n');
const multipart = (type: string, parts: string[]) =>
  `Content-Type: multipart/${type}; boundary=${type}\n\n${parts.map((part) => `--${type}\n${part}\n`).join('')}--${type}--\n`;
const binary = (type: string, bytes: Buffer) =>
  `Content-Type: ${type}\nContent-Transfer-Encoding: base64\n\n${bytes.toString('base64')}`;

async function start(messages: Stored[] = [], settings = {}, view: View = {}) {
  const [ann, bob] = [await newUser(site), await newUser(site)];
  await append(site, ann, messages);
  const page = await openMail(site, ann, '/webmail', view);
  await changeSettings(page, { undoSeconds: 0, ...settings });
  await page.reload();
  return { ann, bob, page };
}

async function write(page: Page, subject: string, button = 'New message') {
  await page.getByRole('button', { name: button }).first().click();
  await page.locator('[name=to]:focus').waitFor();
  await page.locator('[name=subject]').fill(subject);
  await page.keyboard.press('Enter');
}

/** Types a word too, since only then the editor's own markup is sent. */
async function forward(page: Page, subject: string) {
  await openMessage(page, subject);
  await press(page, 'Forward');
  await page.locator('[name=to]:focus').waitFor();
  await editor(page).focus();
  await page.keyboard.type('Look');
}

const paste = (page: Page, type: string, content: string) =>
  editor(page).evaluate(
    (element, [name, data]) => {
      const clipboardData = new DataTransfer();
      clipboardData.setData(name, data);
      element.dispatchEvent(
        new ClipboardEvent('paste', { clipboardData, bubbles: true, cancelable: true }),
      );
    },
    [type, content],
  );

// Debian packages: python3
const READ = `import email, email.policy, json, sys
m = email.message_from_file(sys.stdin, policy=email.policy.default)
body = lambda kind: m.get_body([kind]).get_content().replace('\\r', '') if m.get_body([kind]) else ''
files = [part.get_filename() for part in m.walk() if part.get_filename()]
print(json.dumps({'text': body('plain'), 'html': body('html'), 'files': files}))`;

async function send(page: Page, to: Required<Login>, subject: string) {
  await page.locator('[name=to]').fill(`${to.address},`);
  await editor(page).press('Control+Enter');
  await page.locator('.composer').waitFor({ state: 'detached' });
  const { source } = await site.received(to, subject);
  const parts = JSON.parse(String(execFileSync('python3', ['-c', READ], { input: source })));
  return { source, ...(parts as { text: string; html: string; files: string[] }) };
}

/** Shows HTML as a mail program without a sanitizer would. */
async function render(html: string) {
  const page = await site.browser.newPage({ offline: true });
  await page.setContent(html);
  return page;
}

/** The colour of a text, and the nearest background behind it. */
const colours = (page: Page, text: string) =>
  page.getByText(text).evaluate((element) => {
    for (let one: Element | null = element; one; one = one.parentElement) {
      const { backgroundImage, backgroundColor } = getComputedStyle(one);
      const background = backgroundImage === 'none' ? backgroundColor : backgroundImage;
      if (background !== 'rgba(0, 0, 0, 0)') return [getComputedStyle(element).color, background];
    }
    return [getComputedStyle(element).color];
  });

async function inspect(page: Page, name: string) {
  for (const [look, view] of Object.entries({
    'phone-dark': { phone: true, dark: true },
    'desktop-light': {},
  })) {
    await changeView(page, view);
    await screenshot(page, `editor-${name}-${look}`);
    expect.soft([await violations(page), await overflow(page)], look).toEqual([[], 0]);
  }
}

test('a forward keeps colours, buttons and layout, also after an undo, and loads nothing', async () => {
  const html = `<!DOCTYPE html><style>:root { --accent: #fde68a } p.due { color: var(--accent) } p { color: #fff }
    @media (min-width: 480px) { td { width: 200px !important } } @media print { p { display: none } }</style>
    <body style="background:#101828"><div style="opacity:0">Preheader</div><p>Your order</p><p class="due">Due today</p>
    <a href="https://shop.example/t" style="color:#fff;padding:6px;background:linear-gradient(#4338ca,#7e22ce)">Track it</a>
    <a href="https://shop.example/c"><button>Confirm</button></a><font color="#99ffff"><div>Wrapped</div></font>
    <table><tr><td height="2" style="width:9px"></td></tr>
    <tr><td style="color:#fff;background:url(https://tracker.example/b.png)">Banner</td></tr></table>
    <img src="https://tracker.example/a.png" alt="Shop"><img src="${site.url}/jmap/image?url=a">`;
  const { bob, page } = await start([message({ subject: 'Order', html })]);
  const requests: string[] = [];
  page.on('request', (request) => requests.push(request.url()));
  await forward(page, 'Order');
  await page.keyboard.press('Control+z');
  await page.keyboard.type('See');
  await inspect(page, 'forward');
  const sent = await send(page, bob, 'Order');
  const [before, after] = [await render(html), await render(sent.html)];
  for (const text of ['Your order', 'Due today', 'Track it', 'Confirm', 'Wrapped', 'Banner']) {
    expect(await colours(after, text), text).toEqual(await colours(before, text));
  }
  const { width, height } = (await before.locator('table').boundingBox()) ?? {};
  expect(await after.locator('table').boundingBox()).toMatchObject({ width, height });
  expect(await colours(after, 'See')).toEqual(['rgb(0, 0, 0)']);
  expect(sent.text).toContain('Confirm <https://shop.example/c>');
  expect(sent.text).not.toContain('Preheader');
  expect(sent.html).toContain('src="https://tracker.example/a.png"');
  expect(sent.html).not.toMatch(/jmap|data-|--held/);
  expect(requests.filter((url) => /tracker|jmap\/image/.test(url))).toEqual([]);
});

test('preserved lines and indentation survive forwarding and pasting, in both parts', async () => {
  const html =
    '<div style="white-space:pre-wrap"><b>Quantity:</b> 12\n<b>500</b> EUR paid\n\n</div>End';
  const { bob, page } = await start([message({ subject: 'Lines', html })]);
  await forward(page, 'Lines');
  await page.keyboard.press('Enter');
  await paste(
    page,
    'text/html',
    '<div style="white-space:pre"><div><b>if</b> a:</div><div><i>    </i><b>go</b>\n\t<b>on</b></div></div>',
  );
  await editor(page).getByText('if a:').waitFor();
  await paste(page, 'text/plain', '\r\n one\r\n\ttwo');
  await editor(page).getByText('two').waitFor();
  const sent = await send(page, bob, 'Lines');
  const shown = await (await render(sent.html)).locator('body').innerText();
  for (const text of [sent.text.replace(/^> ?/gm, ''), shown.replaceAll('\u00a0', ' ')]) {
    expect(text).toMatch(/if a:\n {4}go\n {8}on\n+ one\n {8}two\n/);
    expect(text).toContain('Quantity: 12\n500 EUR paid\n\n');
  }
});

test('flowed text is joined in a forward and in a draft', async () => {
  const flowed =
    'Content-Type: text/plain; format=flowed; delsp=yes\n\nA refri \ngerator: https://shop.example/a \n/b\n';
  const joined = 'A refrigerator: https://shop.example/a/b\n';
  const { ann, bob, page } = await start([raw('Flowed', flowed)]);
  await append(site, ann, [{ raw: raw('Begun', flowed), flags: ['\\Draft'] }], 'Drafts');
  await forward(page, 'Flowed');
  const sent = await send(page, bob, 'Flowed');
  expect(sent.text).toContain(joined);
  expect(sent.html).toContain('href="https://shop.example/a/b"');
  await openFolder(page, 'Drafts');
  await row(page, 'Begun').click();
  expect(await editor(page).inputValue()).toBe(joined);
});

test('a paste from Word has real lists, the same numbers in both parts, and names a lost image', async () => {
  const item = (level: number, mark: string, text: string) =>
    `<p class=MsoListParagraph style='text-indent:-18.0pt;mso-list:\nl0 level${level} lfo1'><![if !supportLists]><span
    style='font-family:Wingdings'><span style='mso-list:Ignore'>${mark}<span>&nbsp; </span></span></span><![endif]>${text}<o:p></o:p></p>`;
  const { bob, page } = await start();
  await write(page, 'Lists');
  await page.keyboard.type('Buy:');
  const items = [
    item(1, '§', 'Apples'),
    item(2, 'b.', 'Green'),
    item(2, 'c.', 'Red'),
    item(1, '§', 'Pears'),
  ];
  await paste(
    page,
    'text/html',
    `${items.join('\n')}<ol start=4><li>Four<li value=9>Nine<li>Ten</ol><p><img src="file:///C:/Temp/clip_image002.png"></p>`,
  );
  await page.getByText('An image could not be pasted').waitFor();
  await inspect(page, 'paste');
  const sent = await send(page, bob, 'Lists');
  expect(sent.text).toContain(
    'Buy:\n* Apples\n  b. Green\n  c. Red\n* Pears\n4. Four\n9. Nine\n10. Ten',
  );
  expect(sent.html).toMatch(
    /<ul><li>.*Apples.*<ol type="a" start="2">.*<ol start="4">.*value="9"/s,
  );
  expect(sent.html).not.toMatch(/§|file:/);
});

test('an image that is copied from the reader is sent with its own URL', async () => {
  const html = '<p>Before <img src="https://shop.example/a.png?b=1&c" alt="Shop"> after</p>';
  const { bob, page } = await start([message({ subject: 'Picture', html })]);
  await page.route('**/jmap/image?*', (route) =>
    route.fulfill({ contentType: 'image/png', body: PNG }),
  );
  const opened = await openMessage(page, 'Picture');
  const frame = opened.frameLocator('iframe');
  const blocked = await frame.locator('p').innerHTML();
  await opened.locator('.wm-notice button').first().click();
  const loaded = await frame.locator('p:has([src^=blob])').innerHTML();
  await write(page, 'Copied');
  await paste(page, 'text/html', blocked + loaded);
  await editor(page).getByText('Before').waitFor();
  const sent = await send(page, bob, 'Copied');
  expect(sent.html.match(/src="[^"]*"/g)).toEqual(
    Array(2).fill('src="https://shop.example/a.png?b=1&amp;c"'),
  );
});

test('a forward names its parts, keeps the method and the place of an image, and drops a signature', async () => {
  const content = multipart('mixed', [
    ...['\nAbove', binary('image/png; name=photo.png', PNG), '\nBelow'],
    'Content-Type: message/rfc822\n\nSubject: Minutes\n\nText',
    'Content-Type: text/calendar; method=REQUEST\n\nBEGIN:VCALENDAR\nMETHOD:REQUEST\nEND:VCALENDAR',
  ]);
  const signed = multipart('signed', [
    content,
    binary('application/pkcs7-signature; name=smime.p7s', PNG),
  ]);
  const report = multipart('report', [
    '\nNot delivered',
    'Content-Type: message/delivery-status\n\nReporting-MTA: dns; a.example\n\nFinal-Recipient: rfc822; gone@example.net\nAction: failed\nStatus: 5.1.1\n',
    'Content-Type: message/rfc822\n\nSubject: Offer\n\nText',
  ]);
  const { bob, page } = await start([raw('Parts', signed), raw('Bounce', report)]);
  await forward(page, 'Parts');
  const sent = await send(page, bob, 'Parts');
  expect(sent.files).toEqual(['photo.png', 'Minutes.eml', 'invite.ics']);
  expect(sent.source).toContain('text/calendar; method=REQUEST');
  expect(sent.html).toMatch(/Above.*src="cid:.*Below/s);
  await forward(page, 'Bounce');
  const bounce = await send(page, bob, 'Bounce');
  expect(bounce.files).toEqual(['Offer.eml']);
  expect(bounce.text).toMatch(/gone@example\.net.*Not delivered/s);
});

/** An attribute of a winmail.dat (MS-OXTNEF §2.1.3.2). */
function attribute(level: number, id: number, text: string) {
  const [head, data, sum] = [Buffer.alloc(9, level), Buffer.from(text), Buffer.alloc(2)];
  head.writeUInt32LE(id, 1);
  head.writeUInt32LE(data.length, 5);
  sum.writeUInt16LE(data.reduce((total, byte) => total + byte, 0));
  return Buffer.concat([head, data, sum]);
}

test('in plain text too, a forward has what the reader showed; encrypted mail is attached', async () => {
  const tnef = Buffer.concat([
    Buffer.from('789f3e220100', 'hex'),
    attribute(1, 0x2800c, 'The packed words\0'),
    attribute(2, 0x69002, '\0'.repeat(14)),
    attribute(2, 0x18010, 'plan.bin\0'),
    attribute(2, 0x6800f, 'The plan'),
  ]);
  const secret = [
    'Content-Type: application/pgp-encrypted\n\nVersion: 1',
    binary('application/octet-stream', PNG),
  ];
  const { bob, page } = await start(
    [
      raw(
        'Outlook',
        multipart('mixed', ['\n', binary('application/ms-tnef; name=winmail.dat', tnef)]),
      ),
      message({ subject: 'Twofold', text: 'Never shown', html: '<p>Shown</p>' }),
      raw('Secret', multipart('encrypted', secret)),
    ],
    { composeHtml: false },
  );
  const forwarded = async (subject: string) => (
    await forward(page, subject),
    send(page, bob, subject)
  );
  const sent = await forwarded('Outlook');
  expect(sent).toMatchObject({
    text: expect.stringContaining('The packed words'),
    files: ['plan.bin'],
  });
  expect(sent.source).toContain(btoa('The plan'));
  expect((await forwarded('Twofold')).text).toMatch(/\nShown\s*$/);
  expect((await forwarded('Secret')).files).toEqual(['Secret.eml']);
});

test('in French, text gets a colour by mouse and by keyboard, and loses it again', async () => {
  const { bob, page } = await start([], {}, { language: 'fr' });
  await write(page, 'Couleurs', 'Nouveau message');
  await page.keyboard.type('Urgent');
  await page.keyboard.press('Shift+Home');
  for (const name of ['Couleur du texte', 'Bleu', 'Couleur du texte', 'Rouge'])
    await press(page, name);
  await page.keyboard.press('End');
  await page.keyboard.press('Enter');
  await press(page, 'Couleur du texte');
  await page.keyboard.press('ArrowLeft');
  await page.keyboard.press('Enter');
  await page.keyboard.type('Rose ');
  for (const name of ['Couleur du texte', 'Couleur par défaut']) await press(page, name);
  await page.keyboard.type('ordinaire');
  await press(page, 'Couleur du texte');
  await page.getByText('Brouillon enregistré').waitFor();
  await inspect(page, 'colour');
  await page.keyboard.press('Escape');
  await page.locator('.editor-palette').waitFor({ state: 'detached' });
  const shown = await render((await send(page, bob, 'Couleurs')).html);
  const found = await Promise.all(
    ['Urgent', 'Rose', 'ordinaire'].map((text) => colours(shown, text)),
  );
  expect(found.flat()).toEqual(['rgb(198, 40, 40)', 'rgb(190, 24, 93)', 'rgb(0, 0, 0)']);
});

test('a template keeps its files but no quote, is replaced by subject, and outlives its use', async () => {
  const { ann, bob, page } = await start([message({ subject: 'Question', text: 'Private words' })]);
  const save = async () => {
    await press(page, 'Templates');
    await choose(page, 'Save as a template');
    await page.getByLabel('Subject of the template').fill('Prices');
    await press(page, 'Save');
    await page.getByLabel('Subject of the template').waitFor({ state: 'detached' });
  };
  await openMessage(page, 'Question');
  await press(page, 'Reply');
  await page.locator('.editor:focus').waitFor();
  await page.keyboard.type('our prices');
  await page.locator('.composer [accept]').setInputFiles(LOGO);
  await save();
  await page.locator('.composer-attach input').setInputFiles({ ...LOGO, name: 'list.png' });
  await save();
  await site.received(ann, 'Prices', 'Trash');

  await page.context().close();
  const other = await openMail(site, ann);
  await write(other, '');
  await other.keyboard.type('Here are ');
  await press(other, 'Templates');
  await choose(other, 'Save as a template');
  await inspect(other, 'template-save');
  await press(other, 'Cancel');
  await press(other, 'Templates');
  await other.getByRole('menuitem', { name: 'Prices' }).waitFor();
  await inspect(other, 'templates');
  await choose(other, 'Prices');
  await other.locator('.editor:focus img[src]').waitFor();
  const sent = await send(other, bob, 'Prices');
  expect([sent.text.trim(), sent.files]).toEqual([
    'Here are our prices[logo.png]',
    ['logo.png', 'list.png'],
  ]);
  expect(await site.messages(ann, 'Templates')).toHaveLength(1);
});

test.each([true, false])('a template omits a forwarded message (HTML: %s)', async (composeHtml) => {
  const attachments = [{ filename: 'Private.txt', content: 'x' }];
  const mail = message({ subject: 'Private', text: 'Private words', attachments });
  const { ann, page } = await start([mail], { composeHtml });
  await forward(page, 'Private');
  await press(page, 'Templates');
  await choose(page, 'Save as a template');
  await page.getByLabel('Subject of the template').fill('Cover');
  await press(page, 'Save');
  await page.getByText('Saved in the folder Templates').waitFor();
  const { source } = await site.received(ann, 'Cover', 'Templates');
  expect(source).toContain('Look');
  expect(source).not.toContain('Private');
});

test('the image of a signature is stored as mail, follows the sender, and goes with the signature', async () => {
  const { ann, bob, page } = await start();
  const alias = `sales-${ann.address}`;
  await site.cli('alias', 'create', alias, ann.address);
  const field = page.getByRole('textbox', { name: 'Signature' });
  const buffer = await page.getByRole('button', { name: 'New message' }).first().screenshot();
  await page.goto('/webmail/settings');
  for (const [address, name] of [
    [ann.address, 'old.png'],
    [ann.address, 'own.png'],
    [alias, 'sales.png'],
  ]) {
    await press(page, `Edit ${address}`);
    await field.press('Control+a');
    await field.press('Backspace');
    await page.keyboard.type('Regards\n');
    await page.locator('[accept]').setInputFiles({ ...LOGO, buffer: Buffer.from('No image') });
    await page.getByText('Choose a PNG').waitFor();
    await page.locator('[accept]').setInputFiles({ ...LOGO, name, buffer });
    await field.locator('img[src]').waitFor();
    if (address === alias) await inspect(page, 'signature');
    await press(page, 'Save');
    await field.waitFor({ state: 'detached' });
  }
  const stored = await site.messages(ann, 'Templates');
  expect(stored.map(({ source }) => /\w+\.png/.exec(source)?.[0])).toEqual([
    'own.png',
    'sales.png',
  ]);
  await page.goto('/webmail');
  await write(page, 'First');
  await editor(page).locator('img[src*="own.png"]').waitFor();
  await page.locator('.composer select').selectOption({ label: alias });
  const sent = await send(page, bob, 'First');
  expect(sent.files).toEqual(['sales.png']);
  expect(sent.source).toContain(`Content-ID: <${/src="cid:([^"]+)"/.exec(sent.html)?.[1]}>`);

  await imap(site, ann, (client) => client.mailboxDelete('Templates'));
  await write(page, 'Second');
  const { html } = await send(page, bob, 'Second');
  expect(html).toContain('Regards');
  expect(html).not.toContain('<img');
});

// Debian packages: openssl
function signOpaquely(input: string) {
  const cwd = mkdtempSync(join(tmpdir(), 'smime-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key';
  execFileSync('openssl', `req -x509 ${key} -subj /CN=ann -out cert`.split(' '), { cwd });
  const sign = 'cms -sign -nodetach -outform DER -signer cert -inkey key';
  return execFileSync('openssl', sign.split(' '), { cwd, input });
}

test('a reply quotes the text of opaque-signed S/MIME and of winmail.dat', async () => {
  const signed = signOpaquely('Content-Type: text/plain\r\n\r\nSigned words\r\n');
  const tnef = Buffer.concat([
    Buffer.from('789f3e220100', 'hex'),
    attribute(1, 0x2800c, 'Packed words\0'),
  ]);
  const { bob, page } = await start([
    raw('Signed', binary('application/pkcs7-mime; smime-type=signed-data; name=smime.p7m', signed)),
    raw(
      'Packed',
      multipart('mixed', ['\n', binary('application/ms-tnef; name=winmail.dat', tnef)]),
    ),
  ]);
  for (const subject of ['Signed', 'Packed']) {
    await openMessage(page, subject);
    await press(page, 'Reply');
    await page.locator('.editor:focus').waitFor();
    await page.keyboard.type('Thanks');
    const { text, files } = await send(page, bob, `Re: ${subject}`);
    expect([text, files]).toEqual([expect.stringContaining(`> ${subject} words`), []]);
  }
});

test.each([true, false])('a reopened forward makes a template (HTML: %s)', async (composeHtml) => {
  const attachments = [{ filename: 'Private.txt', content: 'x' }];
  const mail = message({ subject: 'Private', text: 'Private words', attachments });
  const { ann, bob, page } = await start([mail], { composeHtml });
  await forward(page, 'Private');
  await page.keyboard.type(' <b> & see');
  await page
    .locator('.composer-attach input')
    .setInputFiles({ ...LOGO, name: 'own.bin', mimeType: 'application/octet-stream' });
  const drafts = async () => (await site.messages(ann, 'Drafts')).map(({ source }) => source);
  await expect.poll(drafts, { timeout: 30_000 }).toEqual([expect.stringContaining('own.bin')]);
  await page.context().close();

  const other = await openMail(site, ann);
  await openFolder(other, 'Drafts');
  await row(other, 'Private').click();
  await editor(other).waitFor();
  await press(other, 'Templates');
  await choose(other, 'Save as a template');
  await other.getByLabel('Subject of the template').fill('Cover');
  await press(other, 'Save');
  await other.getByText('Saved in the folder Templates').waitFor();
  const forwarded = await send(other, bob, 'Private');
  expect(forwarded.files).toEqual(['Private.txt', 'own.bin']);
  expect(forwarded.source).not.toContain('X-Draft');

  await write(other, '');
  await other.keyboard.type('Bob: ');
  await press(other, 'Templates');
  await choose(other, 'Cover');
  await other.locator('.composer').getByText('own.bin').waitFor();
  const { text, html, files } = await send(other, bob, 'Cover');
  expect([text.trim(), html !== '', files]).toEqual([
    'Bob: Look <b> & see',
    composeHtml,
    ['own.bin'],
  ]);
});

/** Closes the composer, and continues its draft from the server. */
async function reopen(page: Page, subject: string) {
  await press(page, 'Save and close');
  await page.locator('.composer').waitFor({ state: 'detached' });
  await page.reload();
  await openFolder(page, 'Drafts');
  await row(page, subject).click();
  await editor(page).waitFor();
}

const pick = async (page: Page, tool: string, choice: string) => {
  await press(page, tool);
  await press(page, choice);
};
const cells = (page: Page) =>
  editor(page)
    .locator('tr')
    .evaluateAll((rows) =>
      rows.map((one) => [...one.children].map((cell) => cell.textContent).join('|')),
    );

test('a photo is sent with a width, which can be chosen', async () => {
  const { bob, page } = await start();
  const photo = await page.evaluate(() => {
    const canvas = Object.assign(document.createElement('canvas'), { width: 3000, height: 2000 });
    const context = canvas.getContext('2d') as CanvasRenderingContext2D;
    context.fillStyle = 'teal';
    context.fillRect(0, 0, 3000, 2000);
    return canvas.toDataURL('image/jpeg');
  });
  const buffer = Buffer.from(photo.split(',')[1], 'base64');
  const widths = () =>
    editor(page)
      .locator('img')
      .evaluateAll((all) => all.map((one) => one.getAttribute('width')));
  await write(page, 'Photo');
  const picker = page.locator('.composer input[accept="image/*"]');
  await picker.setInputFiles([{ name: 'photo.jpg', mimeType: 'image/jpeg', buffer }, LOGO]);
  await page.keyboard.press('Enter');
  await paste(page, 'text/html', `<img src="${photo}">`);
  await expect.poll(widths).toEqual(['600', '1', '600']);
  await editor(page).locator('img').first().click();
  await press(page, 'Original');
  await expect.poll(widths).toEqual(['3000', '1', '600']);
  await press(page, 'Small');
  await inspect(page, 'mail-image-size');
  await editor(page).press('Control+z');
  await expect.poll(widths).toEqual(['3000', '1', '600']);
  await editor(page).locator('img').first().click();
  await press(page, 'Medium');
  await reopen(page, 'Photo');
  const { html } = await send(page, bob, 'Photo');
  expect(html.match(/ width="\d+"/g)).toEqual([' width="400"', ' width="1"', ' width="600"']);
  expect(html).toContain('height: auto');
});

test('a heading, a size, a centred line and a table survive saving and sending', async () => {
  const { bob, page } = await start();
  const { keyboard } = page;
  await write(page, 'Offer');
  await pick(page, 'Text size and headings', 'Heading');
  await keyboard.type('Our offer\n');
  await pick(page, 'Alignment', 'Centre');
  await keyboard.type('Valid in ');
  await pick(page, 'Text size and headings', 'Large');
  await keyboard.type('May');
  await press(page, 'Insert a table');
  await keyboard.type('Item');
  for (const text of ['Count', 'Price', 'Crates', '10', '250', 'Tax']) {
    await keyboard.press('Tab');
    await keyboard.type(text);
  }
  await press(page, 'Change the table');
  await inspect(page, 'mail-table');
  await press(page, 'Delete the row');
  await reopen(page, 'Offer');
  await editor(page).getByText('May').click();
  await keyboard.press('Home');
  await keyboard.press('Shift+End');
  await pick(page, 'Text size and headings', 'Normal');
  expect(await editor(page).locator('.size').filter({ hasText: 'May' }).count()).toBe(0);
  await keyboard.press('Control+z');
  await editor(page).getByText('250').click();
  await keyboard.press('End');
  await keyboard.type(' €');
  await inspect(page, 'mail-offer');

  const { text, html } = await send(page, bob, 'Offer');
  expect(text).toContain(
    'Our offer\n\nValid in May\nItem   | Count | Price\nCrates | 10    | 250 €',
  );
  const shown = await render(html);
  const style = (words: string, name: string) =>
    shown
      .getByText(words)
      .last()
      .evaluate(
        (one, property) => getComputedStyle(one.closest('td') ?? one).getPropertyValue(property),
        name,
      );
  expect(await style('Our offer', 'font-size')).toBe('24px');
  expect(await style('Valid in', 'text-align')).toBe('center');
  expect(await style('May', 'font-size')).toBe('18px');
  expect(await style('Crates', 'border-top-style')).toBe('solid');
  expect(await style('Crates', 'padding-left')).toBe('8px');

  const reader = await openMail(site, bob);
  const frame = (await openMessage(reader, 'Offer')).frameLocator('iframe');
  await frame.getByRole('cell', { name: 'Crates' }).waitFor();
  await screenshot(reader, 'mail-offer-received');
});

test('a quoted table in a cell does not split the table around it', async () => {
  const { page } = await start();
  await write(page, 'Nested');
  await press(page, 'Insert a table');
  await page.keyboard.press('Control+]');
  await paste(page, 'text/html', '<table><tr><td>one<td>two</table>');
  await editor(page).getByText('two').click();
  await page.keyboard.press('Control+]');
  expect(await editor(page).locator('table[border]').count()).toBe(1);
});

test('no key, list or pasted text breaks a table apart', async () => {
  const { page } = await start();
  const { keyboard } = page;
  await write(page, 'Table');
  await press(page, 'Insert a table');
  await keyboard.type('a');
  await keyboard.press('Delete');
  await keyboard.press('Tab');
  await keyboard.type('b\nx');
  for (let count = 0; count < 5; count++) await keyboard.press('Backspace');
  expect(await cells(page)).toEqual(['a||', '||', '||']);
  await paste(page, 'text/html', '<p>c</p><p>d</p>');
  await press(page, 'Bulleted list');
  await keyboard.type('\ne');
  expect(await cells(page)).toEqual(['a|cde|', '||', '||']);
  expect(await editor(page).locator('td li').count()).toBe(2);
  await pick(page, 'Change the table', 'Add a column before');
  await keyboard.type('f');
  await pick(page, 'Change the table', 'Add a row above');
  await keyboard.type('g');
  await pick(page, 'Change the table', 'Delete the column');
  expect(await cells(page)).toEqual(['||', 'f|cde|', '||', '||']);
  await keyboard.press('Control+z');
  expect(await cells(page)).toEqual(['g|||', 'a|f|cde|', '|||', '|||']);

  await editor(page)
    .locator('tr')
    .nth(1)
    .evaluate(({ children: [first, second] }) => {
      getSelection()?.setBaseAndExtent(first, 0, second, 1);
    });
  await keyboard.type('h');
  await keyboard.press('Control+End');
  await keyboard.press('Backspace');
  await keyboard.type('i');
  expect(await cells(page)).toEqual(['g|||', 'h||cde|', '|||', '|||i']);
  await keyboard.press('Tab');
  expect(await page.locator('.editor:focus').count()).toBe(0);
  await pick(page, 'Change the table', 'Delete the table');
  expect(await editor(page).locator('table').count()).toBe(0);

  // The cells of a spreadsheet hold bare text.
  await keyboard.type('Sums\n');
  await paste(page, 'text/html', '<p>Below</p><table><tr><td>one<td>two<td>three</table>');
  await editor(page).getByText('two').click();
  await keyboard.press('End');
  for (let count = 0; count < 4; count++) await keyboard.press('Backspace');
  await paste(page, 'text/plain', 'j\nk');
  expect(await cells(page)).toEqual(['one|jk|three']);
});
