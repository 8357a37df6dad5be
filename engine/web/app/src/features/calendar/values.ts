// The values of the event form, and the fields that they stand for.

import type { Fields } from './event';
import { spanOf } from './period';
import { suited, type Repeat } from './rule';
import * as T from './time';

export interface Values extends Omit<Fields, 'span' | 'guests'> {
  allDay: boolean;
  startDay: string;
  startTime: string;
  /** For an event of whole days, the last one. */
  endDay: string;
  endTime: string;
  zone: string;
  guests: string[];
  repeat: Repeat;
  calendar: string;
  /** The address that the user has chosen to invite from, or empty. */
  organizer: string;
}

export function toValues(fields: Fields, repeat: Repeat, calendar: string, zone: string): Values {
  const { title, location, notes, reminders, busy, isPrivate, span } = fields;
  const allDay = span.start.isDate;
  return {
    ...{ title, location, notes, reminders, busy, isPrivate, repeat, calendar, allDay },
    organizer: '',
    startDay: T.isoDay(span.start.wall),
    startTime: allDay ? '09:00' : T.isoClock(span.start.wall),
    endDay: T.isoDay(span.end.wall - (allDay ? T.DAY : 0)),
    endTime: allDay ? '10:00' : T.isoClock(span.end.wall),
    zone: allDay ? zone : span.start.zone,
    guests: fields.guests.map(({ email }) => email),
  };
}

/** Wall times, or NaN for one that is incomplete. */
export const wallsOf = (v: Values) =>
  v.allDay
    ? [T.wallOf(v.startDay), T.wallOf(v.endDay) + T.DAY]
    : [T.wallOf(v.startDay, v.startTime), T.wallOf(v.endDay, v.endTime)];

export function toFields(values: Values): Fields & { repeat: Repeat } {
  const { title, location, notes, reminders, busy, isPrivate } = values;
  const [from, to] = wallsOf(values);
  const emails = new Set(values.guests.map((email) => email.toLowerCase()));
  return {
    ...{ title, location, notes, reminders, busy, isPrivate },
    span: spanOf(from, to, values.allDay, values.zone),
    guests: [...emails].map((email) => ({ name: '', email })),
    repeat: suited(values.repeat, from),
  };
}
