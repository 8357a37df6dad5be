// Reads a scheduling message (RFC 5546) for its card. The server says what it means for the calendar.

import type { Standing } from '@/dav/client';
import * as L from '@/dav/lines';
import type { Component } from '@/dav/lines';
import { selfLineOf } from './answers';
import * as E from './event';
import { splitFile } from './files';
import type { Target, User } from './series';
import { Zones } from './zones';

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

export const methodOf = (message: Component) =>
  L.valueOf(message, 'METHOD').toUpperCase() || 'PUBLISH';
export const subjectOf = (message: Component): Component =>
  E.masterOf(message) ?? E.eventsOf(message)[0];

/** One message for each UID in some texts. Mail often has the same text twice. */
export function splitMessages(texts: string[]): Component[] {
  const byUid = new Map<string, Component>();
  for (const text of texts) {
    const method = methodOf(E.parseCalendar(text));
    for (const message of splitFile(text).filter((object) => E.eventsOf(object)[0])) {
      L.setValue(message, 'METHOD', method);
      const uid = L.valueOf(subjectOf(message), 'UID');
      if (uid && !byUid.has(uid)) byUid.set(uid, message);
    }
  }
  return [...byUid.values()];
}

/** The occurrence in the calendar that a message is about. */
export function targetOf(message: Component, calendar: Component, user: User): Target {
  const id = E.recurrenceIdOf(subjectOf(message));
  // The message's zones may not be those of the stored object.
  const zones = new Zones(user.zone, message);
  return { calendar, user, recurrenceId: id?.zone ? zones.at(zones.instant(id), 'UTC') : id };
}

/** The attendee who speaks in a REPLY or a COUNTER, with the comment of the message. */
export function speakerOf(message: Component, from: string): E.Person | undefined {
  const event = subjectOf(message);
  const attendees = L.all(event, 'ATTENDEE').map(E.readPerson);
  const speaker = attendees.find(({ email }) => email === from) ?? attendees.at(0);
  return speaker && { ...speaker, comment: L.textOf(event, 'COMMENT').trim() || speaker.comment };
}

/**
 * Why a message that offers an action may not be what it seems, of which the user is warned. `author`
 * is the server's reading of the message, because a forger can make another parser find another one.
 */
export function doubtOf(
  { message, standing, author }: { message: Component; standing: Standing; author: string },
  { from, isVerified }: Origin,
  user: User,
) {
  if (standing === 'reply' || standing === 'counter') {
    if (author !== from) return { reason: 'other-sender', author } as const;
    const isDoubtful = standing === 'reply' && !isVerified;
    return isDoubtful ? ({ reason: 'unverified-answer', author } as const) : undefined;
  }
  if (standing === 'new') {
    const own = selfLineOf(subjectOf(message), user);
    const senders = [author, own && E.readPerson(own).delegator];
    const isUsual = !author || methodOf(message) === 'PUBLISH' || senders.includes(from);
    return isUsual ? undefined : ({ reason: 'other-sender', author } as const);
  }
  if (standing !== 'update' && standing !== 'cancel') return undefined;
  if (!author) return { reason: 'no-organizer', author } as const;
  if (author !== from) return { reason: 'not-organizer', author } as const;
  return isVerified ? undefined : ({ reason: 'unverified', author } as const);
}

/** The attendees that can be the group through which a message has reached the user. */
export function groupsOf({ attendees, organizer }: E.Details, origin: Origin, user: User) {
  const guests = attendees.map(({ email }) => email).filter((email) => email !== organizer?.email);
  if (guests.includes(origin.deliveredTo)) return [origin.deliveredTo];
  const named = [...new Set(guests)].filter((email) => origin.recipients.includes(email));
  const domainOf = (email: string) => email.replace(/.*@/, '');
  const near = named.filter((email) => user.addresses.map(domainOf).includes(domainOf(email)));
  return near.length > 0 ? near : named;
}
