// What the tests of contacts and calendar share: DAV requests beside the page, and its controls.

import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { violations } from './checks';
import { changeView, overflow, screenshot, type Page, type Site, type View } from './harness';
import { newUser, openMail } from './webmail';

const SYNC =
  '<sync-collection xmlns="DAV:"><sync-token/><sync-level>1</sync-level><prop><getetag/></prop></sync-collection>';

/** Signs in a new user, and gives access to the default collection as another client has it. */
export async function start(
  site: Site,
  kind: 'addressbooks' | 'calendars',
  path: string,
  view?: View,
) {
  const login = await newUser(site);
  const page = await openMail(site, login, path, view);
  const home = `/dav/${kind}/${login.username}/default/`;
  const send = (method: string, href: string, body?: string, type = 'application/xml') =>
    page.evaluate(
      async ({ method, href, body, type }) => {
        const headers = { 'X-Requested-With': 'estafette', 'Content-Type': type, Depth: '0' };
        const response = await fetch(href, { method, body, headers, cache: 'no-store' });
        if (!response.ok && method !== 'GET') throw new Error(await response.text());
        return response.text();
      },
      { method, href, body, type },
    );
  const put = (name: string, text: string) =>
    send('PUT', home + name, text, kind === 'calendars' ? 'text/calendar' : 'text/vcard');
  /** All objects, unfolded, as one text. */
  const stored = async () => {
    const hrefs = (await send('REPORT', home, SYNC)).match(/\/dav\/[^<]+\.(ics|vcf)/g) ?? [];
    const texts = await Promise.all(hrefs.map((href) => send('GET', href)));
    return texts.join('').replace(/\r\n[ \t]/g, '');
  };
  return { login, page, put, stored };
}

/** Stores a card in the default address book of the user who is signed in. */
export const addContact = (page: Page, username: string, name: string, ...lines: string[]) =>
  page.evaluate(
    async ({ href, body }) => {
      const headers = { 'X-Requested-With': 'estafette', 'Content-Type': 'text/vcard' };
      const response = await fetch(href, { method: 'PUT', body, headers });
      if (!response.ok) throw new Error(await response.text());
    },
    {
      href: `/dav/addressbooks/${username}/default/${encodeURIComponent(name)}.vcf`,
      body: [
        'BEGIN:VCARD',
        'VERSION:3.0',
        `UID:${name}`,
        `FN:${name}`,
        ...lines,
        'END:VCARD',
        '',
      ].join('\r\n'),
    },
  );

export type Person = Awaited<ReturnType<typeof start>>;

/** Shares the default collection. `lr` allows reading, and `lrswikxte` also writing. */
export const share = (
  site: Site,
  owner: Person,
  kind: 'calendar' | 'address_book',
  user: Person,
  rights: string,
) =>
  site.api('PUT', `/accounts/${owner.login.username}/mailboxes/acl/${user.login.address}`, {
    [kind]: 'default',
    rights,
  });

export const press = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).last().click();
export const field = (page: Page, name: string) =>
  page.getByRole('dialog').getByLabel(name, { exact: true });
export const choose = (page: Page, name: string) => page.getByRole('menuitem', { name }).click();
export const closed = (page: Page) => expect.poll(() => page.locator('.backdrop').count()).toBe(0);
export const file = (name: string, text: string) => ({
  name,
  mimeType: 'text/plain',
  buffer: Buffer.from(text),
});

export async function exported(page: Page, collection: string, item: string) {
  await press(page, `Actions for ${collection}`);
  const [download] = await Promise.all([page.waitForEvent('download'), choose(page, item)]);
  return readFileSync(await download.path(), 'utf8');
}

/** Takes a screenshot and runs axe, on a light desktop and on a dark phone. */
export async function inspect(page: Page, name: string) {
  for (const phone of [true, false]) {
    await changeView(page, { phone, dark: phone });
    await screenshot(page, `${name}-${phone ? 'phone' : 'desktop'}`);
    expect.soft(await violations(page), name).toEqual([]);
    expect.soft(await overflow(page), name).toBeLessThanOrEqual(0);
  }
}
