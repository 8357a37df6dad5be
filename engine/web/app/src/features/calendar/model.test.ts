import type { Collection } from '@/dav/client';
import { serialize } from '@/dav/lines';
import { expect, test } from 'vitest';
import { availability, parsePeriods } from './busy';
import { newCalendar, parseCalendar } from './event';
import { spanOf } from './period';
import { remindersIn } from './reminders';
import * as S from './series';
import * as T from './time';
import { defineZone, Zones } from './zones';

const zone = 'Europe/Paris';
const user = { name: '', email: 'me@example.org', addresses: ['me@example.org'], zone };
const object = (...lines: string[]) =>
  parseCalendar(
    [
      'BEGIN:VCALENDAR',
      'METHOD:REQUEST',
      'BEGIN:VEVENT',
      'UID:a',
      `DTSTART;TZID=${zone}:20270322T090000`,
      'DURATION:PT1H',
      ...lines,
      'END:VEVENT',
      'END:VCALENDAR',
      '',
    ].join('\r\n'),
  );
/** The second occurrence, which follows a clock change. */
const second = (...lines: string[]) => ({
  calendar: object('RRULE:FREQ=WEEKLY', 'X-OWN:1', ...lines),
  recurrenceId: T.parseTime('20270329T070000Z'),
  user,
});
const span = spanOf(T.wallOf('2027-03-30', '11:00'), T.wallOf('2027-03-30', '12:00'), false, zone);

test('a change of one occurrence is an override in local time', () => {
  const text = serialize(S.change(second(), { span }, 'this')[0]);
  expect(text).toContain(`RECURRENCE-ID;TZID=${zone}:20270329T090000`);
  expect(text.match(/X-OWN:1/g)).toHaveLength(2);
});

test('a series moves with its exceptions', () => {
  const text = serialize(S.change(second('EXDATE:20270405T070000Z'), { span }, 'all')[0]);
  expect(text).toContain(`DTSTART;TZID=${zone}:20270323T110000`);
  expect(text).toContain(`EXDATE;TZID=${zone}:20270406T110000`);
});

test('a change of the following occurrences ends the series and begins another', () => {
  const [old, rest] = S.change(second(), { title: 'New' }, 'later').map(serialize);
  expect(old).toContain('UNTIL=20270329T065959Z');
  expect(rest).toContain(`DTSTART;TZID=${zone}:20270329T090000`);
  expect(rest).not.toContain('UID:a\r');
});

test.each([zone, 'America/New_York', 'Australia/Sydney', 'Asia/Kolkata'])(
  'the VTIMEZONE of %s agrees with its rules',
  (name) => {
    const text = serialize(newCalendar(defineZone(name, 2027))).replace(name, 'Own Zone');
    const zones = new Zones('UTC', parseCalendar(text));
    for (let day = 1; day < 730; day += 3) {
      const instant = Date.UTC(2027, 0, day, 12);
      expect(zones.at(instant, 'Own Zone').wall).toBe(zones.at(instant, name).wall);
    }
  },
);

test('the following occurrences are a new invitation, and only a new time raises SEQUENCE', () => {
  const people = [
    'ORGANIZER:mailto:me@example.org',
    'ATTENDEE;PARTSTAT=ACCEPTED:mailto:bo@example.net',
  ];
  const [old, rest] = S.change(second(...people), { title: 'New' }, 'later').map(serialize);
  expect(old).toContain('PARTSTAT=ACCEPTED');
  expect(/^UID:.*/m.exec(rest)?.[0]).not.toBe(/^UID:.*/m.exec(old)?.[0]);
  const guests = ['bo@example.net', 'cy@example.net'].map((email) => ({ name: '', email }));
  expect(serialize(S.change(second(...people), { guests }, 'all')[0])).not.toContain('SEQUENCE');
  expect(serialize(S.change(second(...people), { span }, 'all')[0])).toContain('SEQUENCE:1');
});

test('privacy is that of the whole series', () => {
  expect(S.scopesFor(second(), { isPrivate: true })).toEqual(['later', 'all']);
  expect(serialize(S.change(second(), { isPrivate: true }, 'all')[0])).toContain('CLASS:PRIVATE');
  const open = S.change(second('CLASS:CONFIDENTIAL'), { isPrivate: false }, 'all');
  expect(serialize(open[0])).not.toContain('CLASS');
});

test('busy times are read in both forms, and free ones are left out', () => {
  const lines = [
    'FREEBUSY:20270301T090000Z/20270301T100000Z,20270301T120000Z/PT30M',
    'FREEBUSY;FBTYPE=BUSY-TENTATIVE:20270301T140000Z/PT1H',
    'FREEBUSY;FBTYPE=FREE:20270301T160000Z/PT1H',
  ];
  const text = ['BEGIN:VCALENDAR', 'BEGIN:VFREEBUSY', ...lines, 'END:VFREEBUSY', 'END:VCALENDAR'];
  const periods = parsePeriods(text.join('\r\n'));
  const at = (hour: number) => Date.UTC(2027, 2, 1, hour);
  const states = [9, 10, 12, 14, 16].map((hour) => availability(periods, at(hour), at(hour + 1)));
  expect(states).toEqual(['busy', 'free', 'busy', 'tentative', 'free']);
  expect(availability(undefined, at(9), at(10))).toBe('unknown');
});

test('each reminder lasts until the next, and a declined or cancelled event has none', () => {
  const alarm = (minutes: number) => [
    'BEGIN:VALARM',
    'ACTION:DISPLAY',
    `TRIGGER:-PT${minutes}M`,
    'END:VALARM',
  ];
  const remind = (...lines: string[]) => {
    const text = serialize(object(...lines, ...alarm(5), ...alarm(60)));
    const found = remindersIn(
      { href: 'a', etag: '', text },
      {} as Collection,
      user.addresses,
      zone,
    );
    return found.map(({ due, until }) => `${T.isoClock(due)}-${T.isoClock(until)}`);
  };
  const answered = (answer: string) =>
    remind('ORGANIZER:mailto:bo@example.net', `ATTENDEE;PARTSTAT=${answer}:mailto:me@example.org`);
  expect(remind()).toEqual(['07:00-07:55', '07:55-08:15']);
  expect(answered('TENTATIVE')).toHaveLength(2);
  expect([
    ...answered('DECLINED'),
    ...answered('DELEGATED'),
    ...remind('STATUS:CANCELLED'),
  ]).toEqual([]);
});

test('alarms count from the end, ring once at a fixed time, and stay dismissed', () => {
  const remind = (...lines: string[]) => {
    const alarm = ['BEGIN:VALARM', 'ACTION:DISPLAY', ...lines, 'END:VALARM'];
    // Two occurrences, as the server expands them.
    const calendar = object(...alarm);
    const next = serialize(object('RECURRENCE-ID:20270329T070000Z', ...alarm));
    calendar.children.push(...parseCalendar(next.replace('20270322', '20270329')).children);
    const stored = { href: 'a', etag: '', text: serialize(calendar) };
    const brief = (time: number) => `${T.dayOfMonth(time)} ${T.isoClock(time)}`;
    return remindersIn(stored, {} as Collection, user.addresses, zone).map(
      ({ due, until, event }) => `${brief(due)} to ${brief(until)} for ${T.dayOfMonth(event.from)}`,
    );
  };
  expect(remind('TRIGGER;RELATED=END:-PT5M')).toEqual([
    '22 08:55 to 22 09:10 for 22',
    '29 07:55 to 29 08:10 for 29',
  ]);
  const fixed = (time: string) => remind(`TRIGGER;VALUE=DATE-TIME:202703${time}00Z`);
  expect(fixed('22T0600')).toEqual(['22 06:00 to 22 08:15 for 22']);
  expect(fixed('24T0600')).toEqual(['24 06:00 to 25 06:00 for 29']);
  // The clocks change in the two days before the second occurrence.
  expect(remind('TRIGGER:-P2D', 'ACKNOWLEDGED:20270320T080100Z')).toEqual([
    '27 08:00 to 29 07:15 for 29',
  ]);
});
