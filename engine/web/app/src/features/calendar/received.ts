// Reads the iCalendar parts of a message, asks the server what they mean for the user's own
// calendars, and has it apply them when the user asks for that.

import { ApiError } from '@/api';
import * as Dav from '@/dav/client';
import type { Collection } from '@/dav/client';
import { serialize, type Component } from '@/dav/lines';
import { translate } from '@/i18n';
import { fetchBlob, type BodyPart } from '@/jmap';
import { toast } from '@/ui';
import * as A from './actions';
import { readRange, type Copy, type Occurrence } from './data';
import * as E from './event';
import * as I from './message';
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
  /** The address that the mail has come from. */
  from: string;
  standing: Dav.Standing;
  /** The guest or the organizer in whose name the server would apply the message, or empty. */
  author: string;
  /** The user's own copy. One in a shared or subscribed calendar is somebody else's. */
  copy?: Copy;
  conflicts: Occurrence[];
}

const ownCalendars = async () =>
  (await Dav.listCollections('calendars')).filter(Dav.isOwn).filter(holdsEvents);

const isRefusal = (error: unknown) =>
  ['dav-invalid', 'dav-refused', 'dav-denied'].some((code) => Dav.hasCode(error, code));

async function readPart(part: BodyPart) {
  // JMAP reports US-ASCII for a part without a charset, whereas iCalendar then means UTF-8.
  const charset = /^(?!us-ascii$)[\w.:+-]+$/i.exec(part.charset ?? '')?.[0];
  try {
    return await Dav.repair(await fetchBlob(part), charset);
  } catch (error) {
    // What is no calendar remains an ordinary attachment.
    if (isRefusal(error)) return '';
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

async function assess(message: Component, from: string, calendars: Collection[]) {
  try {
    const { standing, author, href } = await Dav.postOpened(serialize(message), from);
    const calendar = calendars.find((each) => each.href === Dav.collectionOf(href));
    return { standing, author, copy: calendar && { calendar, stored: await Dav.read(href) } };
  } catch (error) {
    // A message that no calendar can store is only shown.
    if (isRefusal(error)) return { standing: 'other' as const, author: '' };
    throw error;
  }
}

export async function lookUp(messages: Component[], sender: string, user: User) {
  const calendars = await ownCalendars();
  const one = async (message: Component, hasCard: boolean): Promise<Received> => {
    const zones = new Zones(user.zone, message);
    const event = { ...E.readEvent(I.subjectOf(message), zones), reminders: [] };
    const [from, to] = [zones.localWall(event.span.start), zones.localWall(event.span.end)];
    const [assessed, { occurrences }] = await Promise.all([
      assess(message, sender, calendars),
      readRange(hasCard ? calendars : [], from, Math.max(to, from + 1), user.zone),
    ]);
    const blocks = (other: Occurrence) =>
      other.uid !== event.uid && other.busy && !E.isOff(other, user.addresses);
    const conflicts = occurrences.filter(blocks);
    return { ...assessed, message, event, zones, conflicts, from: sender };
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

/** Has the server apply a message, and returns the user's object. A new one goes into `into`. */
async function apply({ message, from, standing }: Received, into: Collection, group?: string) {
  const text = serialize(message);
  if (standing === 'new' || standing === 'current') {
    // The card has not asked whether this message may change an event that was stored meanwhile.
    const present = await Dav.postOpened(text, from);
    if (present.standing === 'update') throw new ApiError(412, { code: 'dav-conflict' });
  }
  const { href } = await Dav.postOpened(text, from, into.href, group);
  return href ? Dav.read(href) : undefined;
}

/** Applies messages without an answer, and offers to undo that. */
async function applyAll(all: Received[], into: Collection, text: string) {
  const reverse: Dav.Change[] = [];
  await Dav.changing(async () => {
    for (const received of all) {
      const [old, present] = [received.copy?.stored, await apply(received, into)];
      if (present) reverse.push(Dav.update(present, old?.text));
      else if (old) reverse.push({ href: old.href, text: old.text });
    }
  });
  toast(text, { undo: () => Dav.commit(reverse, true) });
}

/** Adds or updates events. */
export const store = (all: Received[], into: Collection) =>
  applyAll(all, into, translate('calendar-stored', { count: all.length }));

export const applyCancel = (received: Received, into: Collection) =>
  applyAll([received], into, translate('calendar-deleted'));

export async function recordReply(received: Received, into: Collection) {
  await Dav.changing(() => apply(received, into));
  toast(translate('saved'));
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
export async function prepare(received: Received, user: User, into: Collection, group?: string) {
  const { standing, copy } = received;
  if (copy && standing === 'current' && !group) return opened(received, copy, user);
  const stored = await apply(received, into, group);
  if (!stored) throw new ApiError(404, { code: 'dav-gone' });
  return opened(received, { calendar: copy?.calendar ?? into, stored }, user);
}
