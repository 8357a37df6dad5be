// How the reader presents a message: on paper, on a phone, and with its links and remote images.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import type { SendMailOptions } from 'nodemailer';
import type { Route } from 'playwright-core';
import { afterAll, expect, test } from 'vitest';
import { axe, screenshot, settled, useSite, type Page, type View } from './harness';
import { append, message, newUser, openMail, openMessage } from './webmail';

const site = useSite({ settings: { egress: { allow_networks: ['127.0.0.1/32'] } } });

const PIXEL = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64',
);
const WORDS = 'The committee has read the report and agrees with most of its findings. ';

/** The site of a sender. `/slow` never answers, and `/flaky` fails once. */
const asked: string[] = [];
let stalled = 0;
const sender = createServer(({ url = '' }, response) => {
  const fails = url === '/flaky' && !asked.includes(url);
  asked.push(url);
  if (!url.startsWith('/slow')) return void response.writeHead(fails ? 500 : 200).end(PIXEL);
  stalled++;
  response.on('close', () => stalled--);
});
await once(sender.listen(0, '127.0.0.1'), 'listening');
afterAll(() => void sender.close());
const outside = `http://127.0.0.1:${(sender.address() as AddressInfo).port}`;

/** Waits for the images in frames, which `settled` does not see. */
const imagesLoaded = (page: Page) =>
  expect
    .poll(() =>
      page.evaluate(() =>
        [...document.querySelectorAll('iframe')]
          .flatMap((frame) => [...(frame.contentDocument?.images ?? [])])
          .every((image) => image.complete),
      ),
    )
    .toBe(true);

/** Stores messages, and opens the first. */
async function read(mails: (SendMailOptions & { subject: string })[], view?: View) {
  const login = await newUser(site);
  const stored = mails.map((mail) => ({ raw: message(mail), flags: ['\\Seen'] }));
  await append(site, login, stored);
  const page = await openMail(site, login, '/webmail', view);
  await openMessage(page, mails[0].subject);
  await settled(page);
  await imagesLoaded(page);
  return { page, frame: page.frameLocator('.wm-body iframe') };
}

const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();

async function inMenu(page: Page, name: string) {
  await press(page, 'Actions for this message');
  await page.getByRole('menuitem', { name }).click();
}

/** Prints as the browser's own command does, into screenshots/NAME.pdf. */
async function print(page: Page, name: string, format = 'A4') {
  const path = fileURLToPath(new URL(`screenshots/${name}.pdf`, import.meta.url));
  await page.pdf({ path, format, printBackground: true });
  // Debian packages: poppler-utils
  const text = execFileSync('pdftotext', ['-layout', path, '-']).toString();
  return { path, text, pages: text.split('\f').slice(0, -1) };
}

/** The shares of black and of white on the second page. */
function inkOf(path: string) {
  const grey = execFileSync('pdftoppm', [
    ...'-gray -aa no -aaVector no -r 72 -f 2 -l 2'.split(' '),
    path,
  ]);
  return [0, 255].map((shade) => grey.filter((one) => one === shade).length / grey.length);
}

const paragraphs = Array.from({ length: 80 }, (_, n) => `Begin${n} ${WORDS.repeat(5)}End${n}`);
const long = paragraphs.map((text) => `<p>${text}</p>`).join('');
const marksIn = (text: string) => text.match(/(Begin|End)\d+/g);

test('a long message is printed whole and in black, from any window and theme', async () => {
  const styled = `<style>@media print { p { display: none } } :host { display: none !important }</style>
    <body style="background: #101828; color: #eee"><table width="1100"><tr><td>
    <div style="display: inline-block; height: 500px; overflow: auto">${long}</div></td></tr></table>`;
  const mails = [
    { subject: 'Simple', html: long },
    { subject: 'Styled', html: styled },
    { subject: 'Placed', html: `<div style="position: absolute; height: 50px">${long}</div>` },
    { subject: 'Plain', text: paragraphs.join('\n\n') },
  ];
  const { page } = await read(mails, { dark: true });
  for (const { subject } of mails) {
    await openMessage(page, subject);
    for (const width of [390, 1920]) {
      await page.setViewportSize({ width, height: 900 });
      await settled(page);
      const { path, text, pages } = await print(page, `print-${subject}-${width}`);
      expect(marksIn(text), path).toEqual(marksIn(long));
      // A line that is cut at the end of a page would count twice.
      expect(text.match(/committee/g), path).toHaveLength(400);
      expect(pages[0], path).toMatch(RegExp(`^\\s*${subject}.*ann@example.net.*End3`, 's'));
      expect(text).not.toMatch(/Inbox|Reply/);
      const [black, white] = inkOf(path);
      expect([black > 0.02, white > 0.7, black + white > 0.999], path).toEqual([true, true, true]);
    }
  }
  expect(await page.locator('.wm-print').count()).toBe(0);
});

test('mail of a fixed width is shrunk for small paper', async () => {
  const { page } = await read([
    { subject: 'Fixed', html: `<div style="width: 600px">${long}</div>` },
  ]);
  const { text, path } = await print(page, 'print-small', 'A5');
  expect(text.replace(/\s/g, '')).toContain(paragraphs.join('').replaceAll(' ', ''));
  expect(execFileSync('pdfinfo', [path]).toString()).toMatch(/Title: +Fixed/);
  expect(await page.title()).toContain('Inbox');
});

test('a printout has quotations, images and file names, and says what it leaves out', async () => {
  const html = `<p>Second <span style="color: red">word</span></p><img src="cid:a@x" width="200">
    <blockquote type="cite">Old words</blockquote>`;
  const attachments = [
    { cid: 'a@x', filename: 'a.png', content: PIXEL },
    { filename: 'minutes.txt', content: 'x' },
  ];
  const { page } = await read([
    { subject: 'Plans', messageId: '<1@x>', text: 'First word' },
    { subject: 'Re: Plans', inReplyTo: '<1@x>', references: '<1@x>', html, attachments },
  ]);
  const { text, path } = await print(page, 'print-collapsed');
  expect(text).toMatch(/One collapsed message.*Second word.*Old words.*minutes\.txt/s);
  expect(execFileSync('pdfimages', ['-list', path]).toString()).toMatch(/ image /);
  await axe(page);
  await screenshot(page, 'reader-conversation');
  await press(page, 'Expand all messages');
  await page.locator('.wm-body').getByText('First word').waitFor();
  await page.evaluate(() => void (window.print = () => (document.body.dataset.printing = '')));
  await inMenu(page, 'Print');
  await page.locator('[data-printing]').waitFor();
  const found = async (name: string) =>
    (await print(page, name)).text.match(/First|Second|collap/g);
  expect(await found('print-one')).toEqual(['Second']);
  expect(await found('print-conversation')).toEqual(['First', 'Second']);
});

test.each([
  ['HTML', { html: '<p>Text</p><img src="cid:a@x" width="200">' }],
  ['plain text', { text: 'Text' }],
])('a printout of %s says that an image has not arrived', async (_, body) => {
  const image = { cid: 'a@x', content: PIXEL, contentType: 'image/png', filename: false as const };
  const { page } = await read([
    { subject: 'Other', text: 'Other' },
    { subject: 'Photo', ...body, attachments: [{ ...image, contentDisposition: 'inline' }] },
  ]);
  const held: Route[] = [];
  await page.route(/jmap\/download/, (route) => void held.push(route));
  await openMessage(page, 'Photo');
  await expect.poll(() => held.length).toBe(1);
  expect((await print(page, 'print-early')).text).toMatch(/Text.*still loading/s);
  await held[0].fallback();
  await settled(page);
  await imagesLoaded(page);
  const { text, path } = await print(page, 'print-late');
  expect(text).not.toContain('still loading');
  expect(execFileSync('pdfimages', ['-list', path]).toString()).toMatch(/ image /);
});

test('a printout and a reply load nothing, and the draft is not printed', async () => {
  // The page may load images from its own server, so a relative URL would be enough.
  const url = `/jmap/image?url=${outside}/tracker`;
  const html = `<style>p::before { content: url(${url}) } p { --a: u\\72l(${url}); font-weight: 900;
    background: var(--a); border-image: image-set("${url}" 1x) }</style>
    <p title='"><img src=${url}>'>Question</p><img alt='" src="${url}' src="${outside}/tracker">`;
  const { page, frame } = await read([{ subject: 'Offer', html }]);
  expect(await frame.locator('p').evaluate((one) => getComputedStyle(one).fontWeight)).toBe('900');
  const requested: string[] = [];
  page.on('request', (request) => requested.push(request.url()));
  await page.keyboard.type('rUnsent');
  await page.locator('[data-draft]').first().waitFor({ state: 'attached' });
  const printed = async () =>
    (await print(page, 'print-draft')).text.match(/Question|Unsent|collap/g);
  expect(await printed()).toEqual(['Question']);
  await page.getByText('Draft saved').waitFor();
  await press(page, 'Save and close');
  await page.locator('[data-draft] button').first().click();
  await page.frameLocator('[data-draft] iframe').getByText('Unsent').waitFor();
  expect(await printed()).toEqual(['Question']);
  expect(requested.filter((one) => one.includes('tracker'))).toEqual([]);
});

test('only the server fetches remote images, and slow ones do not block the mail', async () => {
  const html = `<base href="${outside}/"><style>p { background: url(sheet) }
    @font-face { font-family: a; src: url(font) }</style><p>Text</p><table background="cell"></table>
    <img src="logo" alt="Logo"><img src="logo"><img src="flaky" alt="Flaky">`;
  const slow = Array.from({ length: 20 }, (_, n) => `<img src="${outside}/slow${n}">`).join('');
  const { page, frame } = await read([
    { subject: 'Pictures', html },
    { subject: 'Slow', html: slow },
  ]);
  page.on('request', (one) => one.url().startsWith(outside) && site.problems.push(one.url()));
  const widthOf = (alt: string) =>
    frame.getByAltText(alt).evaluate((one: HTMLImageElement) => one.naturalWidth);
  expect(asked).toEqual([]);
  await press(page, 'Load images');
  await page.getByText('One image could not be loaded.').waitFor();
  expect((await print(page, 'print-missing')).text).toContain('One image could not be loaded.');
  await axe(page);
  await press(page, 'Try again');
  await expect.poll(() => Promise.all(['Logo', 'Flaky'].map(widthOf))).toEqual([1, 1]);
  for (const styled of [frame.locator('p'), frame.locator('table')]) {
    expect(await styled.evaluate((one) => getComputedStyle(one).backgroundImage)).toMatch('blob:');
  }
  expect(asked.splice(0).sort()).toEqual(['/cell', '/flaky', '/flaky', '/logo', '/sheet']);
  expect(site.problems).toEqual([]);

  for (const url of [`${outside}/direct`, `/jmap/image?url=${outside}/indirect`]) {
    await frame.getByAltText('Logo').evaluate((one: HTMLImageElement, to) => (one.src = to), url);
    await expect.poll(() => site.problems.join()).toMatch(/direct.*img-src/s);
    await settled(page);
    site.problems.splice(0);
  }
  expect(asked).toEqual([]);

  await openMessage(page, 'Slow');
  await press(page, 'Load images');
  await expect.poll(() => stalled).toBe(3);
  expect((await print(page, 'print-slow')).text).toContain('still loading');
  await inMenu(page, 'Source of the message');
  await page.getByRole('dialog').getByText('Subject: Slow').waitFor();
  await page.keyboard.press('Escape');
  await openMessage(page, 'Pictures');
  await expect.poll(() => stalled).toBe(0);
  expect(asked).toHaveLength(3);
});

test('a newsletter of a fixed width is readable on a phone', async () => {
  const column = `<td width="320"><img src="${outside}/a" width="300" height="120"><p>${WORDS}</p></td>`;
  const html = `<table width="680" style="min-width: 680px !important" bgcolor="#fff8ee" cellpadding="10">
    <tr><td colspan="2"><img src="${outside}/b" alt="La lettre <d’hiver>" width="660" height="160">
    <div style="width: 640px"><p>${WORDS.repeat(2)}${'x'.repeat(90)}</p></div></td></tr>
    <tr>${column}${column}</tr></table><img src="cid:gone" alt="Logo"><img src="${outside}/c">`;
  const headers = { 'List-Unsubscribe': '<mailto:leave@example.net>' };
  const view = { phone: true, dark: true, language: 'fr' } as const;
  const { page, frame } = await read([{ subject: 'Lettre', html, headers }], view);
  await screenshot(page, 'reader-newsletter-phone');
  await axe(page);
  await page.getByRole('button', { name: 'Se désabonner' }).waitFor();
  expect((await page.locator('.wm-notice').boundingBox())?.height).toBeLessThan(50);
  expect((await page.locator('.wm-body').boundingBox())?.y).toBeLessThan(740 / 3);
  const layout = () =>
    frame.locator('html').evaluate((root) => ({
      overflow: root.scrollWidth - root.clientWidth,
      zoom: document.body.style.zoom,
      broken: [...document.images].filter((image) => !image.naturalWidth).length,
      isStacked: document.images[1].y < document.images[2].y,
    }));
  expect(await layout()).toEqual({ overflow: 0, zoom: '', broken: 0, isStacked: true });
  await page.reload();
  await page.emulateMedia({ colorScheme: 'light' });
  await settled(page);
  await page.setViewportSize({ width: 1600, height: 900 });
  await expect.poll(layout).toMatchObject({ overflow: 0, isStacked: false });
  await screenshot(page, 'reader-newsletter');
});

test('links follow the base of the message, and may lead to other programs', async () => {
  const kept = ['webcal://example.net/a.ics', 'sms:+33123456789', 'sip:ann@example.net'];
  const refused = ['javascript:alert(1)', 'java\tscript:alert(1)', 'data:text/html,a', 'file:///a'];
  const links = ['../a?b=1', '#top', ...kept, ...refused].map((to) => `<a href="${to}">Link</a>`);
  const { page } = await read([
    { subject: 'Based', html: `<head><BASE href="https://example.net/x/y/"></head>${links}` },
    { subject: 'Scripted', html: `<base href="javascript://example.net/">${links}` },
    { subject: 'Plain', text: [...kept, ...refused].join(' ') },
  ]);
  const hrefs = (all: Element[]) => all.map((one) => one.getAttribute('href'));
  // The test runs no script in the frame, so that any blocked script would be the message's.
  const inFrame = () =>
    page
      .locator('.wm-body iframe')
      .evaluate(({ contentDocument }: HTMLIFrameElement) =>
        Array.from(contentDocument?.querySelectorAll('[href]') ?? [], (one) =>
          one.getAttribute('href'),
        ),
      );
  await expect.poll(inFrame).toEqual(['https://example.net/x/a?b=1', '#top', ...kept]);
  await openMessage(page, 'Scripted');
  await expect.poll(inFrame).toEqual(['#top', ...kept]);
  await openMessage(page, 'Plain');
  expect(await page.locator('.wm-text a').evaluateAll(hrefs)).toEqual(kept);
});

test('the old text of a reply from Outlook is folded, but not that of a forward', async () => {
  const fields = '<b>From:</b> Bo<br><b>Sent:</b> Monday';
  const web = `<div>Agreed.</div><hr><div id="divRplyFwdMsg">${fields}</div><div>Old text</div>`;
  const windows = `<div><p>Agreed.</p><div><div style="border-top:solid 1pt;padding:3.0pt 0cm 0cm 0cm">
    <p class=MsoNormal>${fields}</p></div></div><p>Old text</p></div>`;
  const mails = Object.entries({
    'RE: Web': web,
    'RE: Windows': windows,
    'FW: Other': web,
    'WG: German': web,
  });
  const { page, frame } = await read(
    mails.map(([subject, html], n) => ({ subject, html, inReplyTo: `<${n}@x>` })),
  );
  for (const [subject] of mails) {
    await openMessage(page, subject);
    await frame.getByText('Agreed.').waitFor();
    expect(await frame.getByText('Old text').isVisible(), subject).toBe(!subject.startsWith('RE'));
  }
});

test('the columns of plain text line up in the fixed-width font, which is remembered', async () => {
  const text = ['illicit', 'WOMBAT'].map((name) => `${name.padEnd(60)}www.example.net`).join('\n');
  const { page } = await read([{ subject: 'Table', text }], { phone: true });
  await inMenu(page, 'Use a fixed-width font');
  await axe(page);
  await page.reload();
  const links = page.locator('.wm-text.fixed a');
  const [first, second] = [await links.first().boundingBox(), await links.last().boundingBox()];
  expect(first?.x).toBeGreaterThan(360);
  expect(first?.x).toBe(second?.x);
});

test('HTML in the notes of an event is formatted', async () => {
  const notes =
    '<b style="color:red">Agenda</b><ul><li>Budget</li><li><a href="https://example.net/">Plan</a></li></ul>' +
    `<a href="javascript:alert(1)">Ask</a> <ann@example.net>\\nRoom 2<img src="${outside}/n" onerror="alert(1)">`;
  const content = [
    ...['BEGIN:VCALENDAR', 'VERSION:2.0', 'METHOD:PUBLISH', 'BEGIN:VEVENT', 'UID:1'],
    ...['DTSTART:20300101T100000Z', 'SUMMARY:Review', `DESCRIPTION:${notes}`],
    ...['END:VEVENT', 'END:VCALENDAR', ''],
  ].join('\r\n');
  const { page } = await read([
    { subject: 'Event', attachments: [{ filename: 'a.ics', content }] },
  ]);
  const shown = page.locator('.fact-html');
  expect(await shown.innerText()).toBe('Agenda\nBudget\nPlan\nAsk <ann@example.net>\nRoom 2');
  expect(await shown.locator('b, a, img').allTextContents()).toEqual([
    'Agenda',
    'Plan',
    'ann@example.net',
  ]);
  await axe(page);
  await screenshot(page, 'reader-event');
});
