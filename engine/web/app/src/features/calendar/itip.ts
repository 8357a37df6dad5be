// What a scheduling message (RFC 5546) means for the calendar.
//
// The server has already applied the messages of colleagues, and those of an authenticated organizer
// about a stored event. Any other is untrusted. It changes an event only if both name the same
// organizer, its alarms are dropped, and nothing here is applied before the user asks for it.

import * as L from '@/dav/lines';
import type { Component } from '@/dav/lines';
import { selfLineOf } from './answers';
import * as E from './event';
import { splitFile } from './files';
import { parseRule } from './rule';
import * as S from './series';
import { parseTime } from './time';
import { Zones } from './zones';

export type State =
  /** It is not in the calendar. */
  | 'new'
  /** The calendar has this revision. */
  | 'current'
  /** The calendar has an earlier revision, or only other occurrences. */
  | 'update'
  /** The calendar has a later revision. */
  | 'outdated'
  /** The user is the organizer. */
  | 'own'
  /** The calendar has an event with this UID, but another organizer. */
  | 'mismatch'
  /** It is cancelled, which the calendar does not show yet. */
  | 'cancel'
  | 'cancelled'
  /** A guest's answer that the calendar does not have yet. */
  | 'reply'
  | 'replied'
  /** A guest proposes another time than the calendar has. */
  | 'counter'
  | 'agreed'
  /** Something that these pages only show. */
  | 'other';

/** What the mail reader knows about the message that has the invitation. */
export interface Origin {
  /** The author's address, in lower case. */
  from: string;
  /** The server has authenticated the author, and has found nothing against the message. */
  isVerified: boolean;
  /** The recipient in the envelope, if it is known. */
  deliveredTo: string;
  /** The addresses in To and Cc. */
  recipients: string[];
}

/** The server notes here the DTSTAMP of a party's latest message. */
const STAMP = 'X-REPLY-DTSTAMP';
/** The parameters with which a stored object directs the server (RFC 6638 §7). */
const DIRECTIONS = {
  'SCHEDULE-AGENT': '',
  'SCHEDULE-FORCE-SEND': '',
  'SCHEDULE-STATUS': '',
  [STAMP]: '',
};

export const methodOf = (message: Component) =>
  L.valueOf(message, 'METHOD').toUpperCase() || 'PUBLISH';
export const subjectOf = (message: Component): Component =>
  E.masterOf(message) ?? E.eventsOf(message)[0];
const organizerOf = (event: Component) => E.emailOf(L.first(event, 'ORGANIZER'));

/** One message for each UID in some texts. Mail often has the same text twice. */
export function splitMessages(texts: string[]): Component[] {
  const byUid = new Map<string, Component>();
  for (const text of texts) {
    const method = methodOf(E.parseCalendar(text));
    for (const message of splitFile(text).filter((object) => E.eventsOf(object)[0])) {
      const subject = subjectOf(message);
      // One organizer must not speak for another.
      message.children = message.children.filter(
        (child) => child.name !== 'VEVENT' || organizerOf(child) === organizerOf(subject),
      );
      L.setValue(message, 'METHOD', method);
      const uid = L.valueOf(subject, 'UID');
      if (uid && !byUid.has(uid)) byUid.set(uid, message);
    }
  }
  return [...byUid.values()];
}

function idOf(message: Component, event: Component, user: S.User) {
  const id = E.recurrenceIdOf(event);
  // The message's zones may not be those of the stored object.
  const zones = new Zones(user.zone, message);
  return id?.zone ? zones.at(zones.instant(id), 'UTC') : id;
}

/** The occurrence in the calendar that an event of a message is about. */
export const targetOf = (
  message: Component,
  calendar: Component,
  user: S.User,
  event = subjectOf(message),
): S.Target => ({ calendar, user, recurrenceId: idOf(message, event, user) });

/** Whether the series leaves the occurrence out, or ends before it. */
function isExcluded(target: S.Target) {
  const master = E.masterOf(target.calendar);
  const zones = new Zones(target.user.zone, target.calendar);
  const start = master && E.startOf(master);
  if (!master || !start || !target.recurrenceId || S.overrideOf(target)) return false;
  const id = zones.like(target.recurrenceId, start);
  const until = parseTime(parseRule(L.valueOf(master, 'RRULE')).UNTIL ?? '');
  if (until && zones.like(id, until).wall > until.wall) return true;
  return S.datesOf(master, 'EXDATE').some((time) => zones.like(time, start).wall === id.wall);
}

/** The attendee who speaks in a REPLY or a COUNTER, with the comment of the message. */
export function speakerOf(message: Component, from: string): E.Person | undefined {
  const event = subjectOf(message);
  const attendees = L.all(event, 'ATTENDEE').map(E.readPerson);
  const speaker = attendees.find(({ email }) => email === from) ?? attendees.at(0);
  return speaker && { ...speaker, comment: L.textOf(event, 'COMMENT').trim() || speaker.comment };
}

function timesOf(event: Component, calendar: Component, user: S.User) {
  const zones = new Zones(user.zone, calendar);
  const { start, end } = E.readSpan(event, zones);
  return [start, end].map((time) => (time.isDate ? `${time.wall}` : zones.instant(time)));
}

const isCancelled = (event: Component) => /^CANCELLED$/i.test(L.valueOf(event, 'STATUS'));

/** Assesses a REPLY or a COUNTER. */
function assessGuest(
  message: Component,
  stored: Component | undefined,
  user: S.User,
  from: string,
): State {
  const [event, guest] = [subjectOf(message), speakerOf(message, from)];
  const target = stored && targetOf(message, stored, user);
  const known = target && S.occurrenceOf(target);
  if (!guest || !known || !user.addresses.includes(organizerOf(known))) return 'other';
  const lineOf = (email: string) =>
    L.all(known, 'ATTENDEE').find((line) => email && E.emailOf(line) === email);
  // A member may answer in the name of its group. The server records that under the member's own.
  const member = lineOf(from);
  const listed =
    member && E.readPerson(member).group === guest.email ? member : lineOf(guest.email);
  if (!listed && !lineOf(guest.group) && !lineOf(guest.delegator)) return 'other';
  if (isCancelled(known) || isExcluded(target)) return 'cancelled';
  if (methodOf(message) === 'COUNTER') {
    if (!E.startOf(event)) return 'other';
    return L.same(timesOf(event, message, user), timesOf(known, stored, user))
      ? 'agreed'
      : 'counter';
  }
  if (listed && E.readPerson(listed).answer === guest.answer) return 'replied';
  const recorded = L.param(listed, STAMP);
  const isSuperseded = recorded !== '' && recorded >= L.valueOf(event, 'DTSTAMP');
  // An answer counts from the revision on that last asked for one.
  const asked = Number(
    L.param(L.first(known, 'ORGANIZER'), 'X-ASKED-SEQUENCE') || E.sequenceOf(known),
  );
  return isSuperseded || E.sequenceOf(event) < asked ? 'outdated' : 'reply';
}

/** Compares one event of a REQUEST, PUBLISH or CANCEL with the stored object. */
function assessEvent(message: Component, event: Component, stored: Component, user: S.User): State {
  const target = targetOf(message, stored, user, event);
  const known = S.occurrenceOf(target);
  const lead = known ? E.sequenceOf(event) - E.sequenceOf(known) : 1;
  if (methodOf(message) === 'CANCEL') {
    // Without a master, the calendar has single occurrences, which a CANCEL of the series concerns.
    const affected = known ? [known] : target.recurrenceId ? [] : E.eventsOf(stored);
    if (affected.every(isCancelled) || isExcluded(target)) return 'cancelled';
    return lead < 0 ? 'outdated' : 'cancel';
  }
  if (isExcluded(target)) return 'outdated';
  if (!known || lead > 0) return 'update';
  if (isCancelled(known)) return 'cancelled';
  if (lead < 0) return 'outdated';
  // Within a revision, the organizer may reword the event. DTSTAMP then tells which text is later.
  const content = (of: Component, calendar: Component) => [
    ...E.TEXTS.map(([, name]) => L.textOf(of, name)),
    ...timesOf(of, calendar, user),
    isCancelled(of),
  ];
  if (L.same(content(event, message), content(known, stored))) return 'current';
  return L.valueOf(event, 'DTSTAMP') < L.valueOf(known, 'DTSTAMP') ? 'outdated' : 'update';
}

/** `stored` is the user's own copy, and `from` the address of the message's author. */
export function assess(
  message: Component,
  stored: Component | undefined,
  user: S.User,
  from: string,
): State {
  const [method, subject] = [methodOf(message), subjectOf(message)];
  if (method === 'REPLY' || method === 'COUNTER') return assessGuest(message, stored, user, from);
  if (!['REQUEST', 'CANCEL', 'PUBLISH'].includes(method)) return 'other';
  const organizer = organizerOf(subject);
  if (stored && organizerOf(subjectOf(stored)) !== organizer) return 'mismatch';
  if ((stored || method !== 'PUBLISH') && user.addresses.includes(organizer)) return 'own';
  if (!stored) return method === 'CANCEL' ? 'cancelled' : 'new';
  const main = assessEvent(message, subject, stored, user);
  if (main === 'outdated' || (main === 'cancelled' && subject === E.masterOf(message))) return main;
  const all = E.eventsOf(message).map((event) => assessEvent(message, event, stored, user));
  return all.find((state) => state === 'update' || state === 'cancel') ?? main;
}

/**
 * Why a message in a state that offers an action may not be what it seems. Only the authenticated
 * organizer changes or cancels a stored event, so there any doubt is a reason to ask the user first.
 */
export function doubtOf(
  message: Component,
  state: State,
  { from, isVerified }: Origin,
  user: S.User,
) {
  const subject = subjectOf(message);
  if (state === 'reply' || state === 'counter') {
    const author = speakerOf(message, from)?.email ?? '';
    return author === from ? undefined : ({ reason: 'other-sender', author } as const);
  }
  const author = organizerOf(subject);
  if (state === 'new') {
    const own = selfLineOf(subject, user);
    const senders = [author, own && E.readPerson(own).delegator];
    const isUsual = !author || methodOf(message) === 'PUBLISH' || senders.includes(from);
    return isUsual ? undefined : ({ reason: 'other-sender', author } as const);
  }
  if (state !== 'update' && state !== 'cancel') return undefined;
  if (!author) return { reason: 'no-organizer', author } as const;
  if (author !== from) return { reason: 'not-organizer', author } as const;
  return isVerified ? undefined : ({ reason: 'unverified', author } as const);
}

/** The attendees that can be the group through which a message has reached the user. */
export function groupsOf({ attendees, organizer }: E.Details, origin: Origin, user: S.User) {
  const guests = attendees.map(({ email }) => email).filter((email) => email !== organizer?.email);
  if (guests.includes(origin.deliveredTo)) return [origin.deliveredTo];
  const named = [...new Set(guests)].filter((email) => origin.recipients.includes(email));
  const domainOf = (email: string) => email.replace(/.*@/, '');
  const near = named.filter((email) => user.addresses.map(domainOf).includes(domainOf(email)));
  return near.length > 0 ? near : named;
}

/** Carries over what the user has said to the earlier version of an event. */
function keepAnswer(event: Component, old: Component | undefined, user: S.User) {
  const line = old && selfLineOf(old, user);
  const self = line && E.readPerson(line);
  if (self && (self.group || self.delegator)) E.addAttendee(event, self, self);
  // The answer stands unless the event was rescheduled.
  const stands = old && self && E.sequenceOf(old) === E.sequenceOf(event);
  const isSelf = (email: string) => E.isSelf(email, user.addresses);
  E.writeAnswer(event, isSelf, stands ? self : { answer: 'NEEDS-ACTION' });
}

/** The stored object with the events of a message, which keep the user's alarms. */
export function incorporate(message: Component, stored: Component | undefined, user: S.User) {
  const calendar = stored ? L.clone(stored) : E.newCalendar();
  const defined = L.childrenOf(message, 'VTIMEZONE');
  const replaced = new Set(
    L.childrenOf(calendar, 'VTIMEZONE').filter((old) =>
      defined.some((zone) => L.valueOf(zone, 'TZID') === L.valueOf(old, 'TZID')),
    ),
  );
  const added = E.eventsOf(message).map((original) => {
    const [event, old] = [
      L.clone(original),
      S.occurrenceOf(targetOf(message, calendar, user, original)),
    ];
    event.lines = event.lines.map((line) =>
      ['ORGANIZER', 'ATTENDEE'].includes(line.name) ? L.changed(line, DIRECTIONS) : line,
    );
    event.children = old ? L.childrenOf(old, 'VALARM') : [];
    if (old) replaced.add(old);
    if (old && E.isPrivate(old)) L.replace(event, 'CLASS', ...L.all(old, 'CLASS'));
    if (old || methodOf(message) === 'REQUEST') keepAnswer(event, old, user);
    return event;
  });
  // A message with the master describes the whole series.
  if (E.masterOf(message)) for (const event of E.eventsOf(calendar)) replaced.add(event);
  const kept = calendar.children.filter((child) => !replaced.has(child));
  calendar.children = [...defined, ...kept, ...added];
  return calendar;
}

/** What remains of the stored object after a CANCEL. */
export function cancel(message: Component, stored: Component, user: S.User) {
  let calendar: Component | undefined = stored;
  for (const event of E.eventsOf(message)) {
    const range = L.param(L.first(event, 'RECURRENCE-ID'), 'RANGE');
    const scope: S.Scope = range && calendar && E.masterOf(calendar) ? 'later' : 'this';
    calendar &&= S.remove(targetOf(message, calendar, user, event), scope);
  }
  return calendar;
}
