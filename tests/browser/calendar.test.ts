// The calendar screen and invitations. The effects are checked over CalDAV and IMAP; outside mail arrives over SMTP.

import { expect, test } from 'vitest';
import { closed, exported, field, file, inspect, press, start } from './dav';
import { calendar, event, shown, WEEK } from './events';
import { useSite, type Page } from './harness';
import { newUser, openMail, openMessage } from './webmail';

const site = useSite();

/** Drags down from a point, in pixels. */
async function drag(page: Page, x: number, y: number, down: number) {
  await page.mouse.move(x, y);
  await page.mouse.down();
  await page.mouse.move(x, y + down, { steps: 4 });
  await page.mouse.up();
}

async function boxOf(page: Page, selector: string) {
  const box = await page.locator(selector).last().boundingBox();
  if (!box) throw new Error(`${selector} is not shown`);
  return box;
}

test('a file is imported, shown in each view, searched and exported', async () => {
  const { page } = await start(site, 'calendars', WEEK);
  const events = [
    event('Stand-up', '25T090000', 'PT30M', 'RRULE:FREQ=DAILY;COUNT=5'),
    event('Design review', '26T103000', 'PT2H', 'LOCATION:Room 2'),
    event('Lunch', '27T123000', 'PT1H'),
    event('Workshop', '28T140000', 'PT3H'),
    event('Trade fair', '29', 'P2D'),
  ];
  await press(page, 'Import events');
  await field(page, 'File').setInputFiles(file('a.ics', calendar(...events)));
  await page.getByText('To import: 5.').waitFor();
  await press(page, 'Import');
  await closed(page);
  await expect.poll(() => shown(page, 'Stand-up').count()).toBe(5);
  await press(page, 'New calendar');
  await field(page, 'Name').fill('Home');
  await press(page, 'Save');
  await closed(page);
  await shown(page, 'Lunch').press('Enter');
  await press(page, 'Edit');
  await field(page, 'Calendar').selectOption({ label: 'Home' });
  await press(page, 'Save');
  await closed(page);
  expect((await exported(page, 'Home', 'Export')).match(/^SUMMARY:.*/gm)).toEqual([
    'SUMMARY:Lunch',
  ]);
  await page.reload();
  await shown(page, 'Lunch').waitFor();
  await inspect(page, 'calendar-week');
  await press(page, 'Month');
  await inspect(page, 'calendar-month');
  await press(page, 'Agenda');
  await page.getByRole('searchbox').fill('RÔOM 2');
  await expect
    .poll(() => page.locator('.cal-agenda button').allInnerTexts())
    .toEqual([expect.stringContaining('Design review')]);
});

test('a series is split by dragging, and keeps its local time and unknown properties', async () => {
  const { page, put, stored } = await start(site, 'calendars', WEEK);
  await put(
    'a.ics',
    calendar(event('Swim', '29T100000', 'PT1H', 'RRULE:FREQ=DAILY;COUNT=3', 'X-LANE:4')),
  );
  await page.reload();
  await expect.poll(() => shown(page, '10:00').count()).toBe(3);
  const hour =
    (await boxOf(page, '[data-time="11:00:00"]')).y -
    (await boxOf(page, '[data-time="10:00:00"]')).y;
  const { x, y } = await boxOf(page, '.cal-event');
  await drag(page, x + 30, y + 18, 2 * hour);
  await page.getByLabel('This and following events').check();
  await press(page, 'Continue');
  await page.getByText('The event was saved.').waitFor();
  const text = await stored();
  expect(text).toContain('DTSTART;TZID=Europe/Paris:20410331T120000');
  expect(text).toContain('COUNT=1');
  expect(text.match(/X-LANE:4/g)).toHaveLength(2);
  await drag(page, x - 500, y + 5, hour + 13);
  await field(page, 'Title').fill('Drawn');
  await press(page, 'Save');
  await closed(page);
  expect(await stored()).toMatch(/DTEND;TZID=Europe\/Paris:2041032\dT113000/);
  await shown(page, 'Drawn').hover();
  const drawn = await boxOf(page, '.cal-event:has-text("Drawn")');
  await drag(page, drawn.x + 30, drawn.y + drawn.height - 2, hour);
  await expect.poll(stored).toMatch(/DTEND;TZID=Europe\/Paris:2041032\dT123000/);
  await shown(page, 'Swim').first().click();
  await press(page, 'Delete');
  await press(page, 'Continue');
  await expect.poll(stored).toContain('EXDATE;TZID=Europe/Paris:20410329T100000');
});

test('an invitation is sent, accepted in the message, and cancelled', async () => {
  const { page, login, stored } = await start(site, 'calendars', WEEK);
  const guest = await newUser(site);
  await page.locator('.cal-grid [data-date="2041-03-25"][tabindex="0"]').press('Enter');
  await field(page, 'Title').fill('Planning');
  await field(page, 'Time zone').selectOption('America/New_York');
  await field(page, 'Repeat').selectOption('WEEKLY');
  await field(page, 'Reminders').selectOption('15');
  await field(page, 'Guests').fill(`${guest.address} `);
  await inspect(page, 'calendar-edit');
  await press(page, 'Save');
  await closed(page);
  for (const line of ['America/New_York:20410325T090000', 'FREQ=WEEKLY;BYDAY=MO', 'TRIGGER:-PT15M'])
    expect(await stored()).toContain(line);
  await site.received(guest, 'Planning');
  const other = await openMail(site, guest);
  await openMessage(other, 'Planning');
  await other.getByText('This event is in your calendar.').waitFor();
  await press(other, 'Accept');
  await other.getByRole('button', { name: 'Accepted' }).waitFor();
  await inspect(other, 'calendar-invitation');
  await site.received(login, 'Planning');
  await expect.poll(stored).toMatch(new RegExp(`PARTSTAT=ACCEPTED.*mailto:${guest.address}`));
  await shown(page, 'Planning').click();
  await press(page, 'Delete');
  await page.getByLabel('All events').check();
  await press(page, 'Continue');
  await expect
    .poll(async () =>
      (await site.messages(guest)).some(({ source }) => /method="?CANCEL/i.test(source)),
    )
    .toBe(true);
  await other.goto(WEEK);
  await shown(other, 'Planning (cancelled)').waitFor();
});

test('an invitation from outside shows its conflict, and its cancellation removes it', async () => {
  const { page, login, put, stored } = await start(site, 'calendars', '/webmail');
  await put('a.ics', calendar(event('Dentist', '26T103000', 'PT1H')));
  const arrive = async (method: string) => {
    const people = ['ORGANIZER:mailto:sender@example.net', `ATTENDEE:mailto:${login.address}`];
    const content = calendar(
      `METHOD:${method}\r\n`,
      event('Audit', '26T100000', 'PT1H', ...people),
    );
    await site.send({ to: login.address, subject: method, icalEvent: { method, content } });
    await openMessage(page, method);
  };
  await arrive('REQUEST');
  await page.getByText('Dentist, 10:30').waitFor();
  expect(await stored()).not.toContain('Audit');
  await press(page, 'Maybe');
  await page.getByText('· maybe').waitFor();
  expect(await stored()).toContain('PARTSTAT=TENTATIVE');
  await arrive('CANCEL');
  // This server does not examine mail from its own host, so the sender is not authenticated.
  await press(page, 'Remove anyway…');
  await press(page, 'Remove anyway');
  await page.getByText('The event was deleted.').waitFor();
  expect((await stored()).match(/^SUMMARY:.*/gm)).toEqual(['SUMMARY:Dentist']);
});

test('an invitation is declined, and a later version of it updates the calendar', async () => {
  const { page, login, stored } = await start(site, 'calendars', '/webmail');
  const arrive = async (subject: string, from: string, sequence: number) => {
    const people = ['ORGANIZER:mailto:sender@example.net', `ATTENDEE:mailto:${login.address}`];
    const audit = event('Audit', from, 'PT1H', `SEQUENCE:${sequence}`, ...people);
    const content = calendar('METHOD:REQUEST\r\n', audit);
    const alternatives = [{ contentType: 'text/calendar; method=REQUEST', content }];
    await site.send({ to: login.address, subject, alternatives });
    await openMessage(page, subject);
  };
  await arrive('First', '26T100000', 0);
  await page.locator('.wm-attachments').getByRole('link', { name: 'invite.ics' }).waitFor();
  await press(page, 'Accept');
  await expect.poll(stored).toContain('PARTSTAT=ACCEPTED');
  await arrive('Moved', '27T150000', 1);
  await press(page, 'Update anyway…');
  await press(page, 'Update anyway');
  await expect.poll(stored).toContain('20410327T150000');
  await page.getByText('This event is in your calendar.').waitFor();
  await press(page, 'Decline');
  await expect.poll(stored).toContain('PARTSTAT=DECLINED');
  await openMessage(page, 'First');
  await page.getByText('Your calendar has a later version of this event.').waitFor();
});
