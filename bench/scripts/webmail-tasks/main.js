// Times the same tasks in Estafette's webmail and in Roundcube, and prints a table.
//
// The page itself takes each time: from the click, the key or the start of the navigation, to the
// first animation frame in which the expected text is in the document. The two take turns.

import { createHash, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { chromium } from 'playwright-core';
import * as mailbox from './mailbox.js';
import { startEstafette, startRoundcube, stopAll } from './servers.js';

const [program, count] = [process.argv[2], Number(process.argv[3])];
/** The rounds that count. One more comes first, in which Dovecot and PHP fill their caches. */
const ROUNDS = Number(process.env.ROUNDS ?? 5);
const WAIT_MAX_MS = Number(process.env.WAIT_MS ?? 900_000);
/** The number of plain messages, and of HTML messages, that are opened in turn. */
const OPENED = 6;
const SCROLL_STEPS = 200;
const VIEWPORT = { width: 1440, height: 1440 };

const ESTAFETTE = {
  inbox: '/webmail',
  fields: ['[name=username]', '[name=password]'],
  row: '.wm-row',
  subject: '.wm-subject',
  search: '.wm-search input',
  busy: '[aria-busy=true]',
  folder: (name) => `.wm-folder a:has-text("${name}")`,
};
const ROUNDCUBE = {
  inbox: '/?_task=mail&_mbox=INBOX',
  fields: ['[name=_user]', '[name=_pass]'],
  row: '#messagelist tr.message',
  subject: 'span.subject',
  search: '#mailsearchform',
  busy: '#messagestack .loading',
  folder: (name) => `#mailboxlist a:has-text("${name}")`,
};

/** Runs in each page. `seen` is the time at which the wanted text was shown, since the last input. */
function stopwatch(firstRow) {
  if (window !== top) return;
  let began = 0;
  for (const type of ['pointerdown', 'keydown']) {
    addEventListener(type, (event) => (began = event.timeStamp), true);
  }
  window.awaitText = ({ selector, text }) => {
    const frames = () => [...document.querySelectorAll('iframe')].map((f) => f.contentDocument);
    const has = (page) => page?.querySelector(selector)?.textContent.includes(text);
    window.seen = new Promise((resolve) => {
      const look = () => {
        if ([document, ...frames()].some(has)) resolve(performance.now() - began);
        else requestAnimationFrame(look);
      };
      requestAnimationFrame(look);
    });
  };
  window.awaitText(firstRow);
}

function seen(page) {
  const limited = (ms) =>
    Promise.race([window.seen, new Promise((_, fail) => setTimeout(fail, ms, 'timed out'))]);
  return page.evaluate(limited, WAIT_MAX_MS);
}

/** Waits for the work that follows a task, so that it does not delay the next. */
async function rest({ page, busy, requests }) {
  for (let calm = 0, end = Date.now() + WAIT_MAX_MS; calm < 3; await page.waitForTimeout(100)) {
    if (Date.now() > end) throw new Error(`${page.url()} does not come to rest`);
    calm = requests.size > 0 || (await page.locator(busy).count()) > 0 ? 0 : calm + 1;
  }
}

async function time({ page }, selector, text, act) {
  await page.evaluate((wanted) => window.awaitText(wanted), { selector, text });
  await act();
  return seen(page);
}

/** A message among the first. Estafette reads ahead, so none is near the one opened before. */
function toOpen(round, isHtml) {
  const numbers = Array.from({ length: 50 }, (_, n) => n).filter(mailbox.standsAlone);
  const place = (round + (isHtml ? OPENED / 2 : 0)) % OPENED;
  return numbers.filter((n) => mailbox.isHtml(isHtml ? n : n - 1))[place];
}

function open(client, n) {
  const row = client.page.locator(client.row, { hasText: mailbox.title(n) });
  return time(client, 'body', mailbox.ending(n), () => row.locator(client.subject).click());
}

async function search(client, text, n) {
  const box = client.page.locator(client.search);
  await box.fill(text);
  return time(client, client.row, mailbox.title(n), () => box.press('Enter'));
}

const TASKS = {
  async 'load the page with the inbox'({ page, url, inbox }) {
    await page.goto(url + inbox, { waitUntil: 'commit' });
    await page.waitForFunction(() => 'seen' in window);
    return seen(page);
  },
  'open a plain message': (client, round) => open(client, toOpen(round, false)),
  'open an HTML message': (client, round) => open(client, toOpen(round, true)),
  async 'show the inbox from another folder'(client) {
    const choose = (name) => client.page.locator(client.folder(name)).click();
    await choose('Sent');
    await client.page.locator(client.row).first().waitFor({ state: 'detached' });
    await rest(client);
    return time(client, client.row, mailbox.title(0), () => choose('Inbox'));
  },
  'search the subjects': (client, round) =>
    search(client, `subject:${mailbox.subjectWord(10 * round + 2)}`, 10 * round + 2),
  'search the bodies': (client, round) =>
    search(client, `body:${mailbox.bodyWord(10 * round + 3)}`, 10 * round + 3),
};

async function signIn(context, server) {
  const [page, requests] = [await context.newPage(), new Set()];
  page.on('request', (request) => {
    const isOwn = request.frame() === page.mainFrame();
    if (isOwn && request.isNavigationRequest()) requests.clear();
    if (isOwn && request.resourceType() !== 'eventsource') requests.add(request);
  });
  page.on('requestfinished', (request) => requests.delete(request));
  page.on('requestfailed', (request) => requests.delete(request));
  await page.addInitScript(stopwatch, { selector: server.row, text: mailbox.title(0) });
  await page.goto(server.url + server.inbox);
  await page.fill(server.fields[0], server.username);
  await page.fill(server.fields[1], server.password);
  await page.keyboard.press('Enter');
  await page.locator(server.row).first().waitFor();
  const client = { ...server, page, requests };
  await rest(client);
  return client;
}

const scriptBytes = ({ page }) =>
  page.evaluate(() =>
    performance
      .getEntriesByType('resource')
      .filter(({ name }) => new URL(name).pathname.endsWith('.js'))
      .reduce((sum, entry) => sum + entry.encodedBodySize, 0),
  );

/** The largest heap, garbage included, while the whole list is scrolled through in equal steps. */
async function heapBytes(client) {
  const { page } = client;
  await page.goto(client.url + client.inbox);
  const devtools = await page.context().newCDPSession(page);
  const steps = Math.min(SCROLL_STEPS, Math.floor(count / 100));
  let most = 0;
  for (let step = 1; step < steps; step++) {
    const scroll = (list, share) => (list.scrollTop = share * list.scrollHeight);
    await page.locator('.wm-rows').evaluate(scroll, step / steps);
    const near = 10 * Math.round((count * step) / steps / 10) + 5;
    await page.locator(client.row, { hasText: mailbox.title(near) }).waitFor();
    most = Math.max(most, (await devtools.send('Runtime.getHeapUsage')).usedSize);
  }
  return most;
}

/** Chromium caches nothing from a site whose certificate is only tolerated, so it gets the keys. */
async function keyHash({ url }) {
  const { port } = new URL(url);
  const options = { host: '127.0.0.1', port, servername: 'localhost', rejectUnauthorized: false };
  const socket = connect(options);
  await once(socket, 'secureConnect');
  const { publicKey } = new X509Certificate(socket.getPeerCertificate().raw);
  socket.destroy();
  const key = publicKey.export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(key).digest('base64');
}

function table(times) {
  const median = (all) => all.toSorted((a, b) => a - b)[Math.floor(all.length / 2)];
  const cell = ([first, ...all]) => {
    const [middle, least, most] = [median(all), Math.min(...all), Math.max(...all)].map(Math.round);
    return `${middle} (${least} to ${most}; ${Math.round(first)})`;
  };
  const rows = [...times].map(([name, [own, other]]) => {
    const ratio = median(other.slice(1)) / median(own.slice(1));
    return [name, cell(own), cell(other), ratio.toFixed(1)];
  });
  const head = ['task', 'Estafette', 'Roundcube', "times Estafette's"];
  const widths = head.map((_, n) => Math.max(...[head, ...rows].map((row) => row[n].length)));
  const line = (row) => `| ${row.map((text, n) => text.padEnd(widths[n])).join(' | ')} |`;
  return [head, widths.map((width) => '-'.repeat(width)), ...rows].map(line).join('\n');
}

async function measure(context, servers) {
  const clients = [await signIn(context, servers[0]), await signIn(context, servers[1])];
  const scripts = await Promise.all(clients.map(scriptBytes));
  const times = new Map(Object.keys(TASKS).map((name) => [name, [[], []]]));
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [index, client] of clients.entries()) {
      await client.page.bringToFront();
      for (const [name, task] of Object.entries(TASKS)) {
        const ms = await task(client, round);
        times.get(name)[index].push(ms);
        console.error(`round ${round}, ${client.version}: ${name}: ${Math.round(ms)} ms`);
        await rest(client);
      }
    }
  }
  await clients[0].page.bringToFront();
  const [heap, kB] = [await heapBytes(clients[0]), (bytes) => `${Math.round(bytes / 1000)} kB`];
  return `Times in ms: the median of ${ROUNDS} rounds (their range; the round before them).

${table(times)}

Compressed script of the inbox: Estafette ${kB(scripts[0])}, Roundcube ${kB(scripts[1])}.
Estafette's largest heap while scrolling through the inbox: ${Math.round(heap / 1e6)} MB.`;
}

const folder = mkdtempSync(join(tmpdir(), 'webmail-'));
let context;
try {
  // Dovecot and PHP do not run as root.
  chmodSync(folder, 0o755);
  const maildir = join(folder, 'Maildir');
  const bytes = mailbox.writeMaildir(maildir, count);
  console.error('importing the messages');
  const servers = [
    { ...ESTAFETTE, ...(await startEstafette(folder, program, maildir)) },
    { ...ROUNDCUBE, ...(await startRoundcube(folder, maildir)) },
  ];
  const keys = await Promise.all(servers.map(keyHash));
  context = await chromium.launchPersistentContext(join(folder, 'chromium'), {
    executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium-headless-shell',
    args: [`--ignore-certificate-errors-spki-list=${keys.join()}`],
    locale: 'en-US',
    viewport: VIEWPORT,
  });
  context.setDefaultTimeout(WAIT_MAX_MS);
  const results = await measure(context, servers);
  console.log(`bench/run webmail, ${new Date().toISOString().slice(0, 10)}, on ${availableParallelism()} processors, in Chromium ${context.browser().version()}.
${servers[0].version}, and ${servers[1].version} with Maildir and without a full-text index.
${count.toLocaleString('en')} generated messages of ${Math.round(bytes / count)} bytes on average. A search finds one in ${mailbox.TOPICS}.

${results}`);
} finally {
  await context?.close();
  await stopAll();
  rmSync(folder, { recursive: true });
}
