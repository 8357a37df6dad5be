// The times of iCalendar (RFC 5545 §3.3.4 to §3.3.6).
//
// A "wall" number is a local date and time, counted in milliseconds as if it were UTC. Days can be
// added to it without regard to clock changes. An "instant" is real milliseconds since 1970.

import { DAY, HOUR, MINUTE, stamp } from '@/dav/clock';
import { line, param, type Line } from '@/dav/lines';

export { DAY, HOUR, MINUTE };

/** In the order of `getUTCDay`. */
export const WEEKDAYS = ['SU', 'MO', 'TU', 'WE', 'TH', 'FR', 'SA'];

export interface Time {
  wall: number;
  /** A TZID, `UTC`, or empty for a date and for a time that is local everywhere. */
  zone: string;
  isDate: boolean;
}

/** The end is exclusive. */
export interface Span {
  start: Time;
  end: Time;
}

export const dateAt = (wall: number): Time => ({ wall: midnight(wall), zone: '', isDate: true });
export const timeAt = (wall: number, zone: string): Time => ({ wall, zone, isDate: false });
export const plus = (time: Time, ms: number): Time => ({ ...time, wall: time.wall + ms });
export const midnight = (wall: number) => Math.floor(wall / DAY) * DAY;
export const weekdayOf = (wall: number) => new Date(wall).getUTCDay();
export const yearOf = (wall: number) => new Date(wall).getUTCFullYear();
export const dayOfMonth = (wall: number) => new Date(wall).getUTCDate();
/** Counts the months since the year 0. */
export const monthOf = (wall: number) => yearOf(wall) * 12 + new Date(wall).getUTCMonth();
export const dayIn = (month: number, day: number) =>
  Date.UTC(Math.floor(month / 12), month % 12, day);

/** `2026-03-01` */
export const isoDay = (wall: number) => new Date(wall).toISOString().slice(0, 10);
/** `09:30` */
export const isoClock = (wall: number) => new Date(wall).toISOString().slice(11, 16);
/** NaN unless both are complete. */
export const wallOf = (day: string, clock = '00:00') =>
  /^\d{4}-\d\d-\d\d \d\d:\d\d$/.test(`${day} ${clock}`) ? Date.parse(`${day}T${clock}:00Z`) : NaN;

/** The `nth` of a weekday in a month. A negative number counts from the end. */
export function nthWeekday(month: number, nth: number, weekday: number) {
  const from = nth > 0 ? dayIn(month, 1 + (nth - 1) * 7) : dayIn(month + 1, 1 + nth * 7);
  return from + ((weekday - weekdayOf(from) + 7) % 7) * DAY;
}

export const isInLastWeek = (wall: number) => monthOf(wall + 7 * DAY) !== monthOf(wall);
export const weekOfMonth = (wall: number) => Math.ceil(dayOfMonth(wall) / 7);

export function parseTime(value: string, zone = ''): Time | undefined {
  const match = /^(\d{4})(\d\d)(\d\d)(?:T(\d\d)(\d\d)(\d\d)(Z?))?(\/|$)/i.exec(value.trim());
  if (!match) return undefined;
  const [year, month, day, hour, minute, second] = match.slice(1, 7).map((n) => Number(n ?? 0));
  const wall = Date.UTC(year, month - 1, day, hour, minute, second);
  return match[4] ? timeAt(wall, match[7] ? 'UTC' : zone) : dateAt(wall);
}

export const readTime = (from?: Line) => from && parseTime(from.value, param(from, 'TZID'));

export const formatTime = ({ wall, zone, isDate }: Time) =>
  stamp(wall).slice(0, isDate ? 8 : zone === 'UTC' ? 16 : 15);

export const timeLine = (name: string, time: Time) =>
  line(name, formatTime(time), {
    VALUE: time.isDate ? 'DATE' : '',
    TZID: time.zone === 'UTC' ? '' : time.zone,
  });

/** In milliseconds. `days` are days of the calendar, which a clock change makes longer or shorter. */
export function parseDuration(value: string) {
  const form =
    /^([+-]?)P(?:(\d{1,4})W)?(?:(\d{1,5})D)?(?:T(?:(\d{1,6})H)?(?:(\d{1,8})M)?(?:(\d{1,9})S)?)?$/i;
  const match = form.exec(value.trim());
  if (!match) return undefined;
  const sign = match[1] === '-' ? -1 : 1;
  const [weeks, days, hours, minutes, seconds] = match.slice(2).map((n) => sign * Number(n ?? 0));
  return {
    days: (weeks * 7 + days) * DAY,
    exact: hours * HOUR + minutes * MINUTE + seconds * 1000,
  };
}
