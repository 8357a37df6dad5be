// The values of the event form, and the fields that they stand for.

import { distinct, parseAddresses } from '@/features/compose/addresses';
import type { Address } from '@/jmap';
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
  guests: Address[];
  /** The text in the field of the guests that is no entry yet. */
  typedGuest: string;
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
    guests: fields.guests,
    typedGuest: '',
  };
}

/** Wall times, or NaN for one that is incomplete. */
export const wallsOf = (v: Values) =>
  v.allDay
    ? [T.wallOf(v.startDay), T.wallOf(v.endDay) + T.DAY]
    : [T.wallOf(v.startDay, v.startTime), T.wallOf(v.endDay, v.endTime)];

/** The guests, with those whose entry the user has not ended. */
export const guestsOf = ({ guests, typedGuest }: Values) =>
  distinct([...guests, ...parseAddresses(typedGuest)]).map(({ name, email }) => ({
    name: name ?? '',
    email: email.toLowerCase(),
  }));

/** Those guests who are among `rooms` are marked as rooms. */
export function toFields(
  values: Values,
  rooms: Fields['guests'] = [],
): Fields & { repeat: Repeat } {
  const { title, location, notes, reminders, busy, isPrivate } = values;
  const [from, to] = wallsOf(values);
  return {
    ...{ title, location, notes, reminders, busy, isPrivate },
    span: spanOf(from, to, values.allDay, values.zone),
    guests: guestsOf(values).map((guest) => {
      const room = rooms.find(({ email }) => email === guest.email);
      return room ? { ...room, isRoom: true } : guest;
    }),
    repeat: suited(values.repeat, from),
  };
}
