// Stores the changes that the user makes to events. A change that sends mail has no undo.

import { ApiError } from '@/api';
import * as Dav from '@/dav/client';
import { serialize, type Component } from '@/dav/lines';
import { translate } from '@/i18n';
import { createStore } from '@/store';
import { confirm, toast } from '@/ui';
import { counter, respond } from './answers';
import { expand, userIn, type Copy, type Occurrence } from './data';
import * as E from './event';
import { spanOf } from './period';
import { reportRooms } from './rooms';
import type { Repeat } from './rule';
import * as S from './series';
import { DAY, type Span, type Time } from './time';
import { Zones } from './zones';

/** An occurrence with the object that it belongs to. */
export interface Opened extends Copy {
  target: S.Target;
  /** With times in the event's own zone. */
  event: E.Details;
  zones: Zones;
  /** What a message is about, so that the user need not be asked. */
  scope?: S.Scope;
}

export const scopeQuestion = createStore<{
  title: string;
  scopes: S.Scope[];
  mails: boolean;
  answer: (scope?: S.Scope) => void;
} | null>(null);

function askScope(title: string, scopes: S.Scope[], mails: boolean) {
  if (scopes.length === 1) return Promise.resolve(scopes[0]);
  return new Promise<S.Scope | undefined>((resolve) =>
    scopeQuestion.set({
      title,
      scopes,
      mails,
      answer: (scope) => (scopeQuestion.set(null), resolve(scope)),
    }),
  );
}

/** Asks for the scope, or for consent to the mail. Returns nothing if the user declines. */
async function agree(title: string, action: string, scopes: S.Scope[], mails: boolean) {
  if (scopes.length > 1 || !mails) return askScope(title, scopes, mails);
  return (await confirm({ title, body: translate('calendar-mails'), action }))
    ? scopes[0]
    : undefined;
}

function scopesOf({ target, scope }: Opened, changes?: S.Changes) {
  const scopes = S.scopesFor(target, changes);
  return !scope ? scopes : scopes.includes(scope) ? [scope] : scopes.slice(0, 1);
}

export function openCopy({ calendar, stored }: Copy, user: S.User, recurrenceId?: Time): Opened {
  const object = E.parseCalendar(stored.text);
  const target = { calendar: object, user: userIn(calendar, user), recurrenceId };
  const [zones, event] = [new Zones(user.zone, object), S.occurrenceOf(target)];
  if (!event) throw new ApiError(404, { code: 'dav-gone' });
  // A search or a message may give the master of a series. It stands for the first occurrence.
  if (!target.recurrenceId && S.repeatOf(target).frequency) target.recurrenceId = E.startOf(event);
  return { calendar, stored, target, zones, event: E.readEvent(event, zones) };
}

export const open = async (
  { calendar, href, recurrenceId }: Pick<Occurrence, 'calendar' | 'href' | 'recurrenceId'>,
  user: S.User,
) => openCopy({ calendar, stored: await Dav.read(href) }, user, recurrenceId);

const invites = (object: Component, user: S.User) =>
  E.eventsOf(object).some((event) =>
    E.sendsMail(E.readEvent(event, new Zones(user.zone)), user.addresses),
  );

export async function create(fields: E.Fields, repeat: Repeat, calendar: string, user: S.User) {
  const creation = Dav.creation(calendar, serialize(S.create(fields, repeat, user)));
  const undo = await Dav.commit([creation]);
  reportRooms(creation);
  toast(translate('calendar-saved'), fields.guests.length > 0 ? {} : { undo });
}

/** The recurrence IDs up to the occurrence, which are needed to split a rule with a COUNT. */
async function listedBefore({ calendar, stored, target, zones }: Opened) {
  const master = E.masterOf(target.calendar);
  if (!master || !S.repeatOf(target).count) return [];
  const from = E.readSpan(master, zones).start.wall - DAY;
  const to = (target.recurrenceId?.wall ?? from) + 2 * DAY;
  const all = await expand(calendar, [stored.href], from, to, zones.local);
  return all.flatMap(({ recurrenceId }) => recurrenceId ?? []);
}

async function apply(opened: Opened, changes: S.Changes, scope: S.Scope, into?: string) {
  const { stored, target } = opened;
  const home = Dav.collectionOf(stored.href);
  const listed = scope === 'later' ? await listedBefore(opened) : [];
  const [changed, rest] = S.change(target, changes, scope, listed);
  const writes: Dav.Change[] = [Dav.update(stored, serialize(changed))];
  if (rest) writes.push(Dav.creation(into ?? home, serialize(rest)));
  const undo = await Dav.commit(writes);
  const moves = into && into !== home && !rest;
  if (moves) writes[0].href = await Dav.changing(() => Dav.move(stored.href, into));
  if (changes.span || changes.repeat || changes.guests) reportRooms(writes[writes.length - 1]);
  const mails = [target.calendar, rest ?? changed].some((each) => invites(each, target.user));
  toast(translate('calendar-saved'), mails || moves ? {} : { undo });
}

/** Saves the form of an event. Returns false if the user declines. */
export async function save(opened: Opened, changes: S.Changes, into: string) {
  const { stored } = opened;
  if (Object.keys(changes).length === 0) {
    if (into !== Dav.collectionOf(stored.href))
      await Dav.changing(() => Dav.move(stored.href, into));
    return true;
  }
  const scope = await askScope(
    translate('calendar-change-title'),
    scopesOf(opened, changes),
    false,
  );
  if (scope) await apply(opened, changes, scope, into);
  return Boolean(scope);
}

/** Gives an occurrence other local times. It keeps its own zone. Returns false if the user declines. */
export async function moveTo(opened: Opened, from: number, to: number, isDate: boolean) {
  const { event, zones, target } = opened;
  const local = spanOf(from, to, isDate, zones.local);
  const own = event.span.start;
  const span =
    isDate || own.isDate
      ? local
      : { start: zones.like(local.start, own), end: zones.like(local.end, own) };
  const [title, mails] = [
    translate('calendar-change-title'),
    E.sendsMail(event, target.user.addresses),
  ];
  const scope = await agree(title, translate('save'), scopesOf(opened, { span }), mails);
  if (scope) await apply(opened, { span }, scope);
  return Boolean(scope);
}

/** Moves an occurrence to where it was dragged, unless another program has moved it first. */
export async function reschedule(
  occurrence: Occurrence,
  from: number,
  to: number,
  isDate: boolean,
  user: S.User,
) {
  const opened = await open(occurrence, user);
  const { event, zones, stored } = opened;
  const isInPlace =
    zones.localWall(event.span.start) === occurrence.from &&
    zones.localWall(event.span.end) === occurrence.to;
  if (stored.etag !== occurrence.etag && !isInPlace) {
    await Dav.changing(() => Promise.reject(new ApiError(412, { code: 'dav-conflict' })));
  }
  return moveTo(opened, from, to, isDate);
}

export async function remove(opened: Opened) {
  const { stored, target, event } = opened;
  const { addresses } = target.user;
  const mails = E.sendsMail(event, addresses);
  const scope = await agree(
    translate('calendar-delete-title'),
    translate('delete'),
    scopesOf(opened),
    mails,
  );
  if (!scope) return false;
  const rest = S.remove(target, scope);
  // To delete an occurrence would decline it, although the organizer has cancelled it.
  const silent = scope === 'this' && event.cancelled && E.isForeign(event, addresses);
  const undo = await Dav.commit([Dav.update(stored, rest && serialize(rest))], silent);
  toast(translate('calendar-deleted'), mails ? {} : { undo });
  return true;
}

export async function answer(opened: Opened, reply: E.Reply) {
  const scope = await askScope(translate('calendar-your-answer'), scopesOf(opened), false);
  if (!scope) return false;
  await Dav.commit([Dav.update(opened.stored, serialize(respond(opened.target, reply, scope)))]);
  toast(translate('calendar-answer-sent'));
  return true;
}

/** Has the server mail a message that changes no calendar. Throws `dav-unsent` if it has not. */
export async function send(message: Component) {
  const results = await Dav.post(serialize(message));
  const failed = results.find(({ status }) => !/^[12]\./.test(status));
  if (failed || results.length === 0) {
    throw new ApiError(502, { code: 'dav-unsent', message: failed?.status.replaceAll(';', ' ') });
  }
}

export async function propose({ target, scope = 'this' }: Opened, span: Span, comment: string) {
  await send(counter(target, span, comment, scope));
  toast(translate('calendar-proposal-sent'));
  return true;
}
