// Reads the iCalendar parts of a message, finds their events in the user's own calendars, and
// stores what the user decides.

import * as Dav from '@/dav/client';
import type { Collection } from '@/dav/client';
import { serialize, type Component } from '@/dav/lines';
import { translate } from '@/i18n';
import { fetchBlob, type BodyPart } from '@/jmap';
import { toast } from '@/ui';
import * as A from './actions';
import { join, record } from './answers';
import { findByUid, readRange, type Copy, type Occurrence } from './data';
import * as E from './event';
import * as I from './itip';
import { holdsEvents } from './queries';
import type { Scope, User } from './series';
import { Zones } from './zones';

/** The most events of a message that get a card, and the most that can be added from it. */
export const [CARDS_MAX, EVENTS_MAX] = [10, 50];
const PARTS_MAX = 10;
const PARALLEL = 5;

/** One event or series of a message, with what the calendars have to do with it. */
export interface Received {
  message: Component;
  event: E.Details;
  zones: Zones;
  /** The user's own copy. One in a shared or subscribed calendar is somebody else's. */
  copy?: Copy;
  conflicts: Occurrence[];
}

const ownCalendars = async () =>
  (await Dav.listCollections('calendars')).filter(Dav.isOwn).filter(holdsEvents);

async function readPart(part: BodyPart) {
  // JMAP reports US-ASCII for a part without a charset, whereas iCalendar then means UTF-8.
  const charset = /^(?!us-ascii$)[\w.:+-]+$/i.exec(part.charset ?? '')?.[0];
  try {
    return await Dav.repair(await fetchBlob(part), charset);
  } catch (error) {
    // What is no calendar remains an ordinary attachment.
    if (['dav-invalid', 'dav-refused', 'dav-denied'].some((code) => Dav.hasCode(error, code)))
      return '';
    throw error;
  }
}

/** The messages in some parts, and whether a part was left out because no calendar could store it. */
export async function readParts(parts: BodyPart[]) {
  const maxBytes = (await ownCalendars())[0]?.maxBytes ?? 0;
  const fitting = parts.filter(({ size }) => size <= maxBytes);
  const texts = await Promise.all(fitting.slice(0, PARTS_MAX).map(readPart));
  return { messages: I.splitMessages(texts), isTooLarge: fitting.length < parts.length };
}

export async function lookUp(messages: Component[], user: User) {
  const calendars = await ownCalendars();
  const one = async (message: Component, hasCard: boolean): Promise<Received> => {
    const zones = new Zones(user.zone, message);
    const event = { ...E.readEvent(I.subjectOf(message), zones), reminders: [] };
    const [from, to] = [zones.localWall(event.span.start), zones.localWall(event.span.end)];
    const [copy, { occurrences }] = await Promise.all([
      findByUid(calendars, event.uid),
      readRange(hasCard ? calendars : [], from, Math.max(to, from + 1), user.zone),
    ]);
    const blocks = (other: Occurrence) =>
      other.uid !== event.uid && other.busy && !E.isOff(other, user.addresses);
    return { message, event, zones, copy, conflicts: occurrences.filter(blocks) };
  };
  const received: Received[] = [];
  for (let at = 0; at < Math.min(messages.length, EVENTS_MAX); at += PARALLEL) {
    const some = messages
      .slice(at, at + PARALLEL)
      .map((message, index) => one(message, at + index < CARDS_MAX));
    received.push(...(await Promise.all(some)));
  }
  return { calendars: calendars.filter(({ mayAdd }) => mayAdd), received };
}

export const storedOf = ({ copy }: Received) => copy && E.parseCalendar(copy.stored.text);
const scopeOf = ({ event }: Received): Scope => (event.recurrenceId ? 'this' : 'all');

/** The change that stores an object as the user's copy. A new one goes into the calendar `into`. */
function storing({ copy }: Received, object: Component, into: Collection) {
  const text = serialize(object);
  return copy ? Dav.update(copy.stored, text) : Dav.creation(into.href, text);
}

const silently = async (changes: Dav.Change[], text: string) =>
  toast(text, { undo: await Dav.commit(changes, true) });

/** Adds or updates events, without an answer. */
export function store(all: Received[], user: User, into: Collection) {
  const changes = all.map((each) =>
    storing(each, I.incorporate(each.message, storedOf(each), user), into),
  );
  return silently(changes, translate('calendar-stored', { count: all.length }));
}

export function applyCancel({ message }: Received, { stored }: Copy, user: User) {
  const rest = I.cancel(message, E.parseCalendar(stored.text), user);
  return silently([Dav.update(stored, rest && serialize(rest))], translate('calendar-deleted'));
}

export function recordReply(received: Received, { stored }: Copy, guest: E.Person, user: User) {
  const target = I.targetOf(received.message, E.parseCalendar(stored.text), user);
  const object = record(target, guest, scopeOf(received));
  return silently([Dav.update(stored, serialize(object))], translate('saved'));
}

/** The occurrence or the series of the user's copy that a message is about. */
export function opened(received: Received, copy: Copy, user: User): A.Opened {
  const { recurrenceId } = I.targetOf(received.message, E.parseCalendar(copy.stored.text), user);
  return { ...A.openCopy(copy, user, recurrenceId), scope: scopeOf(received) };
}

/**
 * Makes the user's copy fit for an answer: it has this revision, and lists the user, if need be as a
 * member of `group`. The server replies when a stored answer changes, so this is stored first.
 */
export async function prepare(
  received: Received,
  isCurrent: boolean,
  user: User,
  into: Collection,
  group?: string,
) {
  const { message, copy } = received;
  if (copy && isCurrent && !group) return opened(received, copy, user);
  const old = storedOf(received);
  const calendar = old && isCurrent ? old : I.incorporate(message, old, user);
  const object = group ? join({ calendar, user }, group) : calendar;
  const { before } = await Dav.write(storing(received, object, into), true);
  return opened(received, { calendar: copy?.calendar ?? into, stored: before as Dav.Stored }, user);
}
