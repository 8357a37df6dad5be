// Reading in the webmail: the frame's isolation, attachments, warnings, unsubscribing and snooze.

import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { FILTER, privateKey } from './dkim';
import { axe, screenshot, settled, useSite, waitFor, type Page } from './harness';
import {
  append,
  callJmap,
  message,
  newUser,
  openFolder,
  openMail,
  openMessage,
  row,
} from './webmail';

const PIXEL = Buffer.from(
  'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
  'base64',
);

/** Stands for the site of a sender, and records what it is asked. */
const folder = mkdtempSync(join(tmpdir(), 'estafette-'));
const [key, cert] = [join(folder, 'key.pem'), join(folder, 'cert.pem')];
const making = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=sender -addext subjectAltName=IP:127.0.0.1,IP:127.0.0.2 -addext basicConstraints=CA:FALSE`;
// Debian packages: openssl
execFileSync('openssl', [...making.split(' '), '-keyout', key, '-out', cert], { stdio: 'ignore' });
const asked: string[] = [];
async function listen(host: string) {
  const server = createServer(
    { key: readFileSync(key), cert: readFileSync(cert) },
    async (request, response) => {
      const { method, url, headers } = request;
      const body = Buffer.concat(await request.toArray()).toString();
      asked.push([method, url, body, headers.referer, headers.cookie].filter(Boolean).join(' '));
      response
        .writeHead(200, { 'content-type': 'image/png', 'cache-control': 'no-store' })
        .end(PIXEL);
    },
  );
  await once(server.listen(0, host), 'listening');
  afterAll(() => void server.close());
  return `https://${host}:${(server.address() as AddressInfo).port}`;
}
const [outside, internal] = [await listen('127.0.0.1'), await listen('127.0.0.2')];
beforeEach(() => void asked.splice(0));
afterAll(() => rmSync(folder, { recursive: true }));

const press = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();

async function inMenu(page: Page, name: string) {
  await press(page, 'Actions for this message');
  await page.getByRole('menuitem', { name }).click();
}

async function downloaded(page: Page, click: () => Promise<void>) {
  const [download] = await Promise.all([page.waitForEvent('download'), click()]);
  return download.path();
}

/** A TNEF stream with a text and one file. */
function winmail() {
  const attribute = (id: number, text: string) => {
    const head = Buffer.from([2, id & 0xff, id >> 8, 6, 0, text.length, 0, 0, 0]);
    return Buffer.concat([head, Buffer.from(`${text}\0\0`, 'latin1')]);
  };
  return Buffer.concat([
    Buffer.from([0x78, 0x9f, 0x3e, 0x22, 0, 0]),
    attribute(0x800c, 'Packed text\0'),
    attribute(0x9002, ''),
    attribute(0x8010, 'résumé.txt\0'),
    attribute(0x800f, 'Packed file'),
  ]);
}

describe('one node', () => {
  const site = useSite({
    settings: {
      egress: { allow_networks: ['127.0.0.1/32'], ca: cert },
      filter: FILTER,
    },
  });

  test('HTML keeps its styling, runs nothing, sends nothing, and loads images on request', async () => {
    const login = await newUser(site);
    const html = `<html><head><base href="${outside}/"><link rel="stylesheet" href="${outside}/link.css">
      <style><!-- @import url(${outside}/import.css); p.red { COLOR: rgb(200, 0, 0) } --></style></head>
      <body text="#006400" link="#640000"><script>window.ran = top.ran = true</script>
      <p class="red" onclick="top.ran = true">Styled</p><p>Ann &lt;ann@example.org&gt;<!-- note --></p>
      <p>Write onclick= and &lt;base&gt;</p>
      <div style="background: url('${outside}/background.png')">Behind</div>
      <img id="remote" alt="Remote" src="${outside}/image.png"><img id="own" src="cid:logo@x"><img src="${site.url}/api/v1/me">
      <img name="documentElement"><img name="createTreeWalker">
      <form action="${outside}/form"><input name="a" value="1"><button>Send it</button></form>
      <a href="javascript:top.ran=true">Script link</a> <a href="mailto:bob@example.com">Contact</a></body></html>`;
    const attachments = [{ filename: 'logo.png', cid: 'logo@x', content: PIXEL }];
    await append(site, login, [message({ subject: 'Markup', html, attachments })]);
    const page = await openMail(site, login);
    await openMessage(page, 'Markup');
    const frame = page.frameLocator('.wm-body iframe');
    const colourOf = (text: string) =>
      frame.getByText(text).evaluate((one) => getComputedStyle(one).color);
    const widthOf = (id: string) =>
      frame.locator(id).evaluate((one: HTMLImageElement) => one.naturalWidth);
    expect(await colourOf('Contact')).toBe('rgb(100, 0, 0)');
    expect(await colourOf('Styled')).toBe('rgb(200, 0, 0)');
    expect(await colourOf('Ann <ann@example.org>')).toBe('rgb(0, 100, 0)');
    await expect.poll(() => widthOf('#own')).toBe(1);
    expect(await frame.locator('[src*=api], script, link, form').count()).toBe(0);
    await frame.getByText('Write onclick= and <base>').waitFor();
    await axe(page);
    expect(site.problems).toEqual([]);
    const click = async (text: string) => {
      await frame.getByText(text, { exact: true }).click();
      await settled(page);
      // The sandbox also blocks the listeners that Playwright adds for a click.
      expect(site.problems.splice(0).filter((one) => !one.includes('Blocked script'))).toEqual([]);
    };
    for (const text of ['Styled', 'Send it', 'Script link']) await click(text);
    expect([asked, await page.evaluate(() => 'ran' in window)]).toEqual([[], false]);

    // The frame alone stops the same markup, if the sanitizer should ever let it pass.
    await page.locator('.wm-body iframe').evaluate((element: HTMLIFrameElement, markup) => {
      const inner = element.contentDocument as Document;
      inner.body.replaceChildren(inner.createRange().createContextualFragment(markup));
      inner.querySelectorAll<HTMLElement>('p, button').forEach((one) => one.click());
    }, html);
    for (const refusal of [/script/i, /form/i, /image\.png/, /link\.css/]) {
      await waitFor(`the refusal ${refusal}`, () => site.problems.some((one) => refusal.test(one)));
    }
    await settled(page);
    expect([asked, await page.evaluate(() => 'ran' in window)]).toEqual([[], false]);
    site.problems.splice(0);

    await page.reload();
    await press(page, 'Load images');
    await expect.poll(() => asked.toSorted()).toEqual(['GET /background.png', 'GET /image.png']);
    await page.reload();
    await press(page, 'Always for this sender');
    await expect.poll(() => widthOf('#remote')).toBe(1);
    await settled(page);
    await page.reload();
    await expect.poll(() => widthOf('#remote')).toBe(1);
    await click('Contact');
    await page.getByText('bob@example.com').first().waitFor();
  });

  test('styles load the parts of their message, and nothing else from the server', async () => {
    const login = await newUser(site);
    const html = `<style>#logo { background: \\75rl(cid:logo@x) }
      #path { background: \\75rl(/health/live) }
      #variable { --image: \\75rl(/health/live); background: var(--image) }</style>
      <p id="logo">Logo</p><p id="path">Path</p><p id="variable">Variable</p>
      <p id="absolute" style="background: url(${site.url}/health/live)">Absolute</p>`;
    const attachments = [{ filename: 'logo.png', cid: 'logo@x', content: PIXEL }];
    await append(site, login, [message({ subject: 'Styles', html, attachments })]);
    const page = await openMail(site, login);
    await openMessage(page, 'Styles');
    const frame = page.frameLocator('.wm-body iframe');
    const imageOf = (id: string) =>
      frame.locator(id).evaluate((one) => getComputedStyle(one).backgroundImage);
    expect(await imageOf('#logo')).toContain('/jmap/download/');
    for (const id of ['#path', '#variable', '#absolute']) expect(await imageOf(id)).toBe('none');
    expect(await page.getByRole('button', { name: 'Load images' }).count()).toBe(0);
    expect(site.problems).toEqual([]);

    await page.locator('.wm-body iframe').evaluate((element: HTMLIFrameElement) => {
      (element.contentDocument as Document).body.innerHTML = '<img src="/health/live">';
    });
    await waitFor('the refusal', () => site.problems.some((one) => /live.*img-src/s.test(one)));
    await settled(page);
    site.problems.splice(0);
  });

  test('attachments are previewed, unpacked and downloaded', async () => {
    const login = await newUser(site);
    const inner = await message({ subject: 'Inner', text: 'Inner text' });
    const attachments = [
      { filename: 'photo.png', content: PIXEL, contentType: 'application/octet-stream' },
      { filename: '../été.txt', content: 'one' },
      { filename: '../été.txt', content: 'two' },
      { filename: 'paper.pdf', content: '%PDF-1.4' },
      {
        filename: 'inner.eml',
        content: inner,
        contentType: 'message/rfc822',
        contentDisposition: 'attachment' as const,
      },
    ];
    const packed = [
      { filename: 'winmail.dat', content: winmail(), contentType: 'application/ms-tnef' },
    ];
    await append(site, login, [
      message({ subject: 'Files', attachments }),
      message({ subject: 'Outlook', attachments: packed }),
    ]);
    const page = await openMail(site, login);
    await openMessage(page, 'Files');
    const list = page.locator('.wm-attachments');
    await list.getByRole('button', { name: /^inner\.eml/ }).click();
    await page.locator('.wm-attached').getByText('Inner text').waitFor();
    await axe(page);
    await screenshot(page, 'mail-attachments');
    await list.getByRole('button', { name: /^photo\.png/ }).click();
    const preview = page.getByRole('dialog').getByRole('img', { name: 'photo.png' });
    await expect.poll(() => preview.evaluate((one: HTMLImageElement) => one.naturalWidth)).toBe(1);
    await page.keyboard.press('Escape');
    const pdf = await list.locator('a[download="paper.pdf"]').getAttribute('href');
    const shown = (await page.request.get(`${pdf}&preview=pdf`)).headers();
    expect(shown).toMatchObject({
      'content-disposition': 'inline',
      'content-type': 'application/pdf',
      'x-content-type-options': 'nosniff',
    });
    expect(shown['content-security-policy']).toMatch(/^default-src 'none'/);
    const archive = await downloaded(page, () => press(page, 'Download all'));
    const reading =
      'import json, sys, zipfile; z = zipfile.ZipFile(sys.argv[1]); print(json.dumps({n: z.read(n).decode("latin1") for n in z.namelist()}))';
    const files = JSON.parse(
      execFileSync('python3', ['-c', reading, archive]).toString(),
    ) as object;
    expect(files).toMatchObject({
      '__été.txt': 'one',
      '__été (2).txt': 'two',
      'photo.png': PIXEL.toString('latin1'),
    });
    const source = await downloaded(page, () => inMenu(page, 'Download'));
    expect(readFileSync(source, 'utf8')).toBe((await site.received(login, 'Files')).source);
    await inMenu(page, 'Source of the message');
    await page.getByRole('dialog').getByText('Subject: Files').waitFor();
    await page.keyboard.press('Escape');

    await openMessage(page, 'Outlook');
    await page.locator('.wm-body').getByText('Packed text').waitFor();
    const file = await downloaded(page, () =>
      page.getByRole('link', { name: 'Download résumé.txt' }).click(),
    );
    expect(readFileSync(file, 'utf8')).toBe('Packed file');
  });

  test('the reader is warned of a doubtful sender, and told why mail is in Junk', async () => {
    const login = await newUser(site);
    await site.api('PATCH', `/accounts/${login.username}/filter`, {
      mode: 'junk',
      threshold: 20,
      deny: ['pest@example.net'],
    });
    const headers = { 'X-Impersonation': 'brand; claimed=Forged; sender=example.com' };
    await site.send({
      to: login.address,
      from: 'PayPal <a@example.net>',
      subject: 'Your account',
      headers,
    });
    await site.send({ to: login.address, from: 'pest@example.net', subject: 'Again' });
    const page = await openMail(site, login);
    await openMessage(page, 'Your account');
    await page.getByText('It uses the name PayPal, but was sent from example.net').waitFor();
    await axe(page);
    await openFolder(page, 'Junk');
    await openMessage(page, 'Again');
    await page.getByText('The sender could not be verified').waitFor();
    await screenshot(page, 'mail-junk');
    await press(page, 'Why is this here?');
    await page.getByText('The sender is on a block list').waitFor();
    await page.getByRole('dialog').locator('.mail-events').waitFor();
    await axe(page);
    await screenshot(page, 'mail-why');
  });

  test('the warning about a verified sender can be dismissed and restored', async () => {
    const login = await newUser(site);
    const filter = `/accounts/${login.username}/filter`;
    await site.api('PATCH', filter, { threshold: 20 });
    const dkim = { domainName: 'example.net', keySelector: 'key', privateKey };
    const mail = { to: login.address, from: 'PayPal <a@example.net>' };
    await site.send({ ...mail, subject: 'Genuine', dkim });
    await site.send({ ...mail, subject: 'Forged' });
    const page = await openMail(site, login);
    const warning = page.getByText('It uses the name PayPal');
    await openMessage(page, 'Genuine');
    await warning.waitFor();
    await screenshot(page, 'mail-dismiss-warning');
    await press(page, 'I know this sender');
    await press(page, 'Stop warning');
    await warning.waitFor({ state: 'detached' });
    await openMessage(page, 'Forged');
    await warning.waitFor();
    expect(await page.getByRole('button', { name: 'I know this sender' }).count()).toBe(0);
    await page.goto(page.url().replace(/\/webmail\b.*/, `/accounts/${login.username}/spam`));
    await page.getByRole('tab', { name: 'Fraud warnings' }).click();
    await axe(page);
    await screenshot(page, 'filter-warnings');
    await press(page, 'Remove a@example.net');
    await press(page, 'Save');
    await expect.poll(() => site.api('GET', filter)).toMatchObject({ no_warning: [] });
  });

  test('one click unsubscribes, but only with a signature, and never inside the network', async () => {
    const login = await newUser(site);
    await site.api('PATCH', `/accounts/${login.username}/filter`, { threshold: 20 });
    const list = (subject: string, url: string) =>
      [
        // Many senders write the field as an encoded word.
        `List-Unsubscribe: =?us-ascii?B?${btoa(`<${url}/leave?id=7>`)}?=`,
        'List-Unsubscribe-Post: List-Unsubscribe=One-Click',
        `From: news@example.net\r\nSubject: ${subject}\r\n\r\nNews.\r\n`,
      ].join('\r\n');
    const headerFieldNames = 'from:subject:list-unsubscribe:list-unsubscribe-post';
    const dkim = { domainName: 'example.net', keySelector: 'key', privateKey, headerFieldNames };
    const envelope = { from: 'news@example.net', to: login.address };
    for (const raw of [list('Genuine', outside), list('Inside', internal)]) {
      await site.send({ envelope, raw, dkim });
    }
    const forged = [
      'Authentication-Results: mx.example.org; dkim=pass header.d=example.net',
      `DKIM-Signature: v=1; d=example.net; h=${headerFieldNames}`,
      list('Forged', outside),
    ];
    await append(site, login, [forged.join('\r\n')]);
    const page = await openMail(site, login);
    for (const subject of ['Forged', 'Inside', 'Genuine']) {
      await openMessage(page, subject);
      await press(page, 'Unsubscribe');
      await page.getByRole('alertdialog').getByRole('button', { name: 'Unsubscribe' }).click();
      if (subject === 'Genuine') break;
      await page.getByText('The server could not do it for you.').waitFor();
      await press(page, 'Cancel');
    }
    await page.getByText('The list has accepted').waitFor();
    expect(asked).toEqual(['POST /leave?id=7 List-Unsubscribe=One-Click']);
  });
});

describe('three nodes', () => {
  const site = useSite({ nodes: 3 });

  test('snoozed mail returns unread, although the browser is closed and the leader dies', async () => {
    const login = await newUser(site);
    await append(
      site,
      login,
      ['Later', 'Soon'].map((subject) => ({ raw: message({ subject }), flags: ['\\Seen'] })),
    );
    const page = await openMail(site, login);
    const snooze = async (subject: string) => {
      await openMessage(page, subject);
      await press(page, 'Snooze');
      await axe(page);
      await page.getByRole('button', { name: /^Tomorrow/ }).click();
      await row(page, subject).waitFor({ state: 'detached' });
      await site.received(login, subject, 'Snoozed');
    };
    await snooze('Soon');
    const { shard } = await site.api<{ shard: number }>('GET', `/accounts/${login.username}`);
    const { groups } = await site.api<{ groups: { group: string; leader: number }[] }>(
      'GET',
      '/cluster',
    );
    const leader =
      site.nodes[
        Number(groups.find(({ group }) => group.replace(/\W/, ' ') === `shard ${shard}`)?.leader) -
          1
      ];
    // The page offers nothing sooner than a minute, so the time is brought forward.
    const { list } = await callJmap<{ list: { id: string; mailboxId: string }[] }>(
      page,
      'Snooze/get',
      {},
    );
    expect(list).toHaveLength(1);
    await snooze('Later');
    const [{ id: emailId, mailboxId }] = list;
    const until = new Date(Date.now() + 5000).toISOString();
    await callJmap(page, 'Snooze/set', { create: { soon: { emailId, mailboxId, until } } });
    await Promise.all([leader.kill(), page.context().close()]);
    const back = await waitFor(
      'the message',
      async () => (await site.messages(login).catch(() => []))[0],
    );
    expect([back.subject, back.flags.includes('\\Seen')]).toEqual(['Soon', false]);
    expect((await site.messages(login, 'Snoozed')).map(({ subject }) => subject)).toEqual([
      'Later',
    ]);
    const again = await openMail(site, login);
    await press(again, 'Back from snooze: Soon');
    await again.locator('.wm-returned').waitFor({ state: 'detached' });
  });
});
