import { serialize, type Component } from '@/dav/lines';
import { expect, test } from 'vitest';
import { parseCalendar } from './event';
import * as K from './task';
import * as T from './time';
import { Zones } from './zones';

const zone = 'Europe/Paris';
const zones = new Zones(zone);
const todo = (lines: string[]) => ['BEGIN:VTODO', 'UID:a', ...lines, 'END:VTODO'];
const task = (...items: string[][]): K.Subject => ({
  object: parseCalendar(['BEGIN:VCALENDAR', ...items.flatMap(todo), 'END:VCALENDAR'].join('\r\n')),
  zones,
});
const linesOf = (object: Component) =>
  K.itemsOf(object).flatMap((item) => serialize(item).split('\r\n'));
const WEEKLY = [`DTSTART;TZID=${zone}:20270322T090000`, `DUE;TZID=${zone}:20270322T170000`];

test('an edit keeps what the form does not show', () => {
  const kept = [
    'PRIORITY:1',
    'RELATED-TO;RELTYPE=PARENT:b',
    'X-APPLE-SORT-ORDER:7',
    'DUE;VALUE=DATE:20270322',
  ];
  const changed = K.change(task(['SUMMARY:Old', ...kept]), { title: 'New' });
  expect(linesOf(changed)).toEqual(expect.arrayContaining([...kept, 'SUMMARY:New']));
});

test('the start takes the form of the due date, and never follows it', () => {
  const due = (day: string) => linesOf(K.change(task(WEEKLY), { due: T.dateAt(T.wallOf(day)) }));
  expect(due('2027-03-25')).toEqual(
    expect.arrayContaining(['DTSTART;VALUE=DATE:20270322', 'DUE;VALUE=DATE:20270325']),
  );
  expect(due('2027-03-20')).toContain('DTSTART;VALUE=DATE:20270320');
});

test('a new due date moves a rule with it, and a zone gets its definition', () => {
  const due = T.timeAt(T.wallOf('2027-03-24', '17:00'), zone);
  const changed = K.change(task([...WEEKLY, 'RRULE:FREQ=WEEKLY']), { due });
  expect(linesOf(changed)).toContain(`DTSTART;TZID=${zone}:20270324T090000`);
  expect(serialize(changed)).toContain('BEGIN:VTIMEZONE');
});

test('a task is completed and opened again', () => {
  const done = K.complete(task(['PERCENT-COMPLETE:40']));
  expect(K.readTask({ object: done, zones })).toMatchObject({ isDone: true, due: null });
  expect(linesOf(done)).toContain('PERCENT-COMPLETE:100');
  expect(serialize(K.reopen({ object: done, zones }))).not.toContain('COMPLETE');
});

test('a plain rule moves on in local time, with its count and its alarm', () => {
  const alarm = ['BEGIN:VALARM', 'TRIGGER;VALUE=DATE-TIME:20270322T070000Z', 'END:VALARM'];
  const next = K.complete(
    task([...WEEKLY, 'RRULE:FREQ=WEEKLY;COUNT=3', ...alarm]),
    T.parseTime('20270329T070000Z'),
  );
  expect(linesOf(next)).toEqual(
    expect.arrayContaining([
      ...[`DTSTART;TZID=${zone}:20270329T090000`, `DUE;TZID=${zone}:20270329T170000`],
      ...[
        'RRULE:FREQ=WEEKLY;COUNT=2',
        'STATUS:NEEDS-ACTION',
        'TRIGGER;VALUE=DATE-TIME:20270329T070000Z',
      ],
    ]),
  );
});

test('a series with exceptions gets a completed override, and ends with its last occurrence', () => {
  const first = ['RECURRENCE-ID:20270322T080000Z', 'STATUS:COMPLETED'];
  const subject = {
    ...task([...WEEKLY, 'RRULE:FREQ=WEEKLY'], first),
    recurrenceId: T.parseTime('20270329T070000Z'),
  };
  expect(K.hasExceptions(subject.object)).toBe(true);
  expect(K.readTask(subject)).toMatchObject({
    isDone: false,
    due: { wall: T.wallOf('2027-03-29', '17:00') },
  });
  const closed = (object: Component) => K.itemsOf(object).map(K.isClosed);
  const next = K.complete(subject, T.parseTime('20270405T070000Z'));
  expect(closed(next)).toEqual([false, true, true]);
  expect(linesOf(next)).toEqual(
    expect.arrayContaining([WEEKLY[0], `RECURRENCE-ID;TZID=${zone}:20270329T090000`]),
  );
  const last = K.complete(subject);
  expect(closed(last)).toEqual([true, true, true]);
  expect(closed(K.reopen({ object: last, zones }))).toEqual([false, true, false]);
});
