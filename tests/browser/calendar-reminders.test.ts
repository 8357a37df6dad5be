// Reminders, which appear on every screen.

import { expect, test } from 'vitest';
import { inspect, share, start, type Person } from './dav';
import { calendar, event } from './events';
import { fakeClock, settled, useSite, type Page } from './harness';

const site = useSite();
const ALARM = ['BEGIN:VALARM', 'ACTION:DISPLAY', 'DESCRIPTION:a', 'TRIGGER:-PT15M', 'END:VALARM'];
const remind = ({ put }: Person, title: string, clock: string, ...more: string[]) =>
  put(`${title}.ics`, calendar(event(title, `26T${clock}00`, 'PT1H', ...more, ...ALARM)));
const reminders = (page: Page) => page.locator('.toast p', { hasText: 'Reminder' }).allInnerTexts();

/** Opens a screen, and waits until it knows the reminders. */
async function visit(page: Page, path: string) {
  const script = page.waitForResponse(/\/assets\/reminders-/);
  await page.goto(path);
  await script;
  await settled(page);
}

test('only the events that the user attends remind, on any screen and until they are dismissed', async () => {
  const [ann, bo] = [
    await start(site, 'calendars', '/contacts'),
    await start(site, 'calendars', '/contacts'),
  ];
  const { page, login } = bo;
  await share(site, ann, 'calendar', bo, 'lr');
  await remind(ann, 'Shared', '1000');
  await remind(bo, 'Cancelled', '1000', 'STATUS:CANCELLED');
  const declined = [
    'ORGANIZER:mailto:out@example.net',
    `ATTENDEE;PARTSTAT=DECLINED:mailto:${login.address}`,
  ];
  await remind(bo, 'Declined', '1000', ...declined);
  for (const title of ['Train', 'Withdrawn'])
    await remind(bo, title, '1000', 'LOCATION:Gare du Nord');
  const fixed = ALARM.with(3, 'TRIGGER;VALUE=DATE-TIME:20410326T104500Z');
  await bo.put('a.ics', calendar(event('Lunch', '27T120000', 'PT1H', ...fixed)));
  await fakeClock(page).install({ time: '2041-03-26T09:40:00+01:00' });
  await visit(page, '/webmail');
  const asked: string[] = [];
  page.on(
    'request',
    (request) => void (request.url().includes('/dav/') && asked.push(request.method())),
  );
  await page.clock.fastForward('02:00');
  await settled(page);
  expect([await reminders(page), asked]).toEqual([[], []]);
  await remind(bo, 'Withdrawn', '1000', 'STATUS:CANCELLED');
  await page.clock.fastForward('04:00');
  await expect
    .poll(() => reminders(page))
    .toEqual([expect.stringMatching(/Train\s+Tuesday.*10:00 – 11:00 · Gare du Nord/)]);
  await page.clock.fastForward('01:00');
  await inspect(page, 'calendar-reminder');
  expect(await reminders(page)).toHaveLength(1);

  await visit(page, `/accounts/${login.username}`);
  expect(await reminders(page)).toEqual([]);
  await page.clock.fastForward('02:00:00');
  await expect.poll(() => reminders(page)).toEqual([expect.stringContaining('Lunch')]);
});

test('two tabs show a reminder once', async () => {
  const user = await start(site, 'calendars', '/contacts');
  await remind(user, 'Train', '1000');
  await fakeClock(user.page).install({ time: '2041-03-26T09:40:00+01:00' });
  const tabs = [user.page, await user.page.context().newPage()];
  for (const tab of tabs) await visit(tab, '/contacts');
  const all = async () => (await Promise.all(tabs.map(reminders))).flat();
  // The clock is that of both tabs.
  await user.page.clock.fastForward('06:00');
  await expect.poll(all).not.toEqual([]);
  await settled(user.page);
  await user.page.clock.fastForward('00:20');
  for (const tab of tabs) await settled(tab);
  expect(await all()).toHaveLength(1);
});

test('a user without alarms loads no script for them', async () => {
  const { page } = await start(site, 'calendars', '/contacts');
  const scripts: string[] = [];
  page.on('request', (request) => void scripts.push(request.url()));
  const answer = page.waitForResponse((response) =>
    /VALARM/.test(response.request().postData() ?? ''),
  );
  await page.goto('/webmail');
  await answer;
  await settled(page);
  expect(scripts.filter((url) => url.includes('/assets/ReminderHost-'))).toHaveLength(1);
  expect(scripts.filter((url) => url.includes('/assets/reminders-'))).toEqual([]);
});
