// Changes to a calendar object: a single event, or a series with its exceptions.
//
// A series is kept in local time with a TZID, so it keeps its time of day across clock changes.
// No function changes the object that it is given. The server decides which changes the guests are
// told of, and which need a new answer.

import * as L from '@/dav/lines';
import type { Component } from '@/dav/lines';
import { randomUuid } from '@/random';
import * as E from './event';
import * as R from './rule';
import * as T from './time';
import type { Time } from './time';
import { defineZones, Zones } from './zones';

export type Scope = 'this' | 'later' | 'all';
export type Changes = Partial<E.Fields & { repeat: R.Repeat }>;

export interface User extends E.Address {
  /** All addresses of the user. */
  addresses: string[];
  zone: string;
}

/** An occurrence of an object. */
export interface Target {
  calendar: Component;
  recurrenceId?: Time;
  user: User;
}

const DATE_LISTS = ['EXDATE', 'RDATE'];
const zonesOf = ({ calendar, user }: Target) => new Zones(user.zone, calendar);
const copyOf = (target: Target) => ({ ...target, calendar: L.clone(target.calendar) });
const ruleOf = (master: Component) => R.parseRule(L.valueOf(master, 'RRULE'));
const overridesOf = (calendar: Component) => E.eventsOf(calendar).filter(E.recurrenceIdOf);
const firstStart = (master: Component, zones: Zones) => E.readSpan(master, zones).start;

function overrideOf(target: Target) {
  const [zones, { calendar, recurrenceId }] = [zonesOf(target), target];
  return overridesOf(calendar).find((event) => {
    const own = E.recurrenceIdOf(event) as Time;
    return recurrenceId && zones.like(recurrenceId, own).wall === own.wall;
  });
}

/** The VEVENT of an occurrence: its override, or else one made from the master. */
export function occurrenceOf(target: Target): Component | undefined {
  const [zones, master] = [zonesOf(target), E.masterOf(target.calendar)];
  const override = overrideOf(target);
  if (override || !master || !target.recurrenceId) return override ?? master;
  const [event, span] = [L.clone(master), E.readSpan(master, zones)];
  const start = zones.like(target.recurrenceId, span.start);
  for (const name of ['RRULE', 'EXRULE', ...DATE_LISTS]) L.replace(event, name);
  E.writeSpan(event, E.spanFrom(start, span, zones));
  event.lines.push(T.timeLine('RECURRENCE-ID', start));
  return event;
}

/** The override of an occurrence, which is added to the calendar if need be. */
function ensureOverride(target: Target) {
  const event = occurrenceOf(target);
  if (event && !target.calendar.children.includes(event)) target.calendar.children.push(event);
  return event;
}

export function repeatOf(target: Target): R.Repeat {
  const [zones, master] = [zonesOf(target), E.masterOf(target.calendar)];
  if (!master) return R.ONCE;
  const repeat = R.readRepeat(L.valueOf(master, 'RRULE'), firstStart(master, zones), zones);
  const isListed = L.first(master, 'RDATE') || L.all(master, 'RRULE').length > 1;
  return isListed ? { ...repeat, frequency: 'OTHER' } : repeat;
}

/** The scopes in which changes make sense. Without changes, those of a deletion. */
export function scopesFor(target: Target, changes: Changes = {}): Scope[] {
  const [zones, master] = [zonesOf(target), E.masterOf(target.calendar)];
  if (!master) return ['this'];
  if (!target.recurrenceId) return ['all'];
  const first = firstStart(master, zones);
  const isOwn = !E.isForeign(E.readEvent(master, zones), target.user.addresses);
  const isLater = zones.like(target.recurrenceId, first).wall > first.wall;
  const wide: Scope[] = isOwn && isLater ? ['later', 'all'] : ['all'];
  if (changes.repeat || changes.isPrivate !== undefined) return wide;
  const { frequency, weekdays } = repeatOf(target);
  const shown = E.readSpan(occurrenceOf(target) as Component, zones).start;
  const start = changes.span?.start ?? shown;
  // A pattern such as "Monday to Friday" cannot follow one of its occurrences to another day.
  const isRigid = frequency === 'OTHER' || weekdays.length > 0;
  if (isRigid && T.midnight(start.wall) !== T.midnight(shown.wall)) return ['this'];
  const hasTimes = /HOUR|MINUTE|SECOND/.test(L.valueOf(master, 'RRULE'));
  return hasTimes && !L.same(start, shown) ? ['this'] : ['this', ...wide];
}

/** Replaces each EXDATE and RDATE by what `change` returns for it. */
function mapDates(master: Component, change: (time: Time) => Time | undefined) {
  master.lines = master.lines.flatMap((line) => {
    if (!DATE_LISTS.includes(line.name)) return line;
    return line.value.split(',').flatMap((value) => {
      const old = T.parseTime(value, L.param(line, 'TZID'));
      const now = old && change(old);
      if (L.same(now, old)) return L.changed(line, {}, value);
      return now ? T.timeLine(line.name, now) : [];
    });
  });
}

function datesOf(master: Component, name: string) {
  return L.all(master, name).flatMap((line) =>
    line.value.split(',').flatMap((value) => T.parseTime(value, L.param(line, 'TZID')) ?? []),
  );
}

/** Moves the series as its occurrence moves from `shown` to `span`, with all its exceptions. */
function moveSeries(target: Target, master: Component, shown: T.Span, span: T.Span) {
  const [zones, repeat] = [zonesOf(target), repeatOf(target)];
  const old = E.readSpan(master, zones);
  const own = zones.like(target.recurrenceId as Time, old.start);
  const days = T.midnight(span.start.wall) - T.midnight(shown.start.wall);
  const moveDay = R.dayMover(repeat, T.midnight(own.wall), T.midnight(own.wall) + days);
  // An exception may have a start of its own, which a change of the end must not spread.
  const keepsStart = L.same(shown.start, span.start) && span.start.isDate === old.start.isDate;
  const model = keepsStart ? old.start : span.start;
  const clock = (time: Time) => time.wall - T.midnight(time.wall);
  const move = (time: Time): Time => {
    const local = zones.like(time, old.start);
    const shift = time.isDate || model.isDate ? 0 : clock(local) - clock(old.start);
    return { ...model, wall: moveDay(T.midnight(local.wall)) + clock(model) + shift };
  };
  for (const event of overridesOf(target.calendar)) {
    const id = E.recurrenceIdOf(event) as Time;
    const regular = E.spanFrom(zones.like(id, old.start), old, zones);
    const { start, end } = E.readSpan(event, zones);
    const actual = { start: zones.like(start, old.start), end: zones.like(end, old.start) };
    if (L.same(actual, regular)) E.writeSpan(event, E.spanFrom(move(id), span, zones));
    L.replace(event, 'RECURRENCE-ID', T.timeLine('RECURRENCE-ID', move(id)));
  }
  mapDates(master, move);
  const start = move(old.start);
  E.writeSpan(master, E.spanFrom(start, span, zones));
  if (!L.first(master, 'RRULE') || (days === 0 && !repeat.until)) return;
  const until = repeat.until && T.isoDay(T.wallOf(repeat.until) + days + slack(repeat, days));
  const moved = R.suited({ ...repeat, until }, own.wall + days);
  const kept = days === 0 ? { ...moved, frequency: 'OTHER' as const } : moved;
  const anchor = { ...start, wall: T.midnight(own.wall) + days };
  L.setValue(master, 'RRULE', R.writeRepeat(kept, anchor, zones, ruleOf(master)));
}

/** "The second Wednesday" can be a week later than the day after "the second Tuesday". */
const slack = ({ frequency, monthly }: R.Repeat, days: number) =>
  frequency === 'MONTHLY' && monthly !== 'day' && days !== 0 ? 7 * T.DAY : 0;

/** Gives the master a rule whose pattern is that of the day `model`, and a start that fits it. */
function setRepeat(master: Component, repeat: R.Repeat, model: number, zones: Zones) {
  const span = E.readSpan(master, zones);
  const day = T.midnight(span.start.wall);
  const start = T.plus(span.start, R.firstFit(repeat, model, day) - day);
  if (start.wall !== span.start.wall) E.writeSpan(master, E.spanFrom(start, span, zones));
  L.setValue(master, 'RRULE', R.writeRepeat(repeat, start, zones, ruleOf(master)));
}

/** What an exception takes of a change to its series: all but the values that it has changed. */
function inherited(changes: Partial<E.Fields>, own: E.Fields, master: E.Fields) {
  const isShared = ([key]: [string, unknown]) =>
    L.same(own[key as keyof E.Fields], master[key as keyof E.Fields]);
  return Object.fromEntries(Object.entries(changes).filter(isShared));
}

function changeAll(target: Target, master: Component, { span, repeat, ...rest }: Changes) {
  const { calendar, recurrenceId, user } = target;
  const [zones, override] = [zonesOf(target), overrideOf(target)];
  const before = E.readEvent(master, zones);
  const shown = E.readSpan(occurrenceOf(target) as Component, zones);
  if (!recurrenceId || repeat?.frequency === '') {
    E.writeFields(master, { ...rest, span: span ?? shown }, zones, user);
    if (repeat?.frequency !== '') {
      if (repeat) setRepeat(master, repeat, (span ?? shown).start.wall, zones);
      return;
    }
    for (const name of ['RRULE', ...DATE_LISTS]) L.replace(master, name);
    calendar.children = calendar.children.filter((child) => !E.recurrenceIdOf(child));
    return;
  }
  if (span) moveSeries(target, master, shown, span);
  for (const event of overridesOf(calendar)) {
    const own = inherited(rest, E.readEvent(event, zones), before);
    E.writeFields(event, event === override ? { ...rest, span } : own, zones, user);
  }
  E.writeFields(master, rest, zones, user);
  if (repeat) setRepeat(master, repeat, (span ?? shown).start.wall, zones);
}

/** Keeps the exceptions before the occurrence, or else those from it on. */
function keepExceptions(target: Target, master: Component, side: 'before' | 'from') {
  const zones = zonesOf(target);
  const start = firstStart(master, zones);
  const cut = zones.like(target.recurrenceId as Time, start);
  const isKept = (time: Time) => {
    const bound = time.isDate ? T.midnight(cut.wall) : cut.wall;
    return zones.like(time, start).wall < bound === (side === 'before');
  };
  mapDates(master, (time) => (isKept(time) ? time : undefined));
  target.calendar.children = target.calendar.children.filter((child) => {
    const id = child.name === 'VEVENT' && E.recurrenceIdOf(child);
    return !id || isKept(id);
  });
  return cut;
}

/** Marks the events that differ from those of the original as revised (RFC 5546 §2.1.4). */
function finish(target: Target, original: Component, options: { raise?: boolean } = {}) {
  const { calendar, user } = target;
  const zones = zonesOf(target);
  const texts = new Set(E.eventsOf(original).map(L.serialize));
  const sequence = Math.max(-1, ...E.eventsOf(original).map(E.sequenceOf)) + 1;
  for (const event of E.eventsOf(calendar).filter((each) => !texts.has(L.serialize(each)))) {
    const details = E.readEvent(event, zones);
    // The revisions of an invitation are the organizer's to count.
    if (E.isForeign(details, user.addresses)) continue;
    L.setValue(event, 'DTSTAMP', L.stamp());
    L.setValue(event, 'LAST-MODIFIED', L.stamp());
    if (options.raise) L.setValue(event, 'SEQUENCE', `${sequence}`);
  }
  defineZones(calendar);
  return calendar;
}

function endBefore(original: Target) {
  const target = copyOf(original);
  const master = E.masterOf(target.calendar) as Component;
  const UNTIL = R.untilBefore(keepExceptions(target, master, 'before'), zonesOf(target));
  if (L.first(master, 'RRULE')) {
    L.setValue(master, 'RRULE', R.formatRule({ ...ruleOf(master), COUNT: '', UNTIL }));
  }
  return finish(target, original.calendar, { raise: true });
}

/** A series of its own for the occurrence and those after it. */
function continuation(original: Target, listed: Time[]): Target {
  const target = copyOf(original);
  const [zones, master] = [zonesOf(target), E.masterOf(target.calendar) as Component];
  const [span, rule] = [E.readSpan(master, zones), ruleOf(master)];
  const walls = (times: Time[]) => times.map((time) => zones.like(time, span.start).wall);
  const ids = overridesOf(target.calendar).map((event) => E.recurrenceIdOf(event) as Time);
  const used = new Set(walls([...listed, ...ids, ...datesOf(master, 'EXDATE')]));
  for (const extra of walls(datesOf(master, 'RDATE'))) used.delete(extra);
  const cut = keepExceptions(target, master, 'from');
  if (rule.COUNT) {
    const past = [...used].filter((wall) => wall >= span.start.wall && wall < cut.wall).length;
    const COUNT = `${Math.max(1, Number(rule.COUNT) - past)}`;
    L.setValue(master, 'RRULE', R.formatRule({ ...rule, COUNT }));
  }
  E.writeSpan(master, E.spanFrom(cut, span, zones));
  const uid = randomUuid();
  for (const event of E.eventsOf(target.calendar)) L.setValue(event, 'UID', uid);
  return target;
}

/**
 * Returns the changed object and, for the scope `later`, the new one that continues it. To split a
 * rule with a COUNT, `listed` must have the recurrence IDs that the server lists before this one.
 */
export function change(original: Target, changes: Changes, scope: Scope, listed: Time[] = []) {
  const target = scope === 'later' ? continuation(original, listed) : copyOf(original);
  const { calendar, user } = target;
  const edited = scope === 'this' ? ensureOverride(target) : E.masterOf(calendar);
  if (!edited) return [calendar];
  if (scope === 'this') E.writeFields(edited, changes, zonesOf(target), user);
  else {
    // The form showed the count of the whole series, of which a part is past.
    const { repeat } = changes;
    const keepsCount = repeat?.count && repeat.count === repeatOf(original).count;
    const rest = keepsCount ? { repeat: { ...repeat, count: repeatOf(target).count } } : {};
    changeAll(target, edited, { ...changes, ...rest });
  }
  finish(target, original.calendar, { raise: Boolean(changes.span ?? changes.repeat) });
  return scope === 'later' ? [endBefore(original), calendar] : [calendar];
}

/** Returns what remains of the object, if anything does. */
export function remove(original: Target, scope: Scope): Component | undefined {
  if (scope === 'all' || !original.recurrenceId) return undefined;
  if (scope === 'later') return endBefore(original);
  const target = copyOf(original);
  const { calendar } = target;
  const [zones, master, override] = [zonesOf(target), E.masterOf(calendar), overrideOf(target)];
  calendar.children = calendar.children.filter((child) => child !== override);
  master?.lines.push(
    T.timeLine('EXDATE', zones.like(original.recurrenceId, firstStart(master, zones))),
  );
  return E.eventsOf(calendar)[0] && finish(target, original.calendar, { raise: true });
}

export function create(fields: E.Fields, repeat: R.Repeat, user: User) {
  const lines = [L.line('UID', randomUuid()), L.line('CREATED', L.stamp())];
  const calendar = E.newCalendar({ name: 'VEVENT', lines, children: [] });
  E.writeSpan(calendar.children[0], fields.span);
  const [created] = change({ calendar, user }, { ...fields, repeat }, 'all');
  L.setValue(E.masterOf(created) as Component, 'SEQUENCE', '0');
  return created;
}

/** Returns the object after `edit` has changed the occurrence, or else each of its events. */
export function editing(original: Target, scope: Scope, edit: (event: Component) => void) {
  const target = copyOf(original);
  const events = scope === 'this' ? [ensureOverride(target)] : E.eventsOf(target.calendar);
  for (const event of events) if (event) edit(event);
  return target.calendar;
}
