// Reads and changes tasks (VTODO, RFC 5545 §3.6.2). A change keeps every property that it is not about.
//
// Programs complete one occurrence of a repeating task in two ways, and a task keeps its own. A plain
// rule moves on to its next date. A task with exceptions gets a completed override, as in Thunderbird.
// The server expands the rules. No function changes the object that it is given.

import * as L from '@/dav/lines';
import type { Component } from '@/dav/lines';
import { randomUuid } from '@/random';
import { newCalendar, recurrenceIdOf, startOf } from './event';
import { formatRule, parseRule } from './rule';
import * as T from './time';
import type { Time } from './time';
import { defineZones, Zones } from './zones';

const RECURRENCE = ['RRULE', 'RDATE', 'EXDATE'];

export interface Fields {
  title: string;
  notes: string;
  /** Null for a task without a date. */
  due: Time | null;
}

/** An object, and for a series with exceptions the occurrence that is to be done next. */
export interface Subject {
  object: Component;
  recurrenceId?: Time;
  zones: Zones;
}

export const itemsOf = (object: Component) => L.childrenOf(object, 'VTODO');
export const masterOf = (object: Component) =>
  itemsOf(object).find((item) => !recurrenceIdOf(item)) ?? itemsOf(object)[0];

export const isClosed = (item: Component) =>
  L.first(item, 'STATUS')
    ? /^(COMPLETED|CANCELLED)$/i.test(L.valueOf(item, 'STATUS'))
    : Boolean(L.first(item, 'COMPLETED'));

function dueOf(item: Component) {
  const [start, length] = [startOf(item), T.parseDuration(L.valueOf(item, 'DURATION'))];
  return (
    T.readTime(L.first(item, 'DUE')) ??
    (start && length && T.plus(start, length.days + length.exact))
  );
}

/** The time from which the occurrences of a rule are counted. */
export const anchorOf = (item: Component) => startOf(item) ?? dueOf(item);

export function repeats(object: Component) {
  const master = masterOf(object);
  return Boolean(anchorOf(master) && (L.valueOf(master, 'RRULE') || L.first(master, 'RDATE')));
}

export const hasExceptions = (object: Component) =>
  repeats(object) &&
  (itemsOf(object).length > 1 ||
    ['RDATE', 'EXDATE'].some((name) => L.first(masterOf(object), name)));

/** The recurrence IDs of the open occurrences in an object that the server has expanded. */
export const openIn = (expanded: Component) =>
  itemsOf(expanded).flatMap((item) => (isClosed(item) ? [] : (recurrenceIdOf(item) ?? [])));

/** Moves the dates of a task, and the alarms that have a date of their own. */
function shift(item: Component, ms: number) {
  const moved = (line: L.Line) => {
    const time = ['DTSTART', 'DUE', 'TRIGGER'].includes(line.name) && T.readTime(line);
    return time ? L.changed(line, {}, T.formatTime(T.plus(time, ms))) : line;
  };
  for (const each of [item, ...L.childrenOf(item, 'VALARM')]) each.lines = each.lines.map(moved);
}

/** The component of the subject: the master, an override, or one that is made from the master. */
function currentOf({ object, recurrenceId, zones }: Subject) {
  const master = masterOf(object);
  const anchor = anchorOf(master);
  if (!recurrenceId || !anchor) return master;
  const id = zones.like(recurrenceId, anchor);
  const override = itemsOf(object).find((item) => {
    const own = recurrenceIdOf(item);
    return own && zones.like(own, anchor).wall === id.wall;
  });
  if (override) return override;
  const item = L.clone(master);
  for (const name of RECURRENCE) L.replace(item, name);
  shift(item, id.wall - anchor.wall);
  item.lines.push(T.timeLine('RECURRENCE-ID', id));
  return item;
}

export function readTask(subject: Subject) {
  const [item, { object }] = [currentOf(subject), subject];
  return {
    title: L.textOf(item, 'SUMMARY'),
    notes: L.textOf(item, 'DESCRIPTION'),
    // The start of a repeating task tells which occurrence is meant.
    due: dueOf(item) ?? (repeats(object) ? startOf(item) : undefined) ?? null,
    isDone: isClosed(item),
    repeats: repeats(object),
  };
}

/** Returns a copy of the object after `edit`. `current` gives the component of the subject in it. */
function editing(
  subject: Subject,
  edit: (master: Component, current: () => Component, object: Component) => void,
) {
  const object = L.clone(subject.object);
  const current = () => {
    const item = currentOf({ ...subject, object });
    if (!object.children.includes(item)) object.children.push(item);
    return item;
  };
  edit(masterOf(object), current, object);
  const before = new Set(itemsOf(subject.object).map(L.serialize));
  for (const item of itemsOf(object).filter((each) => !before.has(L.serialize(each)))) {
    for (const name of ['DTSTAMP', 'LAST-MODIFIED']) L.setValue(item, name, L.stamp());
  }
  defineZones(object);
  return object;
}

/** The start must have the form of the due date, and must not follow it (RFC 5545 §3.8.2.3). */
function writeDue(item: Component, due: Time | null, zones: Zones) {
  const [start, old] = [startOf(item), dueOf(item) ?? startOf(item)];
  L.replace(item, 'DURATION');
  L.replace(item, 'DUE', ...(due ? [T.timeLine('DUE', due)] : []));
  if (!due || !start || !old) return;
  // A rule counts from the start, which therefore moves with the due date.
  const lead = L.first(item, 'RRULE') ? due.wall - zones.like(old, due).wall : 0;
  const now = { ...due, wall: Math.min(due.wall, zones.like(start, due).wall + lead) };
  if (!L.same(now, start)) L.replace(item, 'DTSTART', T.timeLine('DTSTART', now));
}

/** The texts change for all open occurrences, and the due date for the current one. */
export const change = (subject: Subject, { title, notes, due }: Partial<Fields>) =>
  editing(subject, (master, current, object) => {
    if (due !== undefined) writeDue(current(), due, subject.zones);
    for (const item of itemsOf(object).filter((each) => each === master || !isClosed(each))) {
      if (title !== undefined) L.setText(item, 'SUMMARY', title);
      if (notes !== undefined) L.setText(item, 'DESCRIPTION', notes);
      if (notes !== undefined) L.replace(item, 'X-ALT-DESC');
    }
  });

export function create(fields: Fields, zone: string) {
  const lines = [
    L.line('UID', randomUuid()),
    L.line('CREATED', L.stamp()),
    L.line('STATUS', 'NEEDS-ACTION'),
  ];
  const object = newCalendar({ name: 'VTODO', lines, children: [] });
  return change({ object, zones: new Zones(zone) }, fields);
}

function writeDone(item: Component, isDone: boolean) {
  L.setValue(item, 'STATUS', isDone ? 'COMPLETED' : 'NEEDS-ACTION');
  L.replace(item, 'COMPLETED', ...(isDone ? [L.line('COMPLETED', L.stamp())] : []));
  L.replace(item, 'PERCENT-COMPLETE', ...(isDone ? [L.line('PERCENT-COMPLETE', '100')] : []));
}

/** Opens a task again, with the last occurrence that was completed. */
export const reopen = (subject: Subject) =>
  editing(subject, (master, _, object) => {
    const wall = (item: Component) => recurrenceIdOf(item)?.wall ?? -Infinity;
    const closed = itemsOf(object).filter((item) => item !== master && isClosed(item));
    for (const item of [master, ...closed.sort((a, b) => wall(a) - wall(b)).slice(-1)])
      writeDone(item, false);
  });

/** Completes the current occurrence. `next` is the recurrence ID of the next open one, if any. */
export const complete = (subject: Subject, next?: Time) =>
  editing(subject, (master, current) => {
    const anchor = anchorOf(master);
    if (subject.recurrenceId) writeDone(current(), true);
    if (!next || !anchor) return writeDone(master, true);
    if (subject.recurrenceId) return;
    shift(master, subject.zones.like(next, anchor).wall - anchor.wall);
    writeDone(master, false);
    const rule = parseRule(L.valueOf(master, 'RRULE'));
    if (rule.COUNT)
      L.setValue(master, 'RRULE', formatRule({ ...rule, COUNT: `${Number(rule.COUNT) - 1}` }));
  });
