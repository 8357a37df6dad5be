// Reads and writes the properties of one VEVENT (RFC 5545 §3.6.1). A write touches only the
// properties that it is given.

import { addressIn, mailto } from '@/dav/client';
import * as L from '@/dav/lines';
import type { Component, Line } from '@/dav/lines';
import * as T from './time';
import type { Span, Time } from './time';
import type { Zones } from './zones';

export const ANSWERS = ['ACCEPTED', 'TENTATIVE', 'DECLINED'] as const;
const PARTSTATS = [...ANSWERS, 'DELEGATED', 'NEEDS-ACTION'] as const;
export type Answer = (typeof PARTSTATS)[number];
/** The parameter of an ATTENDEE with the comment that came with the answer. */
export const COMMENT = 'X-RESPONSE-COMMENT';

export interface Address {
  name: string;
  /** In lower case. */
  email: string;
  isRoom?: boolean;
}

export interface Person extends Address {
  answer: Answer;
  comment: string;
  /** The address through which the person was invited, or empty. */
  group: string;
  /** Who attends in the person's place, and in whose place the person attends. Usually empty. */
  delegate: string;
  delegator: string;
  /** The server could not send the mail to this person (RFC 6638 §3.2.9). */
  unreached: boolean;
}

export interface Fields {
  title: string;
  location: string;
  notes: string;
  span: Span;
  /** In minutes before the start. */
  reminders: number[];
  /** Without the organizer. */
  guests: Address[];
  busy: boolean;
  /** Those with whom the calendar is shared see only its time. */
  isPrivate: boolean;
}

export interface Details extends Fields {
  uid: string;
  /** The start that the rule gave this occurrence. A single event has none. */
  recurrenceId?: Time;
  organizer?: Person;
  attendees: Person[];
  cancelled: boolean;
}

export const TEXTS = [
  ['title', 'SUMMARY'],
  ['location', 'LOCATION'],
  ['notes', 'DESCRIPTION'],
] as const;

export const parseCalendar = (text: string): Component =>
  L.parse(text).find(({ name }) => name === 'VCALENDAR') ?? newCalendar();

export const newCalendar = (...children: Component[]): Component => ({
  name: 'VCALENDAR',
  lines: [L.line('VERSION', '2.0'), L.line('PRODID', L.PRODUCT)],
  children,
});

export const startOf = (event: Component) => T.readTime(L.first(event, 'DTSTART'));
export const recurrenceIdOf = (event: Component) => T.readTime(L.first(event, 'RECURRENCE-ID'));
export const sequenceOf = (event: Component) => Number(L.valueOf(event, 'SEQUENCE')) || 0;
export const eventsOf = (calendar: Component) => L.childrenOf(calendar, 'VEVENT');
/** The event that has the rule, or the only event. */
export const masterOf = (calendar: Component) =>
  eventsOf(calendar).find((event) => !L.first(event, 'RECURRENCE-ID'));

/** The address of an ORGANIZER or ATTENDEE, which another kind of URI has in EMAIL (RFC 7986 §6.2). */
export function emailOf(line?: Line) {
  const value = line?.value.trim() ?? '';
  return addressIn(/^mailto:/i.test(value) ? value : L.param(line, 'EMAIL') || value);
}

export const isAddress = (text: string) => /^[^\s@<>"]+@[^\s@<>"]+$/.test(text);

export function readPerson(line: Line): Person {
  const address = (name: string) => addressIn(L.paramValues(line, name)[0] ?? '');
  const answer = L.param(line, 'PARTSTAT').toUpperCase();
  return {
    name: L.unescapeText(L.param(line, 'CN')),
    email: emailOf(line),
    ...(/^ROOM$/i.test(L.param(line, 'CUTYPE')) && { isRoom: true }),
    answer: PARTSTATS.find((each) => each === answer) ?? 'NEEDS-ACTION',
    comment: L.param(line, COMMENT),
    group: address('MEMBER'),
    delegate: address('DELEGATED-TO'),
    delegator: address('DELEGATED-FROM'),
    unreached: /^[35]/.test(L.param(line, 'SCHEDULE-STATUS')),
  };
}

/** An unknown CLASS counts as private (RFC 5545 §3.8.1.3). */
export const isPrivate = (item: Component) => !/^(PUBLIC)?$/i.test(L.valueOf(item, 'CLASS'));

/** The end is in the form of the start. A missing one follows from RFC 5545 §3.6.1. */
export function readSpan(event: Component, zones: Zones): Span {
  const start = startOf(event) ?? recurrenceIdOf(event) ?? T.dateAt(0);
  const given = T.readTime(L.first(event, 'DTEND'));
  const { days, exact } = T.parseDuration(L.valueOf(event, 'DURATION')) ?? { days: 0, exact: 0 };
  const end = given ? zones.like(given, start) : after(T.plus(start, days), exact, zones);
  if (end.wall > start.wall) return { start, end };
  return { start, end: start.isDate ? T.plus(start, T.DAY) : start };
}

function after(time: Time, ms: number, zones: Zones) {
  if (time.isDate) return T.dateAt(time.wall + ms);
  return time.zone && ms ? zones.at(zones.instant(time) + ms, time.zone) : T.plus(time, ms);
}

/** A span as long as another, from `start`. */
export function spanFrom(start: Time, model: Span, zones: Zones): Span {
  const length = model.start.zone
    ? zones.instant(model.end) - zones.instant(model.start)
    : model.end.wall - model.start.wall;
  return { start, end: after(start, length, zones) };
}

const isPlain = (alarm: Component) => /^(DISPLAY|AUDIO)$/i.test(L.valueOf(alarm, 'ACTION'));
const isFromEnd = (trigger?: Line) => /END/i.test(L.param(trigger, 'RELATED'));

/**
 * The instants of the alarms that are shown or heard (RFC 5545 §3.8.6.3), except those that the user
 * has dismissed in another program (RFC 9074 §6). A fixed one does not depend on the event's times.
 */
export function alarmsOf(event: Component, zones: Zones) {
  const { start, end } = readSpan(event, zones);
  return L.childrenOf(event, 'VALARM')
    .filter(isPlain)
    .flatMap((alarm) => {
      const trigger = L.first(alarm, 'TRIGGER');
      const [offset, fixed] = [T.parseDuration(trigger?.value ?? ''), T.readTime(trigger)];
      const base = offset ? T.plus(isFromEnd(trigger) ? end : start, offset.days) : fixed;
      if (!base) return [];
      const due = zones.instant(base) + (offset?.exact ?? 0);
      const dismissed = T.parseTime(
        L.valueOf(alarm, 'ACKNOWLEDGED') || L.valueOf(event, 'X-MOZ-LASTACK'),
      );
      return dismissed && dismissed.wall >= due ? [] : { due, isFixed: !offset };
    });
}

/** The minutes of an alarm that is shown or heard before the start. Others are left alone. */
function reminderOf(alarm: Component) {
  const trigger = L.first(alarm, 'TRIGGER');
  const duration = T.parseDuration(trigger?.value ?? '');
  if (!duration || !isPlain(alarm) || isFromEnd(trigger)) return undefined;
  return 0 - Math.round((duration.days + duration.exact) / T.MINUTE);
}

export function readEvent(event: Component, zones: Zones): Details {
  const [organizer] = L.all(event, 'ORGANIZER').map(readPerson);
  const attendees = L.all(event, 'ATTENDEE').map(readPerson);
  const reminders = L.childrenOf(event, 'VALARM').flatMap((alarm) => reminderOf(alarm) ?? []);
  return {
    ...{ uid: L.valueOf(event, 'UID'), recurrenceId: recurrenceIdOf(event), organizer, attendees },
    title: L.textOf(event, 'SUMMARY'),
    location: L.textOf(event, 'LOCATION'),
    notes: L.textOf(event, 'DESCRIPTION'),
    span: readSpan(event, zones),
    reminders: [...new Set(reminders)].sort((a, b) => a - b),
    guests: attendees
      .filter(({ email }) => email !== organizer?.email)
      .map(({ name, email }) => ({ name, email })),
    busy: !/^TRANSPARENT$/i.test(L.valueOf(event, 'TRANSP')),
    isPrivate: isPrivate(event),
    cancelled: /^CANCELLED$/i.test(L.valueOf(event, 'STATUS')),
  };
}

/** Whether someone else organizes the event. `own` are the user's addresses. */
export const isForeign = ({ organizer }: Details, own: string[]) =>
  Boolean(organizer && !own.includes(organizer.email));
/** Whether an attendee is the user, who may have been invited as `user+detail@`. */
export const isSelf = (email: string, own: string[]) =>
  own.includes(email) || own.includes(email.replace(/\+[^@]*@/, '@'));
/** The user among the attendees. */
export const selfIn = ({ attendees }: Details, own: string[]) =>
  attendees.find(({ email }) => isSelf(email, own));

/** Why the user may not attend an event. It is empty if they do. */
export function standingOf(details: Details, own: string[]) {
  if (details.cancelled) return 'CANCELLED';
  const answer = isForeign(details, own) && selfIn(details, own)?.answer;
  return answer && answer !== 'ACCEPTED' ? answer : '';
}

/** Whether the user will not attend an event. */
export const isOff = (details: Details, own: string[]) =>
  ['CANCELLED', 'DECLINED', 'DELEGATED'].includes(standingOf(details, own));

/** Whether the server sends mail when the user changes or deletes the event. */
export const sendsMail = (details: Details, own: string[]) =>
  isForeign(details, own)
    ? Boolean(selfIn(details, own)) && !details.cancelled
    : Boolean(details.organizer) && details.guests.length > 0;

export function writeSpan(event: Component, { start, end }: Span) {
  L.replace(event, 'DTSTART', T.timeLine('DTSTART', start));
  L.replace(event, 'DTEND', ...(end.wall > start.wall ? [T.timeLine('DTEND', end)] : []));
  L.replace(event, 'DURATION');
  // Outlook would believe this property and not the times.
  const flag = 'X-MICROSOFT-CDO-ALLDAYEVENT';
  if (L.first(event, flag)) L.setValue(event, flag, start.isDate ? 'TRUE' : 'FALSE');
}

function writeReminders(event: Component, reminders: number[]) {
  const missing = new Set(reminders);
  event.children = event.children.filter((child) => {
    const minutes = child.name === 'VALARM' ? reminderOf(child) : undefined;
    return minutes === undefined || missing.delete(minutes);
  });
  for (const minutes of missing) {
    const days = minutes > 0 && minutes % 1440 === 0 && `-P${minutes / 1440}D`;
    const lines = [
      L.line('ACTION', 'DISPLAY'),
      L.line('DESCRIPTION', L.first(event, 'SUMMARY')?.value ?? 'Reminder'),
      L.line('TRIGGER', days || `${minutes > 0 ? '-' : ''}PT${Math.abs(minutes)}M`),
    ];
    event.children.push({ name: 'VALARM', lines, children: [] });
  }
}

function writeGuests(event: Component, guests: Address[], user: Address) {
  const person = (name: string, { name: CN, email, isRoom }: Address, params = {}) =>
    L.line(name, mailto(email), { CN, ...(isRoom && { CUTYPE: 'ROOM' }), ...params });
  if (!L.first(event, 'ORGANIZER') && guests.length > 0) {
    const chair = person('ATTENDEE', user, { ROLE: 'CHAIR', PARTSTAT: 'ACCEPTED' });
    const isListed = L.all(event, 'ATTENDEE').some((line) => emailOf(line) === user.email);
    event.lines.push(person('ORGANIZER', user), ...(isListed ? [] : [chair]));
  }
  const wanted = [emailOf(L.first(event, 'ORGANIZER')), ...guests.map(({ email }) => email)];
  const kept = L.all(event, 'ATTENDEE').filter((line) => wanted.includes(emailOf(line)));
  const added = guests
    .filter(({ email }) => !kept.some((line) => emailOf(line) === email))
    .map((guest) => person('ATTENDEE', guest, { PARTSTAT: 'NEEDS-ACTION', RSVP: 'TRUE' }));
  L.replace(event, 'ATTENDEE', ...kept, ...added);
}

/** `user` becomes the organizer of an event that gets its first guests. */
export function writeFields(
  event: Component,
  changes: Partial<Fields>,
  zones: Zones,
  user: Address,
) {
  for (const [key, name] of TEXTS) {
    if (changes[key] !== undefined) L.setText(event, name, changes[key]);
  }
  // These repeat the notes as HTML and the place as coordinates.
  if (changes.notes !== undefined) L.replace(event, 'X-ALT-DESC');
  if (changes.location !== undefined) L.replace(event, 'X-APPLE-STRUCTURED-LOCATION');
  if (changes.busy !== undefined)
    L.setValue(event, 'TRANSP', changes.busy ? 'OPAQUE' : 'TRANSPARENT');
  if (changes.isPrivate !== undefined)
    L.replace(event, 'CLASS', ...(changes.isPrivate ? [L.line('CLASS', 'PRIVATE')] : []));
  if (changes.span && !L.same(changes.span, readSpan(event, zones))) writeSpan(event, changes.span);
  if (changes.reminders) writeReminders(event, changes.reminders);
  if (changes.guests) writeGuests(event, changes.guests, user);
}

/** An attendee's answer. `delegate` goes with the answer DELEGATED. */
export type Reply = Pick<Person, 'answer'> & Partial<Pick<Person, 'comment' | 'delegate'>>;

/** Sets the answer of the attendees whose address passes a test. */
export function writeAnswer(event: Component, is: (email: string) => boolean, reply: Reply) {
  const params = {
    PARTSTAT: reply.answer,
    RSVP: reply.answer === 'NEEDS-ACTION' ? 'TRUE' : '',
    [COMMENT]: reply.comment,
    'DELEGATED-TO': reply.delegate && mailto(reply.delegate),
  };
  event.lines = event.lines.map((line) =>
    line.name === 'ATTENDEE' && is(emailOf(line)) ? L.changed(line, params) : line,
  );
}

/** Adds the attendee who takes the place of `delegator`, unless it is there. */
export function addDelegate(event: Component, email: string, delegator: string) {
  if (L.all(event, 'ATTENDEE').some((line) => emailOf(line) === email)) return;
  const params = { PARTSTAT: 'NEEDS-ACTION', RSVP: 'TRUE', 'DELEGATED-FROM': mailto(delegator) };
  event.lines.push(L.line('ATTENDEE', mailto(email), params));
}
