// The task list. The effects are checked over CalDAV.

import { expect, test } from 'vitest';
import { closed, field, inspect, press, start } from './dav';
import { calendar } from './events';
import { useSite, type Page } from './harness';

const site = useSite();
const TASKS = '/calendar?view=tasks';
const todo = (title: string, ...more: string[]) =>
  [
    'BEGIN:VTODO',
    `UID:${title}`,
    'DTSTAMP:20260101T000000Z',
    `SUMMARY:${title}`,
    ...more,
    'END:VTODO',
    '',
  ].join('\r\n');
const task = (page: Page, title: string) =>
  page.getByRole('button', { name: new RegExp(`^${title}`) });
const tick = (page: Page, title: string) =>
  page.getByRole('checkbox', { name: `Done: ${title}` }).click();

test('a task is added, edited, completed, moved, deleted and restored', async () => {
  const { page, put, stored } = await start(site, 'calendars', TASKS);
  await page.getByText('Nothing to do').waitFor();
  await put(
    'a.ics',
    calendar(todo('Taxes', 'DUE;VALUE=DATE:20200531', 'PRIORITY:1', 'X-OWN:kept')),
  );
  await page.getByLabel('New task').fill('Paint');
  await page.getByLabel('New task').press('Enter');
  await page.getByRole('group', { name: 'Without a date' }).getByText('Paint').waitFor();
  await page.getByRole('group', { name: 'Overdue' }).getByText('31 May 2020').waitFor();
  await inspect(page, 'calendar-tasks');

  await task(page, 'Taxes').click();
  await field(page, 'Due date').fill('2041-05-31');
  await field(page, 'Due time').fill('17:00');
  await field(page, 'Notes').fill('Receipts');
  await inspect(page, 'calendar-task');
  await press(page, 'Save');
  await closed(page);
  for (const line of [
    'DUE;TZID=Europe/Paris:20410531T170000',
    'DESCRIPTION:Receipts',
    'PRIORITY:1',
    'X-OWN:kept',
  ])
    expect(await stored()).toContain(line);
  await tick(page, 'Taxes');
  await page.getByText('Completed (1)').waitFor();
  expect(await stored()).toContain('STATUS:COMPLETED');

  await press(page, 'New calendar');
  await field(page, 'Name').fill('Home');
  await press(page, 'Save');
  await closed(page);
  await task(page, 'Paint').click();
  await field(page, 'Calendar').selectOption({ label: 'Home' });
  await press(page, 'Save');
  await closed(page);
  expect(await stored()).not.toContain('Paint');
  await task(page, 'Paint').filter({ hasText: 'Home' }).click();
  await press(page, 'Delete');
  await page.getByText('Nothing to do').waitFor();
  await page
    .locator('.toast', { hasText: 'The task was deleted.' })
    .getByRole('button', { name: 'Undo' })
    .click();
  await task(page, 'Paint').waitFor();
});

test('repeating tasks of other programs move on, and end with their rule', async () => {
  const { page, put, stored } = await start(site, 'calendars', TASKS);
  const weekly = [
    'DTSTART;VALUE=DATE:20410304',
    'DUE;VALUE=DATE:20410305',
    'RRULE:FREQ=WEEKLY;COUNT=2',
  ];
  await put('a.ics', calendar(todo('Bins', ...weekly)));
  const done = ['RECURRENCE-ID;VALUE=DATE:20410304', ...weekly.slice(0, 2), 'STATUS:COMPLETED'];
  await put('b.ics', calendar(todo('Plants', ...weekly), todo('Plants', ...done)));
  await page.reload();
  await task(page, 'Plants').filter({ hasText: '12 Mar 2041' }).waitFor();
  await tick(page, 'Bins');
  await task(page, 'Bins').filter({ hasText: '12 Mar 2041' }).waitFor();
  expect(await stored()).toContain('COUNT=1');
  await tick(page, 'Plants');
  await page.getByText('Completed (1)').waitFor();
  expect(await stored()).toContain('RECURRENCE-ID;VALUE=DATE:20410311');
  await tick(page, 'Bins');
  await page.getByText('Completed (2)').waitFor();
});

test('the task list fits a phone in French', async () => {
  const { page, put } = await start(site, 'calendars', TASKS, { language: 'fr' });
  await put('a.ics', calendar(todo('Impôts', 'DUE:20200531T100000Z', 'RRULE:FREQ=YEARLY')));
  await page.reload();
  await page.getByRole('group', { name: 'En retard' }).getByText('Impôts').waitFor();
  await inspect(page, 'calendar-tasks-fr');
});
