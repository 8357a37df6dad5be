// Time zones. A TZID that the browser knows follows the browser's current rules. Any other, such as
// Outlook's "Romance Standard Time", follows the VTIMEZONE beside the event (RFC 5545 §3.6.5).

import * as L from '@/dav/lines';
import type { Component } from '@/dav/lines';
import { Temporal } from 'temporal-polyfill';
import { parseRule } from './rule';
import * as T from './time';
import { DAY, type Time } from './time';

/** The years ahead for which a VTIMEZONE is exact even where no yearly rule describes the zone. */
const YEARS_AHEAD = 12;
/** A zone changes its offset at most four times a year. */
const TRANSITIONS_MAX = 1000;

const zoned = (instant: number, zone: string) =>
  Temporal.Instant.fromEpochMilliseconds(instant).toZonedDateTimeISO(zone);
const offsetIn = (zone: string, instant: number) => zoned(instant, zone).offsetNanoseconds / 1e6;

function isKnown(zone: string) {
  try {
    return /^[a-z]/i.test(zone) && Boolean(zoned(0, zone));
  } catch {
    return false;
  }
}

/** The IANA name in a TZID such as `/mozilla.org/20050126_1/Europe/Paris`. */
const ianaName = (tzid: string) =>
  [-3, -2, -1].map((from) => tzid.split('/').slice(from).join('/')).find(isKnown);

function parseOffset(value: string) {
  const [, sign, hours = 0, minutes = 0] = /^([+-])(\d\d)(\d\d)/.exec(value) ?? [];
  return (sign === '-' ? -1 : 1) * (Number(hours) * T.HOUR + Number(minutes) * T.MINUTE);
}

const formatOffset = (ms: number) =>
  (ms < 0 ? '-' : '+') + T.isoClock(Math.abs(ms)).replace(':', '');

/** The instants at which a STANDARD or DAYLIGHT observance begins, as far as they matter in a year. */
function onsets(observance: Component, year: number) {
  const start = T.parseTime(L.valueOf(observance, 'DTSTART'))?.wall ?? 0;
  const from = parseOffset(L.valueOf(observance, 'TZOFFSETFROM'));
  const dates = L.all(observance, 'RDATE').flatMap(({ value }) => value.split(','));
  const walls = [start, ...dates.flatMap((value) => T.parseTime(value)?.wall ?? [])];
  const rule = parseRule(L.valueOf(observance, 'RRULE'));
  const until = (T.parseTime(rule.UNTIL ?? '')?.wall ?? Infinity) + DAY;
  const [, nth, weekday] = /^([+-]?\d)?(\w\w)$/.exec(rule.BYDAY ?? '') ?? [];
  const last = until === Infinity ? year : Math.min(year, T.yearOf(until));
  for (const each of rule.FREQ === 'YEARLY' ? [last - 1, last] : []) {
    const month =
      each * 12 + (Number(rule.BYMONTH) ? Number(rule.BYMONTH) - 1 : T.monthOf(start) % 12);
    const earliest = T.dayIn(month, parseInt(rule.BYMONTHDAY ?? '') || T.dayOfMonth(start));
    const index = T.WEEKDAYS.indexOf(weekday);
    const ahead = weekday ? (index - T.weekdayOf(earliest) + 7) % 7 : 0;
    const day = nth ? T.nthWeekday(month, Number(nth), index) : earliest + ahead * DAY;
    const wall = day + start - T.midnight(start);
    if (wall >= start && wall <= until) walls.push(wall);
  }
  return walls.map((wall) => wall - from);
}

function offsetByDefinition({ children }: Component, instant: number) {
  const changes = children
    .flatMap((observance) =>
      onsets(observance, T.yearOf(instant)).map((at) => ({ at, observance })),
    )
    .sort((a, b) => a.at - b.at);
  const current = changes.findLast(({ at }) => at <= instant);
  if (current) return parseOffset(L.valueOf(current.observance, 'TZOFFSETTO'));
  return changes[0] ? parseOffset(L.valueOf(changes[0].observance, 'TZOFFSETFROM')) : 0;
}

const definitionOf = (calendar: Component, zone: string) =>
  L.childrenOf(calendar, 'VTIMEZONE').find((each) => L.textOf(each, 'TZID') === zone);

/** Converts times. Dates, floating times and undefined zones are taken to be in the `local` zone. */
export class Zones {
  readonly local: string;
  private readonly calendar?: Component;
  private readonly offsets = new Map<string, (instant: number) => number>();

  constructor(local: string, calendar?: Component) {
    [this.local, this.calendar] = [local, calendar];
  }

  private offset(zone: string, instant: number) {
    if (zone === 'UTC') return 0;
    let offset = this.offsets.get(zone);
    if (!offset) {
      const name = ianaName(zone);
      const defined = !name && this.calendar && definitionOf(this.calendar, zone);
      offset = (at) =>
        defined ? offsetByDefinition(defined, at) : offsetIn(name ?? this.local, at);
      this.offsets.set(zone, offset);
    }
    return offset(instant);
  }

  /** A time that is repeated or skipped has the offset before the change (RFC 5545 §3.3.5). */
  instant({ wall, zone }: Time) {
    const offsets = [wall - DAY, wall + DAY].map((near) => this.offset(zone, near));
    return wall - (offsets.find((each) => this.offset(zone, wall - each) === each) ?? offsets[0]);
  }

  at(instant: number, zone = this.local): Time {
    return T.timeAt(instant + this.offset(zone, instant), zone);
  }

  /** The same time in the form of another: as a date, or in that one's zone. */
  like(time: Time, { zone, isDate }: Time): Time {
    if (isDate) return T.dateAt(time.wall);
    if (time.zone === zone || !time.zone) return T.timeAt(time.wall, zone);
    return this.at(this.instant(time), zone);
  }

  /** A time as the user's clock shows it. */
  localWall(time: Time) {
    return time.zone ? this.at(this.instant(time)).wall : time.wall;
  }
}

interface Transition {
  /** By the clock before the change. */
  wall: number;
  from: number;
  to: number;
}

/** The transitions of a zone in runs, each of which follows one yearly rule. */
function transitionRuns(zone: string, firstYear: number, lastYear: number) {
  const runs: { key: string; rule: string; changes: Transition[] }[] = [];
  let at = zoned(Date.UTC(firstYear, 0), zone).getTimeZoneTransition('next');
  for (let count = 0; at && at.year <= lastYear && count < TRANSITIONS_MAX; count++) {
    const instant = at.epochMilliseconds;
    const [from, to] = [offsetIn(zone, instant - 1), offsetIn(zone, instant)];
    const wall = instant + from;
    const day = `${T.isInLastWeek(wall) ? -1 : T.weekOfMonth(wall)}${T.WEEKDAYS[T.weekdayOf(wall)]}`;
    const rule = `FREQ=YEARLY;BYMONTH=${(T.monthOf(wall) % 12) + 1};BYDAY=${day}`;
    const key = [rule, from, to, T.isoClock(wall)].join();
    const run = runs.findLast((each) => each.key === key);
    if (run && T.yearOf(run.changes[0].wall) + run.changes.length === T.yearOf(wall)) {
      run.changes.push({ wall, from, to });
    } else runs.push({ key, rule, changes: [{ wall, from, to }] });
    at = at.getTimeZoneTransition('next');
  }
  return runs;
}

const observance = ({ wall, from, to }: Transition, rule?: string): Component => ({
  name: to > from ? 'DAYLIGHT' : 'STANDARD',
  lines: [
    T.timeLine('DTSTART', T.timeAt(wall, '')),
    L.line('TZOFFSETFROM', formatOffset(from)),
    L.line('TZOFFSETTO', formatOffset(to)),
    ...(rule ? [L.line('RRULE', rule)] : []),
  ],
  children: [],
});

/** The VTIMEZONE of an IANA zone, for times from the beginning of `year`. */
export function defineZone(zone: string, year: number): Component {
  const lastYear = Math.max(year, T.yearOf(Date.now())) + YEARS_AHEAD;
  const runs = transitionRuns(zone, year - 1, lastYear);
  const final = runs.filter(
    ({ changes }) => T.yearOf(changes[changes.length - 1].wall) === lastYear,
  );
  const isRegular = final.every(({ changes }) => changes.length >= YEARS_AHEAD - 1);
  const children = runs.map((run) => {
    const { wall, from } = run.changes[run.changes.length - 1];
    const end = isRegular && final.includes(run) ? '' : `;UNTIL=${L.stamp(wall - from)}`;
    return observance(run.changes[0], run.changes.length > 1 ? run.rule + end : undefined);
  });
  if (runs.length === 0 || T.yearOf(runs[0].changes[0].wall) >= year) {
    const offset = offsetIn(zone, Date.UTC(year - 1, 0));
    children.unshift(observance({ wall: Date.UTC(year - 1, 0), from: offset, to: offset }));
  }
  return { name: 'VTIMEZONE', lines: [L.line('TZID', zone)], children };
}

/** Adds a VTIMEZONE for each IANA zone that events or tasks use and that lacks one or predates its own. */
export function defineZones(calendar: Component) {
  const years = new Map<string, number>();
  for (const line of calendar.children.flatMap(({ lines }) => lines)) {
    const time = L.param(line, 'TZID') ? T.readTime(line) : undefined;
    if (time) years.set(time.zone, Math.min(T.yearOf(time.wall), years.get(time.zone) ?? Infinity));
  }
  for (const [zone, year] of years) {
    const old = definitionOf(calendar, zone);
    const covers = (each: Component) => parseInt(L.valueOf(each, 'DTSTART').slice(0, 4)) < year;
    if (old?.children.some(covers) || !isKnown(zone)) continue;
    calendar.children = [defineZone(zone, year), ...calendar.children.filter((c) => c !== old)];
  }
}
