// Visits every screen that links lead to, as each role and in several views. It runs axe, checks
// that nothing is wider than the window, and writes screenshots/ROLE-PATH-VIEW.png.
//
//   SCREENS   a regular expression that selects among "ROLE PATH", such as "^owner .*/rules"
//   VIEWS     "all" for the eight combinations of language, theme and width. Otherwise each role
//             gets one view, and the first role that reaches a screen also gets the opposite one.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { beforeAll, expect, test } from 'vitest';
import { violations } from './checks';
import {
  changeView,
  overflow,
  screenshot,
  settled,
  useSite,
  type Page,
  type Role,
  type View,
} from './harness';

const SELECTED = new RegExp(process.env.SCREENS ?? '');
const SCREENS_MAX = 200;
const TOUR_MS = 1_200_000;
const PUBLIC = ['/sign-in', '/sign-in/oidc/server', '/forgot', '/reset', '/setup'];
const ALL_VIEWS = process.env.VIEWS === 'all';
const BOTH = [false, true];
/** The views of each language. They share a page, whose theme and width are changed in place. */
const VIEWS: View[][] = ALL_VIEWS
  ? (['en', 'fr'] as const).map((language) =>
      BOTH.flatMap((phone) => BOTH.map((dark) => ({ language, dark, phone }))),
    )
  : [[{ language: 'en' }], [{ language: 'fr', dark: true, phone: true }]];

const site = useSite();
beforeAll(async () => {
  const samples = fileURLToPath(new URL('../../deploy/lib/demo', import.meta.url));
  execFileSync(samples, [site.node.data, join(site.node.folder, 'ready.json')]);
  await site.api('PUT', '/accounts/archive@atelier.test/legal-hold', { reason: 'Case 14' });
});

/** The roles whose accounts the tour creates, each with its path in the API. */
const CREATED = { reseller: '/resellers', support: '/support-accounts' };

/** The sample customer's accounts share the demo's password. */
async function login(role: Role | keyof typeof CREATED) {
  if (role === 'operator') return role;
  if (role === 'reseller' || role === 'support') {
    const own = { username: role, password: 'a long enough passphrase' };
    await site.api('POST', CREATED[role], own);
    const assignment = { reseller: own.username };
    if (role === 'reseller') await site.api('PUT', '/customers/atelier.test/reseller', assignment);
    return own;
  }
  const username = `${role === 'owner' ? 'sales' : 'admin'}@atelier.test`;
  return { username, password: site.accounts[0].password };
}

/** Equal for two paths that show the same screen. A login without a mailbox has screens of its own. */
const screenOf = (path: string) =>
  path.replace(/^\/domains\/[^/]+/, '/domains/x').replace(/\/[^/]*[\d@.][^/]*/g, '/x');

/** Goes to a path without loading the application again. */
async function go(page: Page, path: string) {
  await page.evaluate((to) => history.pushState({}, '', to), path);
  await settled(page);
}

/** Follows links from the start page, and returns one path for each screen. */
async function discover(page: Page) {
  const found = new Map<string, string>();
  const add = (path: string) => found.has(screenOf(path)) || found.set(screenOf(path), path);
  add(new URL(page.url()).pathname);
  for (const path of found.values()) {
    expect(found.size).toBeLessThan(SCREENS_MAX);
    await go(page, path);
    const links = await page
      .locator('a[href^="/"]:not([download])')
      .evaluateAll((all) => all.map((link) => (link as HTMLAnchorElement).pathname));
    // The help is too long for a screenshot, and has a test of its own.
    links.filter((link) => !/^\/($|api\/|mail\/|help$)/.test(link)).forEach(add);
  }
  return [...found.values()];
}

async function inspect(page: Page, role: string, path: string, views: View[]) {
  await go(page, path);
  const tabs = page.getByRole('tab');
  for (let tab = 0; tab < Math.max(1, await tabs.count()); tab++) {
    if (tab > 0) await tabs.nth(tab).click();
    for (const view of views) {
      if (views.length > 1) await changeView(page, view);
      const look = [view.language, view.dark ? 'dark' : 'light', view.phone ? 'phone' : 'desktop'];
      const name = [role, ...screenOf(path).split('/'), tab || '', ...look]
        .filter(Boolean)
        .join('-');
      await screenshot(page, name);
      expect.soft(await violations(page), name).toEqual([]);
      expect.soft(await overflow(page), `${name} is too wide`).toBeLessThanOrEqual(0);
    }
  }
}

/** The screens that an earlier role has seen in every view. */
const seen = new Set<string>();

test.each(['public', 'operator', 'administrator', 'owner', 'reseller', 'support'] as const)(
  'the screens of %s',
  async (role) => {
    const user = role === 'public' ? undefined : await login(role);
    const start = (view: View) =>
      user ? site.signIn(user, '/', view) : site.open('/sign-in', view);
    const all = role === 'public' ? PUBLIC : [...(await discover(await start({}))), '/nowhere'];
    const paths = all.filter((path) => SELECTED.test(`${role} ${path}`));
    const unseen = paths.filter((path) => !seen.has(screenOf(path)));
    for (const path of paths) seen.add(screenOf(path));
    for (const views of VIEWS) {
      const visits = ALL_VIEWS || views === VIEWS[0] ? paths : unseen;
      if (visits.length === 0) continue;
      const page = await start(views[0]);
      // A screen that is offered to a role must not ask for anything that the role may not read.
      const refused = new Set<string>();
      page.on('response', (response) => {
        if (response.status() === 403) refused.add(`${page.url()}: ${response.url()}`);
      });
      for (const path of visits) await inspect(page, role, path, views);
      expect.soft([...refused]).toEqual([]);
      await page.context().close();
    }
  },
  TOUR_MS * VIEWS[0].length,
);
