// The days that each view shows. All times are wall times.

import * as T from './time';

export const VIEWS = ['day', 'week', 'month', 'agenda', 'tasks'] as const;
export type View = (typeof VIEWS)[number];
const DAYS = { day: 1, week: 7, month: 42, agenda: 30, tasks: 1 };

/** The end is exclusive. `firstDay` begins the week; Sunday is 0. */
export function periodOf(view: View, day: number, firstDay: number) {
  const start = view === 'month' ? T.dayIn(T.monthOf(day), 1) : day;
  const back = view === 'month' || view === 'week' ? (T.weekdayOf(start) - firstDay + 7) % 7 : 0;
  const from = start - back * T.DAY;
  return { from, to: from + DAYS[view] * T.DAY };
}

export const step = (view: View, day: number, by: number) =>
  view === 'month' ? T.dayIn(T.monthOf(day) + by, 1) : day + by * DAYS[view] * T.DAY;

export const spanOf = (from: number, to: number, isDate: boolean, zone: string): T.Span =>
  isDate
    ? { start: T.dateAt(from), end: T.dateAt(to) }
    : { start: T.timeAt(from, zone), end: T.timeAt(to, zone) };
