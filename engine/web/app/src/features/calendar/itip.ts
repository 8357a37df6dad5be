// What a scheduling message (RFC 5546) means for the calendar.
//
// A message is untrusted. It changes an event only if both name the same organizer, its alarms are
// dropped, and nothing here is applied before the user asks for it.

import * as L from '@/dav/lines';
import type { Component } from '@/dav/lines';
import * as E from './event';
import * as S from './series';
import { Zones } from './zones';

export type State =
  /** It is not in the calendar. */
  | 'new'
  /** The calendar has this revision. */
  | 'current'
  /** The calendar has an earlier revision. */
  | 'update'
  /** The calendar has a later revision. */
  | 'outdated'
  /** The user is the organizer. */
  | 'own'
  /** The calendar has an event with this UID, but another organizer. */
  | 'mismatch'
  /** It is cancelled, but still in the calendar. */
  | 'cancel'
  | 'cancelled'
  /** A guest's answer that the calendar does not have yet. */
  | 'reply'
  | 'replied'
  /** Something that these pages only show, such as the proposal of another time. */
  | 'other';

export const methodOf = (message: Component) =>
  L.valueOf(message, 'METHOD').toUpperCase() || 'PUBLISH';
export const subjectOf = (message: Component): Component | undefined =>
  E.masterOf(message) ?? E.eventsOf(message)[0];

function idOf(message: Component, event: Component, user: S.User) {
  const id = E.recurrenceIdOf(event);
  // The message's zones may not be those of the stored object.
  const zones = new Zones(user.zone, message);
  return id?.zone ? zones.at(zones.instant(id), 'UTC') : id;
}

/** The occurrence in the calendar that a message is about. */
export const targetOf = (message: Component, calendar: Component, user: S.User): S.Target => ({
  ...{ calendar, user },
  recurrenceId: idOf(message, subjectOf(message) as Component, user),
});

function isExcluded(target: S.Target) {
  const master = E.masterOf(target.calendar);
  const zones = new Zones(target.user.zone, target.calendar);
  const start = master && E.startOf(master);
  if (!master || !start || !target.recurrenceId) return false;
  const { wall } = zones.like(target.recurrenceId, start);
  return S.datesOf(master, 'EXDATE').some((time) => zones.like(time, start).wall === wall);
}

/** The attendee who answers in a REPLY. */
export function replier(message: Component, from: string) {
  const { attendees } = E.readEvent(subjectOf(message) as Component, new Zones('UTC'));
  return attendees.find(({ email }) => email === from.toLowerCase()) ?? attendees.at(0);
}

export function assess(
  message: Component,
  stored: Component | undefined,
  user: S.User,
  from: string,
): State {
  const [method, event] = [methodOf(message), subjectOf(message) as Component];
  const zones = new Zones(user.zone);
  const organizer = E.emailOf(L.first(event, 'ORGANIZER'));
  const target = stored && targetOf(message, stored, user);
  const known = target && S.occurrenceOf(target);
  const lead = known ? E.sequenceOf(event) - E.sequenceOf(known) : 0;
  if (method === 'REPLY') {
    const [guest, details] = [replier(message, from), known && E.readEvent(known, zones)];
    const listed = details?.attendees.find(({ email }) => email === guest?.email);
    if (!details || !listed || E.isForeign(details, user.addresses)) return 'other';
    if (listed.answer === guest?.answer) return 'replied';
    return lead < 0 ? 'outdated' : 'reply';
  }
  if (!['REQUEST', 'CANCEL', 'PUBLISH'].includes(method)) return 'other';
  const any = stored && subjectOf(stored);
  if (any && E.emailOf(L.first(any, 'ORGANIZER')) !== organizer) return 'mismatch';
  if (method !== 'PUBLISH' && user.addresses.includes(organizer)) return 'own';
  if (!target || !known) return method === 'CANCEL' ? 'cancelled' : 'new';
  if (method === 'CANCEL' && isExcluded(target)) return 'cancelled';
  if (lead < 0) return 'outdated';
  if (method === 'CANCEL') return 'cancel';
  if (lead > 0 || (target.recurrenceId && !S.overrideOf(target))) return 'update';
  // Within a revision, the organizer may reword the event. DTSTAMP then tells which text is later.
  const texts = (of: Component) => E.TEXTS.map(([, name]) => L.textOf(of, name));
  if (L.same(texts(event), texts(known))) return 'current';
  return L.valueOf(event, 'DTSTAMP') < L.valueOf(known, 'DTSTAMP') ? 'outdated' : 'update';
}

/** The stored object with the events of a message, which keep the user's alarms. */
export function incorporate(message: Component, stored: Component | undefined, user: S.User) {
  const subject = subjectOf(message) as Component;
  const calendar = stored ? L.clone(stored) : E.newCalendar();
  const zones = new Zones(user.zone);
  const identity = (of: Component) => [L.valueOf(of, 'UID'), E.emailOf(L.first(of, 'ORGANIZER'))];
  const events = E.eventsOf(message).filter((event) => L.same(identity(event), identity(subject)));
  const defined = L.childrenOf(message, 'VTIMEZONE');
  const replaced = new Set(
    L.childrenOf(calendar, 'VTIMEZONE').filter((old) =>
      defined.some((zone) => L.valueOf(zone, 'TZID') === L.valueOf(old, 'TZID')),
    ),
  );
  const added = events.map((original) => {
    const target = { calendar, user, recurrenceId: idOf(message, original, user) };
    const [event, old] = [L.clone(original), S.occurrenceOf(target)];
    event.children = old ? L.childrenOf(old, 'VALARM') : [];
    if (old) replaced.add(old);
    // The user's answer stands unless the event was rescheduled.
    const isSameRevision = old && E.sequenceOf(old) === E.sequenceOf(event);
    const answer = isSameRevision && E.selfIn(E.readEvent(old, zones), user.addresses)?.answer;
    E.writeAnswer(event, (email) => user.addresses.includes(email), answer || 'NEEDS-ACTION');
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
    calendar &&= S.remove({ calendar, user, recurrenceId: idOf(message, event, user) }, scope);
  }
  return calendar;
}
