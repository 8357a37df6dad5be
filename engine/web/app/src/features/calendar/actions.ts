// Stores the changes that the user makes to events. A change that sends mail has no undo.

import { ApiError } from '@/api';
import * as Dav from '@/dav/client';
import { serialize, type Component } from '@/dav/lines';
import { translate } from '@/i18n';
import { createStore } from '@/store';
import { confirm, toast } from '@/ui';
import { expand, type Occurrence } from './data';
import * as E from './event';
import { spanOf } from './period';
import type { Repeat } from './rule';
import * as S from './series';
import { DAY } from './time';
import { Zones } from './zones';

/** An occurrence with the object that it belongs to. */
export interface Opened {
  occurrence: Occurrence;
  stored: Dav.Stored;
  target: S.Target;
  /** With times in the event's own zone. */
  event: E.Details;
  zones: Zones;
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

export async function open(occurrence: Occurrence, user: S.User): Promise<Opened> {
  const stored = await Dav.read(occurrence.href);
  const calendar = E.parseCalendar(stored.text);
  const target = { calendar, user, recurrenceId: occurrence.recurrenceId };
  const [zones, event] = [new Zones(user.zone, calendar), S.occurrenceOf(target)];
  if (!event) throw new ApiError(404, { code: 'dav-gone' });
  // A search gives the master of a series that has ended. It stands for the first occurrence.
  if (!target.recurrenceId && S.repeatOf(target).frequency) target.recurrenceId = E.startOf(event);
  return { occurrence, stored, target, zones, event: E.readEvent(event, zones) };
}

const invites = (object: Component, user: S.User) =>
  E.eventsOf(object).some((event) =>
    E.sendsMail(E.readEvent(event, new Zones(user.zone)), user.addresses),
  );

export async function create(fields: E.Fields, repeat: Repeat, calendar: string, user: S.User) {
  const undo = await Dav.commit([
    Dav.creation(calendar, serialize(S.create(fields, repeat, user))),
  ]);
  toast(translate('calendar-saved'), fields.guests.length > 0 ? {} : { undo });
}

/** The recurrence IDs up to the occurrence, which are needed to split a rule with a COUNT. */
async function listedBefore({ occurrence, target, zones }: Opened) {
  const master = E.masterOf(target.calendar);
  if (!master || !S.repeatOf(target).count) return [];
  const from = E.readSpan(master, zones).start.wall - DAY;
  const to = (target.recurrenceId?.wall ?? from) + 2 * DAY;
  const all = await expand(occurrence.calendar, [occurrence.href], from, to, zones.local);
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
  if (moves) await Dav.changing(async () => Dav.move(await Dav.read(stored.href), into));
  const mails = [target.calendar, rest ?? changed].some((each) => invites(each, target.user));
  toast(translate('calendar-saved'), mails || moves ? {} : { undo });
}

/** Saves the form of an event. Returns false if the user declines. */
export async function save(opened: Opened, changes: S.Changes, into: string) {
  const { stored, target } = opened;
  if (Object.keys(changes).length === 0) {
    if (into !== Dav.collectionOf(stored.href)) await Dav.changing(() => Dav.move(stored, into));
    return true;
  }
  const scope = await askScope(
    translate('calendar-change-title'),
    S.scopesFor(target, changes),
    false,
  );
  if (scope) await apply(opened, changes, scope, into);
  return Boolean(scope);
}

/** Gives an occurrence the local times that it was dragged to. It keeps its own zone. */
export async function reschedule(
  occurrence: Occurrence,
  from: number,
  to: number,
  isDate: boolean,
  user: S.User,
) {
  const opened = await open(occurrence, user);
  const { event, zones, target } = opened;
  if (opened.stored.etag !== occurrence.etag) {
    await Dav.changing(() => Promise.reject(new ApiError(412, { code: 'dav-conflict' })));
  }
  const local = spanOf(from, to, isDate, user.zone);
  const own = event.span.start;
  const span =
    isDate || own.isDate
      ? local
      : { start: zones.like(local.start, own), end: zones.like(local.end, own) };
  const [title, scopes] = [translate('calendar-change-title'), S.scopesFor(target, { span })];
  const scope = await agree(title, translate('save'), scopes, E.sendsMail(event, user.addresses));
  if (scope) await apply(opened, { span }, scope);
  return Boolean(scope);
}

export async function remove({ stored, target, event }: Opened) {
  const mails = E.sendsMail(event, target.user.addresses);
  const scope = await agree(
    translate('calendar-delete-title'),
    translate('delete'),
    S.scopesFor(target),
    mails,
  );
  if (!scope) return false;
  const rest = S.remove(target, scope);
  const undo = await Dav.commit([Dav.update(stored, rest && serialize(rest))]);
  toast(translate('calendar-deleted'), mails ? {} : { undo });
  return true;
}

export async function answer({ stored, target }: Opened, given: E.Answer) {
  const scope = await askScope(translate('calendar-your-answer'), S.scopesFor(target), false);
  if (!scope) return false;
  await Dav.commit([
    Dav.update(stored, serialize(S.answer(target, target.user.addresses, given, scope))),
  ]);
  toast(translate('calendar-answer-sent'));
  return true;
}
