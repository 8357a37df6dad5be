import { serialize } from '@/dav/lines';
import { expect, test } from 'vitest';
import { newCalendar, parseCalendar } from './event';
import { assess } from './itip';
import { spanOf } from './period';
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

test('only a later revision of the same organizer updates an event', () => {
  const by = (name: string, sequence: number) =>
    object(`ORGANIZER:mailto:${name}@example.net`, `SEQUENCE:${sequence}`);
  const states = [by('a', 0), by('a', 1), by('a', 2), by('b', 2)].map((message) =>
    assess(message, by('a', 1), user, 'a@example.net'),
  );
  expect(states).toEqual(['outdated', 'current', 'update', 'mismatch']);
});
