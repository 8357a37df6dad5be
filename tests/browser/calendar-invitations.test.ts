// The card of an invitation that comes from outside, whose sender may or may not be authenticated.

import type { SendMailOptions } from 'nodemailer';
import { expect, test } from 'vitest';
import { closed, field, file, inspect, press, start } from './dav';
import { FILTER, privateKey } from './dkim';
import { attendee, calendar, event, people, shown, WEEK } from './events';
import { useSite } from './harness';
import { newUser, openMessage } from './webmail';

const site = useSite({ settings: { filter: FILTER } });
const ANN = 'ann@example.net';
const dkim = { domainName: 'example.net', keySelector: 'key', privateKey };

/** A user, and functions that send mail to them. It is signed, and comes from Ann. */
async function reader() {
  const user = await start(site, 'calendars', '/webmail');
  await site.api('PATCH', `/accounts/${user.login.username}/filter`, { threshold: 20 });
  const send = (subject: string, mail: SendMailOptions) =>
    site.send({ from: ANN, to: user.login.address, subject, dkim, ...mail });
  const arrive = async (subject: string, mail: SendMailOptions) => {
    await send(subject, mail);
    await openMessage(user.page, subject);
  };
  return { ...user, send, arrive };
}

const itip = (method: string, ...events: string[]) => ({
  icalEvent: { method, content: calendar(`METHOD:${method}\r\n`, ...events) },
});
const attached = (content: string | Buffer, contentType = 'text/calendar') => ({
  filename: 'a.ics',
  ...{ content: Buffer.from(content), contentType },
});

test('only the authenticated organizer changes or cancels an event', async () => {
  const { page, login, stored, send, arrive } = await reader();
  const audit = (from: string, sequence: number, organizer = ANN) =>
    event('Audit', from, 'PT1H', `SEQUENCE:${sequence}`, ...people(organizer, login.address));
  const buttons = () => page.locator('.invitation button').allInnerTexts();
  await arrive('First', itip('REQUEST', audit('26T100000', 0)));
  await press(page, 'Accept');
  await expect.poll(stored).toContain('PARTSTAT=ACCEPTED');

  await arrive('Stranger', { ...itip('REQUEST', audit('27T100000', 1)), from: 'eve@example.net' });
  await page.getByText('but this message came from eve@example.net').waitFor();
  expect(await buttons()).toEqual(['Update anyway…']);
  await inspect(page, 'calendar-forged');
  await press(page, 'Update anyway…');
  await press(page, 'Cancel');
  await closed(page);
  await arrive('Unsigned', { ...itip('CANCEL', audit('26T100000', 1)), dkim: undefined });
  await page.getByText(`could not verify that this message came from ${ANN}`).waitFor();
  expect(await buttons()).toEqual(['Remove anyway…']);
  await arrive('Usurper', {
    ...itip('REQUEST', audit('27T100000', 1, 'eve@example.net')),
    from: 'eve@example.net',
  });
  await page.getByText('with another organizer').waitFor();
  expect(await buttons()).toEqual([]);
  expect(await stored()).toContain('20410326T100000');

  await send('Moved', itip('REQUEST', audit('28T150000', 1)));
  await expect.poll(stored).toContain('20410328T150000');
  await openMessage(page, 'Moved');
  await page.getByText('This event is in your calendar.').waitFor();
  await send('Over', itip('CANCEL', audit('28T150000', 2)));
  await expect.poll(stored).toContain('STATUS:CANCELLED');
  await openMessage(page, 'Over');
  await press(page, 'Remove from the calendar');
  await expect.poll(stored).toBe('');
});

test('a forged update is applied neither under an ambiguous name nor from an old card', async () => {
  const { page, login, put, stored, arrive } = await reader();
  const audit = (from: string, sequence: number) =>
    event('Audit', from, 'PT1H', `SEQUENCE:${sequence}`, ...people(ANN, login.address));
  await arrive('Early', { ...itip('REQUEST', audit('27T100000', 1)), dkim: undefined });
  await page.getByRole('button', { name: 'Accept' }).waitFor();
  await put('audit.ics', calendar(audit('26T100000', 0)));
  await press(page, 'Accept');
  await page.getByRole('button', { name: 'Update anyway…' }).waitFor();

  const from = '%ff@example.net';
  const organizer = `ORGANIZER;EMAIL=${ANN}:mailto:${from}`;
  const ambiguous = audit('28T100000', 2).replace(/^ORGANIZER.*/m, organizer);
  await arrive('Ambiguous', { ...itip('REQUEST', ambiguous), from });
  await page.getByText(`Only the organizer, ${ANN}, can change`).waitFor();
  expect(await stored()).toContain('20410326T100000');
});

test('an invitation to an alias or to a group is answered', async () => {
  const { page, login, stored, arrive } = await reader();
  const [alias, group] = [`desk@${site.domain}`, `crew@${site.domain}`];
  const other = await newUser(site);
  await site.api('POST', '/aliases', { address: alias, destinations: [login.address] });
  await site.api('POST', '/aliases', {
    address: group,
    destinations: [login.address, other.address],
  });
  await page.reload();
  await arrive('Alias', {
    ...itip('REQUEST', event('Demo', '26T100000', 'PT1H', ...people(ANN, alias))),
    to: alias,
  });
  await press(page, 'Accept');
  await expect.poll(stored).toMatch(attendee(alias, 'PARTSTAT=ACCEPTED'));
  await arrive('Group', {
    ...itip('REQUEST', event('Party', '27T180000', 'PT3H', ...people(ANN, group))),
    to: group,
  });
  await page.getByText(`You are invited as a member of ${group}.`).waitFor();
  await press(page, 'Maybe');
  await expect.poll(stored).toMatch(attendee(login.address, 'PARTSTAT=TENTATIVE'));
  expect(await stored()).toMatch(attendee(login.address, `MEMBER="mailto:${group}"`));
  // The server notes at the organizer that it has replied.
  expect((await stored()).match(/^ORGANIZER;.*SCHEDULE-STATUS/gm)).toHaveLength(2);
  await page.getByText(`· maybe · member of ${group}`).waitFor();
  await page.getByText(`${group} · group`).waitFor();
  await page.getByRole('button', { name: 'Answered maybe' }).waitFor();
  await inspect(page, 'calendar-group');
});

test('a booking with several events, in several files, is added as a whole', async () => {
  const { page, stored, arrive } = await reader();
  const trains = calendar(
    event('Outward', '26T081800', 'PT4H'),
    event('Return', '28T170000', 'PT4H'),
  );
  const hotel = calendar(event('Hotel', '26', 'P2D'));
  await arrive('Booking', { attachments: [trains, hotel, trains].map((text) => attached(text)) });
  await expect
    .poll(() => page.locator('.invitation-head strong').allInnerTexts())
    .toEqual(['Outward', 'Return', 'Hotel']);
  await inspect(page, 'calendar-booking');
  await press(page, 'Add all 3 events');
  await page.getByText('3 events were saved.').waitFor();
  expect((await stored()).match(/^SUMMARY:/gm)).toHaveLength(3);
  await press(page, 'Undo');
  await expect.poll(stored).toBe('');
});

/** Without a UID, and with a date and a character that iCalendar does not allow. */
const FAULTY = calendar(
  event('Réunion', '01T081800', 'PT1H', 'DESCRIPTION:a\vb')
    .replace('UID:Réunion\r\n', '')
    .replace('20410301', '2041-03-26'),
);

test('an event is read in its charset and repaired, and is recognized afterwards', async () => {
  const { page, stored, arrive } = await reader();
  const part = attached(Buffer.from(FAULTY, 'latin1'), 'text/calendar; charset=iso-8859-1');
  await arrive('Ticket', { attachments: [part] });
  await page.locator('.invitation').getByText('Réunion').waitFor();
  await page.getByText('26 March 2041, 08:18').waitFor();
  await press(page, 'Add to the calendar');
  await expect.poll(stored).toContain('SUMMARY:Réunion');
  await page.reload();
  await page.getByText('This event is in your calendar.').waitFor();
});

test('a file without UIDs is repaired, and imported only once', async () => {
  const { page } = await start(site, 'calendars', WEEK);
  const choose = async (preview: string) => {
    await press(page, 'Import events');
    await field(page, 'File').setInputFiles(file('a.ics', FAULTY));
    await page.getByText(preview).waitFor();
  };
  await choose('To import: 1.');
  await press(page, 'Import');
  await shown(page, 'Réunion').waitFor();
  await closed(page);
  await choose('To import: 0. Already there: 1.');
});

test('the size of an invitation is limited by the server alone', async () => {
  const { page, stored, arrive } = await reader();
  const attach = `ATTACH;ENCODING=BASE64;VALUE=BINARY:${`\r\n ${'A'.repeat(72)}`.repeat(16_000)}`;
  await arrive('Large', {
    attachments: [attached(calendar(event('Plans', '26T100000', 'PT1H', attach)))],
  });
  await press(page, 'Add to the calendar');
  await page.getByText('This event is in your calendar.').waitFor();
  expect((await stored()).length).toBeGreaterThan(1 << 20);
  await page.route('**/dav/calendars/*/', async (route) => {
    const response = await route.fetch();
    const body = (await response.text()).replace(
      /(max-resource-size[^>]*>)\d+/g,
      (_, tag: string) => `${tag}1000`,
    );
    await route.fulfill({ response, body });
  });
  await page.reload();
  await page.getByText('is too large to be shown').waitFor();
});

test('the user confirms an answer, an update and a cancellation that are not authenticated', async () => {
  const { page, login, put, stored, arrive } = await reader();
  const unsigned = (subject: string, method: string, text: string) =>
    arrive(subject, { ...itip(method, text), dkim: undefined });
  const own = event('Own', '25T100000', 'PT1H', ...people(login.address, ANN));
  await put('own.ics', calendar(own));
  await unsigned('Answer', 'REPLY', own.replace('NEEDS-ACTION', 'DECLINED'));
  await page.getByText(`could not verify that this answer came from ${ANN}`).waitFor();
  await inspect(page, 'calendar-unverified-answer');
  await press(page, 'Record anyway…');
  await press(page, 'Record anyway');
  await page.getByText('This answer is in your calendar.').waitFor();
  expect(await stored()).toMatch(attendee(ANN, 'PARTSTAT=DECLINED'));

  const audit = (from: string, sequence: number) =>
    event('Audit', from, 'PT1H', `SEQUENCE:${sequence}`, ...people(ANN, login.address));
  await put('audit.ics', calendar(audit('26T100000', 0)));
  await unsigned('Moved', 'REQUEST', audit('27T100000', 1));
  await press(page, 'Update anyway…');
  await press(page, 'Update anyway');
  await expect.poll(stored).toContain('20410327T100000');
  await press(page, 'Undo');
  await expect.poll(stored).toContain('20410326T100000');
  await unsigned('Over', 'CANCEL', audit('26T100000', 2));
  await press(page, 'Remove anyway…');
  await press(page, 'Remove anyway');
  await expect.poll(stored).not.toContain('Audit');
});
