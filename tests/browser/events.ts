// The events of the tests of the calendar, which lie in March 2041.

import type { Page } from './harness';

// In Paris, the clocks change on the Sunday of this week.
export const WEEK = '/calendar?view=week&date=2041-03-25';
export const calendar = (...events: string[]) =>
  `BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\n${events.join('')}END:VCALENDAR\r\n`;
export const event = (title: string, from: string, length: string, ...more: string[]) =>
  [
    'BEGIN:VEVENT',
    `UID:${title}`,
    'DTSTAMP:20260101T000000Z',
    `SUMMARY:${title}`,
    `DTSTART;${from.includes('T') ? 'TZID=Europe/Paris' : 'VALUE=DATE'}:204103${from}`,
    `DURATION:${length}`,
    ...more,
    'END:VEVENT',
    '',
  ].join('\r\n');
export const shown = (page: Page, title: string) => page.locator('.cal-event', { hasText: title });

/** The lines of a meeting. */
export const people = (organizer: string, ...guests: string[]) => [
  `ORGANIZER:mailto:${organizer}`,
  ...guests.map((guest) => `ATTENDEE;PARTSTAT=NEEDS-ACTION:mailto:${guest}`),
];

/** Matches the unfolded line of an attendee that has a parameter. */
export const attendee = (address: string, parameter: string) =>
  new RegExp(`^ATTENDEE.*${parameter}.*:mailto:${address}\\r$`, 'm');
