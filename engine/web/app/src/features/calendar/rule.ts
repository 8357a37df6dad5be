// Recurrence rules (RFC 5545 §3.3.10), as far as the form shows them. The server expands them.

import * as T from './time';
import { DAY, WEEKDAYS, type Time } from './time';
import type { Zones } from './zones';

export const FREQUENCIES = ['DAILY', 'WEEKLY', 'MONTHLY', 'YEARLY'] as const;
/** No day of a yearly pattern is further away: a 29 February can be eight years ahead. */
const SEARCH_DAYS = 8 * 366;
const GENERAL_PARTS = ['FREQ', 'INTERVAL', 'COUNT', 'UNTIL', 'WKST'];

type Rule = Partial<Record<string, string>>;

/** What a pattern leaves open follows from the event's start. */
export interface Repeat {
  /** Empty for a single event. `OTHER` is a rule that the form cannot show, and leaves alone. */
  frequency: (typeof FREQUENCIES)[number] | 'OTHER' | '';
  interval: number;
  /** For a weekly rule on other days than that of the start alone. Sunday is 0. */
  weekdays: number[];
  /** For a monthly rule: on the 9th, on the second Tuesday, or on the last Tuesday. */
  monthly: 'day' | 'nth' | 'last';
  /** The number of occurrences, or 0. */
  count: number;
  /** The last day, such as `2026-03-01`, or empty. */
  until: string;
}

export const ONCE: Repeat = {
  frequency: '',
  interval: 1,
  weekdays: [],
  monthly: 'day',
  count: 0,
  until: '',
};

export const parseRule = (value: string): Rule =>
  Object.fromEntries(
    value
      .toUpperCase()
      .split(';')
      .filter(Boolean)
      .map((part) => part.split('=')),
  );

export const formatRule = (rule: Rule) =>
  Object.entries(rule)
    .flatMap(([name, value]) => (value ? `${name}=${value}` : []))
    .join(';');

function pattern(rule: Rule, start: number): Partial<Repeat> | undefined {
  const { FREQ } = rule;
  const by = Object.entries(rule).filter(([name]) => !GENERAL_PARTS.includes(name));
  const frequency = FREQUENCIES.find((each) => each === FREQ);
  const text = formatRule(Object.fromEntries(by.sort()));
  const [weekday, day] = [WEEKDAYS[T.weekdayOf(start)], T.dayOfMonth(start)];
  const month = `BYMONTH=${(T.monthOf(start) % 12) + 1}`;
  if (!frequency) return undefined;
  if (text === '' || (FREQ === 'WEEKLY' && text === `BYDAY=${weekday}`)) return { frequency };
  // Thunderbird writes "every weekday" as a daily rule.
  const isWeekly = FREQ === 'WEEKLY' || (FREQ === 'DAILY' && Number(rule.INTERVAL ?? 1) === 1);
  if (isWeekly && /^BYDAY=((SU|MO|TU|WE|TH|FR|SA),?)+$/.test(text)) {
    const weekdays = WEEKDAYS.flatMap((name, index) => (text.slice(6).includes(name) ? index : []));
    return { frequency: 'WEEKLY', weekdays };
  }
  if (FREQ === 'YEARLY' && [month, `${month};BYMONTHDAY=${day}`].includes(text))
    return { frequency };
  if (FREQ !== 'MONTHLY') return undefined;
  const isNth = (nth: number) =>
    [`BYDAY=${nth}${weekday}`, `BYDAY=${weekday};BYSETPOS=${nth}`].includes(text);
  if (text === `BYMONTHDAY=${day}`) return { frequency };
  if (isNth(T.weekOfMonth(start))) return { frequency, monthly: 'nth' };
  return isNth(-1) && T.isInLastWeek(start) ? { frequency, monthly: 'last' } : undefined;
}

export function readRepeat(value: string, start: Time, zones: Zones): Repeat {
  if (!value) return ONCE;
  const rule = parseRule(value);
  const until = T.parseTime(rule.UNTIL ?? '');
  const last = until && (start.isDate ? until.wall : zones.like(until, start).wall);
  // A day counts only if the rule still runs at the event's time of day.
  const clock = until?.isDate ? 0 : start.wall - T.midnight(start.wall);
  return {
    ...{ ...ONCE, frequency: 'OTHER', ...pattern(rule, start.wall) },
    interval: Number(rule.INTERVAL) || 1,
    count: Number(rule.COUNT) || 0,
    until: last === undefined ? '' : T.isoDay(last - clock),
  };
}

/** The UNTIL that ends a series with a local day. It is in UTC if the event has a zone. */
function untilDay(day: number, start: Time, zones: Zones) {
  if (start.isDate) return T.formatTime(T.dateAt(day));
  return untilBefore(T.timeAt(T.midnight(day) + DAY, start.zone), zones);
}

/** The UNTIL that ends a series just before a time. */
export function untilBefore(time: Time, zones: Zones) {
  if (!time.zone) return T.formatTime(T.plus(time, -1000));
  return T.formatTime(T.timeAt(zones.instant(time) - 1000, 'UTC'));
}

export function writeRepeat(repeat: Repeat, start: Time, zones: Zones, old: Rule = {}) {
  const { frequency, interval, weekdays, monthly, count, until } = repeat;
  const weekday = WEEKDAYS[T.weekdayOf(start.wall)];
  const days: Rule = {
    WEEKLY: weekdays.map((index) => WEEKDAYS[index]).join(',') || weekday,
    MONTHLY: { day: '', nth: T.weekOfMonth(start.wall) + weekday, last: `-1${weekday}` }[monthly],
  };
  const own = {
    FREQ: frequency,
    INTERVAL: interval > 1 ? `${interval}` : '',
    BYDAY: days[frequency],
  };
  return formatRule({
    ...(frequency === 'OTHER' ? old : { ...own, WKST: old.WKST }),
    COUNT: count ? `${count}` : '',
    UNTIL: until && !count ? untilDay(T.wallOf(until), start, zones) : '',
  });
}

/** The first day from `day` on which a pattern falls, if it is that of an event on `model`. */
export function firstFit({ frequency, weekdays, monthly }: Repeat, model: number, day: number) {
  const sameWeekday = (each: number) => T.weekdayOf(each) === T.weekdayOf(model);
  const fits = (each: number) => {
    if (frequency === 'YEARLY') return T.isoDay(each).slice(5) === T.isoDay(model).slice(5);
    if (frequency === 'WEEKLY') {
      return weekdays.length > 0 ? weekdays.includes(T.weekdayOf(each)) : sameWeekday(each);
    }
    if (frequency !== 'MONTHLY') return true;
    if (monthly === 'day') return T.dayOfMonth(each) === T.dayOfMonth(model);
    if (monthly === 'last') return sameWeekday(each) && T.isInLastWeek(each);
    return sameWeekday(each) && T.weekOfMonth(each) === T.weekOfMonth(model);
  };
  for (let ahead = 0; ahead < SEARCH_DAYS; ahead++)
    if (fits(day + ahead * DAY)) return day + ahead * DAY;
  return day;
}

/** A monthly pattern that suits a day: no month can be relied on to have a fifth Tuesday. */
export function suited(repeat: Repeat, day: number): Repeat {
  if (repeat.frequency !== 'MONTHLY' || repeat.monthly === 'day') return repeat;
  const isLast = T.weekOfMonth(day) === 5 || (repeat.monthly === 'last' && T.isInLastWeek(day));
  return { ...repeat, monthly: isLast ? 'last' : 'nth' };
}

/** If the occurrence on the day `from` moves to the day `to`: where that of another day goes. */
export function dayMover(repeat: Repeat, from: number, to: number): (day: number) => number {
  const months = T.monthOf(to) - T.monthOf(from);
  const { frequency, monthly } = suited(repeat, to);
  if (from === to || (frequency !== 'MONTHLY' && frequency !== 'YEARLY')) {
    return (day) => day + to - from;
  }
  if (frequency === 'MONTHLY' && monthly !== 'day') {
    const nth = monthly === 'last' ? -1 : T.weekOfMonth(to);
    return (day) => T.nthWeekday(T.monthOf(day) + months, nth, T.weekdayOf(to));
  }
  return (day) => T.dayIn(T.monthOf(day) + months, T.dayOfMonth(to));
}
