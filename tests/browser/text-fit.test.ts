// Opens the screens of a mailbox owner in Dutch and German, whose words are longer than the English
// ones. It writes screenshots/fit-LANGUAGE-SCREEN-WIDTH.png.

import { globSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { changeView, overflow, screenshot, settled, useSite, type Page } from './harness';
import { append, message, newUser, openMail, openMessage } from './webmail';

const SOURCE = fileURLToPath(new URL('../../engine/web/app/src/', import.meta.url));
const TOUR_MS = 600_000;
/** The screens of the webmail, each with the button that opens its main form. */
const WEBMAIL = {
  '/webmail': 'wm-compose',
  '/webmail/settings': 'mail-settings-add-identity',
  '/calendar': 'calendar-new',
  '/contacts': 'contacts-new',
};
/** The buttons that open the forms of the account's settings. */
const FORMS = ['own-rule-new', 'own-disposable-new', 'share-add', 'creds-app-new', 'support-new'];

const site = useSite();

/** The first line of each message of a language, by its ID. */
function messagesOf(language: string) {
  const files = globSync(`**/{,*.}${language}.ftl`, { cwd: SOURCE });
  const source = files.map((file) => readFileSync(SOURCE + file, 'utf8')).join('\n');
  const entries = [...source.matchAll(/^([\w-]+) = ?(.*)$/gm)];
  return Object.fromEntries(entries.map(([, id, text]) => [id, text]));
}

/** Runs in the page. A user's own text may be cut or broken, but a message may not. */
function faults(messages: Record<string, string>) {
  const labels = new Set(Object.values(messages));
  const found: string[] = [];
  const range = document.createRange();
  const nodes = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (nodes.nextNode()) {
    const node = nodes.currentNode as Text;
    const text = node.data.trim();
    let box = node.parentElement as HTMLElement;
    if (text.includes('-') && text in messages) found.push(`raw ID: ${text}`);
    while (/^(inline|contents)$/.test(getComputedStyle(box).display)) {
      box = box.parentElement as HTMLElement;
    }
    const limits = box.getBoundingClientRect();
    // Text for screen readers has a box of one pixel.
    if (!text || limits.width <= 1 || !box.checkVisibility()) continue;
    const style = getComputedStyle(box);
    range.selectNodeContents(node);
    const { left, right, width } = range.getBoundingClientRect();
    const sticksOut = width > 0 && (left < limits.left - 1 || right > limits.right + 1);
    if (sticksOut && style.overflowX === 'visible') found.push(`overflows: ${text}`);
    if (!labels.has(text)) continue;
    if (sticksOut && style.overflowX === 'hidden') found.push(`cut off: ${text}`);
    for (const word of node.data.matchAll(/\p{L}+/gu)) {
      range.setStart(node, word.index);
      range.setEnd(node, word.index + word[0].length);
      const lines = new Set([...range.getClientRects()].map(({ top }) => top));
      if (lines.size > 1) found.push(`broken word: ${word[0]}`);
    }
  }
  return found;
}

/** Runs in the page. The choice of a list and a placeholder have no text node that can be measured. */
function cutFields() {
  // On a phone, the search is as narrow as its icon until it has the focus.
  const ICON_PX = 48;
  const ruler = document.createElement('canvas').getContext('2d') as CanvasRenderingContext2D;
  const found: string[] = [];
  for (const field of document.querySelectorAll<HTMLElement>('select, input[placeholder]')) {
    const text =
      field instanceof HTMLSelectElement
        ? field.selectedOptions[0]?.text
        : field.getAttribute('placeholder');
    if (!text || field.clientWidth <= ICON_PX) continue;
    const style = getComputedStyle(field);
    ruler.font = `${style.fontWeight} ${style.fontSize} ${style.fontFamily}`;
    const room = field.clientWidth - parseFloat(style.paddingLeft) - parseFloat(style.paddingRight);
    if (ruler.measureText(text).width > room + 1) found.push(`cut off: ${text}`);
  }
  return found;
}

test.each(['nl', 'de'])(
  'the texts of a mailbox owner fit their screens in %s',
  async (language) => {
    const messages = messagesOf(language);
    const problems: string[] = [];

    async function inspect(page: Page, screen: string) {
      for (const phone of [true, false]) {
        await changeView(page, { phone });
        const name = `fit-${language}-${screen}-${phone ? 'phone' : 'desktop'}`;
        await screenshot(page, name);
        const found = [
          await page.evaluate(faults, messages),
          await page.evaluate(cutFields),
        ].flat();
        if ((await overflow(page)) > 0) found.push('wider than the window');
        problems.push(...found.map((fault) => `${name}: ${fault}`));
      }
    }

    /** Inspects each tab of a screen, and the forms that its buttons open. */
    async function visit(page: Page, path: string, forms: string[]) {
      await page.goto(path);
      await settled(page);
      const tabs = page.getByRole('tab');
      const parts = path.split('/').filter((part) => /^[a-z-]+$/.test(part));
      for (let tab = 0; tab < Math.max(1, await tabs.count()); tab++) {
        if (tab > 0) await tabs.nth(tab).click();
        await inspect(page, [...parts, tab].join('-'));
        for (const id of forms) {
          const button = page.getByRole('button', { name: messages[id], exact: true });
          if ((await button.count()) === 0) continue;
          await button.first().click();
          await page.getByRole('dialog').waitFor();
          await inspect(page, id);
          await page.keyboard.press('Escape');
          await page.getByRole('dialog').waitFor({ state: 'hidden' });
        }
      }
    }

    const outside = await site.open('/sign-in', { language });
    await outside.getByText(messages['sign-in-forgot']).waitFor();
    for (const path of ['/sign-in', '/forgot']) await visit(outside, path, []);

    const user = await newUser(site);
    const attachments = [{ filename: 'offer.txt', content: 'Twelve chairs' }];
    await append(site, user, [message({ subject: 'Offer', attachments })]);
    await site.send({ to: user.address, subject: 'Delivery' });
    const page = await openMail(site, user, '/webmail', { language });
    await openMessage(page, 'Offer');
    await inspect(page, 'reader');
    for (const [path, form] of Object.entries(WEBMAIL)) await visit(page, path, [form]);

    // A set's iterator also visits the links that each screen adds.
    const settings = new Set([`/accounts/${user.username}`]);
    for (const path of settings) {
      await visit(page, path, FORMS);
      const links = await page
        .locator('a[href^="/accounts/"]')
        .evaluateAll((all) => all.map((link) => (link as HTMLAnchorElement).pathname));
      for (const link of links) settings.add(link);
    }
    expect(problems).toEqual([]);
    expect(settings.size).toBeGreaterThan(10);
  },
  TOUR_MS,
);
