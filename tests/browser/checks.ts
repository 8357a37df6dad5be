// What every screen must satisfy.

import type axeCore from 'axe-core';
import { mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import type { BrowserContext, Page } from 'playwright-core';
import { expect } from 'vitest';
import { waitFor } from './server';

const FOLDER = fileURLToPath(new URL('screenshots/', import.meta.url));
/** For a screenshot in Firefox, Playwright inserts the style `body {}`, which the CSP blocks by this hash. */
const SCREENSHOT_STYLE = 'sha256-YjaKGiklmzC6wjXA513HAMmzus8VE61XCOT+SmwNZWA=';
const BLOCKED_IN_FRAME = /^Blocked script execution in '[^']*\/mail\/frame'/;
/** Each page compiles this anew, so it is the minified build. */
const AXE_SOURCE = readFileSync(
  createRequire(import.meta.url).resolve('axe-core/axe.min.js'),
  'utf8',
);
const pending = new WeakMap<Page, Set<unknown>>();
const withFakeClock = new WeakSet<BrowserContext>();

/**
 * Returns Playwright's clock for all tabs of a page. The clock starts a timer in each frame, which the
 * sandbox for mail blocks 100 ms later. That error is therefore ignored in these tabs from now on.
 */
export function fakeClock(page: Page) {
  withFakeClock.add(page.context());
  return page.clock;
}

/** Collects errors of the console, which include CSP violations and missing translations. */
export function watch(page: Page, problems: string[]) {
  const requests = new Set<unknown>();
  pending.set(page, requests);
  page.on('request', (request) => {
    const isInFrame = request.frame() !== page.mainFrame();
    if (request.isNavigationRequest() && !isInFrame) requests.clear();
    // Firefox does not report this type of resource.
    const isStream =
      request.resourceType() === 'eventsource' || /\/jmap\/events\?/.test(request.url());
    // An event stream never ends, and the requests of a frame that is removed get no last event.
    if (!isStream && !isInFrame) requests.add(request);
  });
  page.on('requestfinished', (request) => {
    // The old document makes requests until the new one has arrived, and these get no last event.
    if (requests.delete(request) && request.isNavigationRequest()) requests.clear();
  });
  page.on('requestfailed', (request) => requests.delete(request));
  page.on('pageerror', ({ stack }) => {
    if (!stack?.includes(SCREENSHOT_STYLE)) problems.push(`${page.url()}: ${stack}`);
  });
  page.on('console', (message) => {
    // The browser also logs each response that reports an error.
    if (message.type() !== 'error' || message.text().startsWith('Failed to load resource')) return;
    if (withFakeClock.has(page.context()) && BLOCKED_IN_FRAME.test(message.text())) return;
    problems.push(`${page.url()}: ${message.text()}`);
  });
  page.on('response', (response) => {
    if (response.status() === 500) problems.push(`${response.url()}: status 500`);
  });
}

/** Waits until the screen has loaded and no longer moves. */
export async function settled(page: Page) {
  await page.locator('h1').first().waitFor({ state: 'attached' });
  let calm = 0;
  await waitFor('the screen to load', async () => {
    const busy = pending.get(page)?.size || (await page.locator('[aria-busy=true]').count());
    calm = busy ? 0 : calm + 1;
    return calm >= 2;
  });
}

/** Returns the violations of WCAG 2.2 AA and of axe's best practices. */
export async function violations(page: Page): Promise<string[]> {
  await settled(page);
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(AXE_SOURCE);
  return page.evaluate(async () => {
    const { axe } = window as unknown as { axe: typeof axeCore };
    const runOnly = ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'];
    // The frames hold mail, which others have written, and run no script.
    const options = { runOnly, preload: false, iframes: false };
    const results = await axe.run({ ...options, resultTypes: ['violations'] });
    return results.violations.flatMap(({ id, nodes }) =>
      nodes.map((node) => `${id}: ${node.html.slice(0, 160)} ${node.failureSummary}`),
    );
  });
}

/** Fails if axe reports a violation. */
export async function axe(page: Page) {
  expect(await violations(page)).toEqual([]);
}

/** The number of pixels by which the page is wider than its window. */
export const overflow = (page: Page) =>
  page.evaluate(() => document.documentElement.scrollWidth - window.innerWidth);

/**
 * Writes screenshots/NAME.png, which is not committed. No test looks at these pictures, so
 * SCREENSHOTS=none leaves out those that do not show a failure.
 */
export async function screenshot(page: Page, name: string, { wait = true, whole = true } = {}) {
  if (wait) await settled(page);
  if (process.env.SCREENSHOTS === 'none' && !name.startsWith('failed-')) return;
  mkdirSync(FOLDER, { recursive: true });
  const fullPage = whole && (await page.locator('.backdrop, .popover').count()) === 0;
  await page.screenshot({ path: `${FOLDER}${name}.png`, fullPage, caret: 'initial' });
}
