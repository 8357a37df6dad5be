// What the webmail does while the server's responses are outstanding.

import type { Route } from 'playwright-core';
import { expect, test } from 'vitest';
import { addLatency } from './conditions';
import { axe, fakeClock, settled, signIn, useSite, waitFor, type Page } from './harness';
import { append, message, newUser, openMail, openMessage, row } from './webmail';

const site = useSite();

/** Leaves the matching requests unanswered, and collects them. */
async function stall(page: Page, url: RegExp) {
  const held: Route[] = [];
  await page.route(url, (route) => void held.push(route));
  return held;
}

test.each([
  ['the API', '/webmail', /me\/access/],
  ['JMAP', '/webmail', /jmap\/api/],
  ['DAV', '/contacts', /\/dav\//],
])('a request to %s times out', async (_, path, url) => {
  const page = await openMail(site, await newUser(site), path);
  await fakeClock(page).install();
  await stall(page, url);
  await page.reload();
  await waitFor('the error', async () => {
    await page.clock.fastForward(10_000);
    return page.getByText('The server cannot be reached').count();
  });
});

test('a silent upload and a silent event stream are begun again', async () => {
  const page = await openMail(site, await newUser(site));
  await fakeClock(page).install();
  const [uploads, streams] = [await stall(page, /jmap\/upload/), await stall(page, /closeafter/)];
  await page.goto('/webmail?compose=mailto:ann@example.net');
  const file = { name: 'notes.txt', mimeType: 'text/plain', buffer: Buffer.from('Notes') };
  await page.locator('.composer input[type=file]:not([accept])').setInputFiles(file);
  await waitFor('both requests', () => uploads.length > 0 && streams.length > 0);
  await page.clock.fastForward(61_000);
  await waitFor('both again', () => uploads.length > 1 && streams.length > 1);
});

test('the inbox needs one round trip for its data', async () => {
  const user = await newUser(site);
  await append(site, user, [message({ subject: 'First' })]);
  const page = await openMail(site, user, '/webmail', { ownInbox: true });
  await waitFor('a start that is complete', async () => {
    await page.reload();
    await row(page, 'First').waitFor();
    return page.evaluate(() => localStorage['first-reads'].includes('Email/query'));
  });
  await page.goto('about:blank');
  const held = await stall(page, /\/(api|jmap)\b/);
  await page.goto('/webmail');
  await waitFor('the first reads', () => held.length === 5);
  await Promise.all(held.map((route) => route.continue()));
  await row(page, 'First').waitFor();
});

test('the next conversation and the previous one open without a round trip', async () => {
  const user = await newUser(site);
  const mails = [
    { subject: 'Older', text: 'The question.', messageId: '<q@example.net>' },
    { subject: 'Re: Older', html: '<p>The answer.</p>', inReplyTo: '<q@example.net>' },
    { subject: 'Middle' },
    { subject: 'Newer', text: 'The news.' },
  ];
  await append(
    site,
    user,
    mails.map((one, day) => ({ raw: message(one), date: new Date(2026, 0, day + 1) })),
  );
  // Chromium caches nothing from a site whose certificate is only tolerated.
  const page = await site.open(`http://localhost:${site.node.port('http')}/webmail`);
  await signIn(page, user);
  await openMessage(page, 'Middle');
  await waitFor('the page for frames', () => page.frames().some((one) => /frame$/.test(one.url())));
  await settled(page);
  // Unlike a route, this leaves the browser's cache in use.
  await addLatency(page, 600_000);
  await page.keyboard.press('j');
  await page.locator('.wm-body').getByText('The question.').waitFor();
  await page.frameLocator('.wm-body iframe').getByText('The answer.').waitFor();
  expect(await (await openMessage(page, 'Newer')).innerText()).toContain('The news.');
});

test('a silent frame can be tried again, and its text does not wait for images', async () => {
  const user = await newUser(site);
  const attachments = [{ filename: 'a.png', cid: 'a@b', content: 'x' }];
  const html = '<img alt="" src="cid:a@b"><p>The words.</p>';
  await append(site, user, [message({ subject: 'Slow', html, attachments })]);
  const page = await openMail(site, user);
  await fakeClock(page).install();
  const [images] = [await stall(page, /a\.png/), await stall(page, /mail\/frame/)];
  const opened = await openMessage(page, 'Slow');
  await waitFor('the error', async () => {
    await page.clock.fastForward(10_000);
    return opened.getByText('The server cannot be reached').count();
  });
  await axe(page);
  await page.route(/mail\/frame/, (route) => route.continue());
  await opened.getByRole('button', { name: 'Try again' }).click();
  await opened.frameLocator('iframe').getByText('The words.').waitFor();
  await waitFor('the request for the image', () => images.length > 0);
  expect((await opened.locator('iframe').boundingBox())?.height).toBeGreaterThan(15);
});

test('an unavailable message is reported as such, by the reader and by a search', async () => {
  const login = await newUser(site);
  await append(site, login, [message({ subject: 'Old', text: 'From the bucket' })]);
  const page = await site.signIn(login, '/webmail/settings');
  const description = 'a message is unavailable; try again later';
  const methodResponses = [['error', { type: 'serverUnavailable', description }, '0']];
  await page.route('**/jmap/api', (route) =>
    /fetchHTMLBodyValues|the bucket/.test(route.request().postData() ?? '')
      ? route.fulfill({ json: { methodResponses } })
      : route.fallback(),
  );
  await page.goto('/webmail');
  await row(page, 'Old').click();
  await page.locator('.wm-reader').getByText('This message is temporarily unavailable').waitFor();
  await page.getByLabel('Search mail').fill('"the bucket"');
  await page.keyboard.press('Enter');
  await page.getByText('This search must read a message').waitFor();
});
