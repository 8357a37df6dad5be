// What an attendee says to an invitation, and what the organizer says to a proposal (RFC 5546 §3.2).
//
// An answer is a change of the attendee's copy, of which the server tells the organizer. A proposal
// changes no copy, and is posted to the outbox.

import { mailto } from '@/dav/client';
import * as L from '@/dav/lines';
import type { Component, Line } from '@/dav/lines';
import * as E from './event';
import * as S from './series';
import type { Span } from './time';
import { defineZones } from './zones';

/** What a proposal repeats of its event. The user's own notes are not among it. */
const QUOTED = ['UID', 'RECURRENCE-ID', 'SEQUENCE', 'ORGANIZER', 'SUMMARY'];

export const selfLineOf = (event: Component, { addresses }: S.User) =>
  L.all(event, 'ATTENDEE').find((line) => E.isSelf(E.emailOf(line), addresses));

const commentLines = (text = '') => (text ? [L.line('COMMENT', L.escapeText(text))] : []);

/** Another client may have told the server to send no answers, but this one sends none itself. */
function leftToServer(target: S.Target): S.Target {
  const calendar = S.editing(target, 'all', (event) => {
    const organizer = L.first(event, 'ORGANIZER');
    if (organizer) L.replace(event, 'ORGANIZER', L.changed(organizer, { 'SCHEDULE-AGENT': '' }));
  });
  return { ...target, calendar };
}

/** The object with the user's answer, which replaces the earlier one with its comment and delegate. */
export const respond = (target: S.Target, reply: E.Reply, scope: S.Scope) =>
  S.editing(leftToServer(target), scope, (event) => {
    const own = selfLineOf(event, target.user);
    if (!own) return;
    const self = E.readPerson(own);
    const isObsolete = (line: Line) =>
      line.name === 'COMMENT'
        ? L.unescapeText(line.value) === self.comment
        : line.name === 'ATTENDEE' && E.readPerson(line).delegator === self.email;
    event.lines = [
      ...event.lines.filter((line) => !isObsolete(line)),
      ...commentLines(reply.comment),
    ];
    E.writeAnswer(event, (email) => E.isSelf(email, target.user.addresses), reply);
    if (reply.delegate) E.addDelegate(event, reply.delegate, self.email);
    // The server replies by itself only if the answer differs (RFC 6638 §7.2).
    const organizer = self.answer === reply.answer && L.first(event, 'ORGANIZER');
    if (organizer)
      L.replace(event, 'ORGANIZER', L.changed(organizer, { 'SCHEDULE-FORCE-SEND': 'REPLY' }));
  });

function messageAbout(method: string, source: Component, event: Component, more: Line[]) {
  const quoted = event.lines.filter(({ name }) => QUOTED.includes(name));
  const lines = [...quoted, L.line('DTSTAMP', L.stamp()), ...more];
  const item: Component = { name: 'VEVENT', lines, children: [] };
  const message = E.newCalendar(...L.childrenOf(source, 'VTIMEZONE'), item);
  L.setValue(message, 'METHOD', method);
  return { message, item };
}

/** The COUNTER that proposes another time for the occurrence, or with `all` for the series. */
export function counter(target: S.Target, span: Span, comment: string, scope: S.Scope) {
  const master = scope === 'all' ? E.masterOf(target.calendar) : undefined;
  const event = master ?? (S.occurrenceOf(target) as Component);
  const own = selfLineOf(event, target.user);
  const more = [...(own ? [own] : []), ...commentLines(comment)];
  const { message, item } = messageAbout('COUNTER', target.calendar, event, more);
  E.writeSpan(item, span);
  defineZones(message);
  return message;
}

/** The DECLINECOUNTER for the COUNTER `proposal`, whose `event` came from the address `guest`. */
export function declineCounter(proposal: Component, event: Component, guest: string) {
  const times = event.lines.filter(({ name }) => ['DTSTART', 'DTEND', 'DURATION'].includes(name));
  const more = [...times, L.line('ATTENDEE', mailto(guest))];
  return messageAbout('DECLINECOUNTER', proposal, event, more).message;
}
