// Calendars and address books of others: shared ones, and subscriptions.

import { expect, test } from 'vitest';
import { choose, closed, field, inspect, press, share, start } from './dav';
import { calendar, event, people, shown, WEEK } from './events';
import { useSite, type Page } from './harness';
import { useOutside } from './outside';
import { openMessage } from './webmail';

const publisher = await useOutside(({ url }, response) => {
  if (url !== '/holidays.ics') return void response.writeHead(404).end();
  response
    .writeHead(200, { 'content-type': 'text/calendar' })
    .end(calendar(event('Holiday', '29', 'P1D')));
});
const site = useSite({ settings: { egress: publisher.egress } });
const WRITE = 'lrswikxte';
const dialogButtons = (page: Page) =>
  page.getByRole('dialog').locator('.button:not(.icon-only)').allInnerTexts();

async function menuOf(page: Page, name: string) {
  await press(page, `Actions for ${name}`);
  await page.getByRole('menu').waitFor();
  const items = await page.getByRole('menuitem').allInnerTexts();
  await page.keyboard.press('Escape');
  return items;
}

test('a calendar is shared for reading, hides private events, and has the name that its reader gives it', async () => {
  const [ann, bo] = [await start(site, 'calendars', WEEK), await start(site, 'calendars', WEEK)];
  await ann.put('a.ics', calendar(event('Training', '26T100000', 'PT2H')));
  await ann.page.locator('.cal-grid [data-date="2041-03-25"][tabindex="0"]').press('Enter');
  await field(ann.page, 'Title').fill('Doctor');
  await field(ann.page, 'Private').check();
  await press(ann.page, 'Save');
  await closed(ann.page);
  await press(ann.page, 'Actions for Calendar');
  await choose(ann.page, 'Share…');
  await field(ann.page, 'Address of the person').fill(bo.login.address);
  await press(ann.page, 'Share');
  await ann.page.getByRole('dialog').getByText(bo.login.address).first().waitFor();

  const [{ page }, name] = [bo, `Calendar (${ann.login.address})`];
  await page.reload();
  await shown(page, 'Private').waitFor();
  expect(await page.getByText('Doctor').count()).toBe(0);
  await page.getByText('Read-only').waitFor();
  await inspect(page, 'calendar-shared');
  await shown(page, 'Training').click();
  await page.getByRole('dialog').getByText(name, { exact: true }).waitFor();
  expect(await dialogButtons(page)).toEqual([]);
  await page.keyboard.press('Escape');
  expect(await menuOf(page, name)).toEqual(['Edit', 'Export as iCalendar', 'Decline']);
  await press(page, `Actions for ${name}`);
  await choose(page, 'Edit');
  await field(page, 'Name').fill('Boss');
  await field(page, 'Red').check();
  await press(page, 'Save');
  await page.getByRole('checkbox', { name: /^Boss/ }).waitFor();
  await ann.page.reload();
  await ann.page.getByRole('checkbox', { name: 'Calendar', exact: true }).waitFor();

  await site.api('DELETE', `/accounts/${ann.login.username}/mailboxes/acl/${bo.login.address}`);
  await press(page, 'Month');
  await shown(page, 'Training').waitFor({ state: 'detached' });
  expect(await page.locator('.alert').count()).toBe(0);
});

test('an event moves into a shared calendar, where the owner is the organizer', async () => {
  const [ann, bo] = [await start(site, 'calendars', WEEK), await start(site, 'calendars', WEEK)];
  await share(site, ann, 'calendar', bo, WRITE);
  await bo.put('a.ics', calendar(event('Fair', '26T100000', 'PT2H', 'X-STAND:4')));
  await bo.put(
    'b.ics',
    calendar(event('Call', '27T100000', 'PT1H', ...people(bo.login.address, 'out@example.net'))),
  );
  const [{ page }, label] = [bo, `Calendar (${ann.login.address})`];
  await page.reload();
  const move = async (title: string) => {
    await shown(page, title).click();
    await press(page, 'Edit');
    await field(page, 'Calendar').selectOption({ label });
    await press(page, 'Save');
  };
  await move('Fair');
  await closed(page);
  expect(await ann.stored()).toContain('X-STAND:4');
  expect(await bo.stored()).not.toContain('Fair');
  await shown(page, 'Fair').click();
  await press(page, 'Edit');
  await field(page, 'Guests').fill('out@example.net ');
  await press(page, 'Save');
  await closed(page);
  expect(await ann.stored()).toMatch(new RegExp(`^ORGANIZER.*:mailto:${ann.login.address}`, 'm'));
  await move('Call');
  await page.getByText('cannot move to another person’s calendar').waitFor();
});

test('a shared event is neither an overlap nor the copy of an invitation', async () => {
  const [ann, bo] = [
    await start(site, 'calendars', WEEK),
    await start(site, 'calendars', '/webmail'),
  ];
  await share(site, ann, 'calendar', bo, WRITE);
  const audit = event(
    'Audit',
    '26T100000',
    'PT1H',
    ...people('sender@example.net', ann.login.address, bo.login.address),
  );
  await ann.put('a.ics', calendar(audit));
  await ann.put('b.ics', calendar(event('Dentist', '26T103000', 'PT1H')));
  const icalEvent = { method: 'REQUEST', content: calendar('METHOD:REQUEST\r\n', audit) };
  await site.send({ to: bo.login.address, subject: 'Audit', icalEvent });
  await openMessage(bo.page, 'Audit');
  await press(bo.page, 'Accept');
  await expect.poll(bo.stored).toContain('PARTSTAT=ACCEPTED');
  expect(await ann.stored()).not.toContain('PARTSTAT=ACCEPTED');
  expect(await bo.page.getByText('Overlaps').count()).toBe(0);
});

test('a shared address book is read-only until writing is granted', async () => {
  const [ann, bo] = [
    await start(site, 'addressbooks', '/contacts'),
    await start(site, 'addressbooks', '/contacts'),
  ];
  const card = [
    'BEGIN:VCARD',
    'VERSION:3.0',
    'UID:a',
    'FN:Zoé Roy',
    'N:Roy;Zoé;;;',
    'END:VCARD',
    '',
  ];
  await ann.put('a.vcf', card.join('\r\n'));
  expect(await menuOf(ann.page, 'Contacts')).toContain('Share…');
  await share(site, ann, 'address_book', bo, 'lr');
  const { page } = bo;
  await page.reload();
  await page.getByRole('link', { name: ann.login.address }).click();
  await page.locator('.contact-row', { hasText: 'Zoé' }).click();
  await page.getByText(`Contacts (${ann.login.address})`).waitFor();
  expect(await page.getByRole('button', { name: 'Edit' }).count()).toBe(0);
  await inspect(page, 'contacts-shared');
  await share(site, ann, 'address_book', bo, WRITE);
  await page.reload();
  await press(page, 'Edit');
  await field(page, 'Address book').selectOption({ label: 'Contacts' });
  await press(page, 'Save');
  await closed(page);
  expect([await ann.stored(), await bo.stored()]).toEqual([
    '',
    expect.stringContaining('FN:Zoé Roy'),
  ]);
});

test('an outside calendar is subscribed to, reports its refreshes, and is dropped', async () => {
  const { page } = await start(site, 'calendars', WEEK);
  const url = publisher.url.replace('https', 'webcal');
  await press(page, 'Subscribe to a calendar');
  await field(page, 'Address of the calendar').fill(`${url}/missing.ics`);
  await field(page, 'Name').fill('Holidays');
  await press(page, 'Subscribe');
  await page
    .locator('.field-error')
    .getByText('could not fetch this calendar (the publisher has answered with the status 404).')
    .waitFor();
  await inspect(page, 'calendar-subscribe');
  await field(page, 'Address of the calendar').fill(`${url}/holidays.ics`);
  await press(page, 'Subscribe');
  await closed(page);
  await page.getByRole('checkbox', { name: /^Holidays Refreshed/ }).waitFor();
  await shown(page, 'Holiday').click();
  await page.getByRole('dialog').getByText('Holidays').waitFor();
  expect(await dialogButtons(page)).toEqual([]);
  // The next refresh is too far away to wait for.
  await page.route('**/dav/calendars/*/', async (route) => {
    const response = await route.fetch();
    const body = (await response.text()).replace(
      /<((?:\w+:)?refresh-error)([^>]*)\/>/g,
      '<$1$2>too-large</$1>',
    );
    await route.fulfill({ response, body });
  });
  await page.reload();
  await page.getByText('The last refresh failed: the calendar is too large.').waitFor();
  await inspect(page, 'calendar-subscription');
  await page.unrouteAll({ behavior: 'wait' });
  await press(page, 'Actions for Holidays');
  await choose(page, 'Unsubscribe');
  await press(page, 'Unsubscribe');
  await shown(page, 'Holiday').waitFor({ state: 'detached' });
});
