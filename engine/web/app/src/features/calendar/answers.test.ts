import { serialize, valueOf, type Component } from '@/dav/lines';
import { expect, test } from 'vitest';
import { counter, declineCounter, respond } from './answers';
import * as E from './event';
import * as I from './message';
import { spanOf } from './period';
import * as T from './time';
import { Zones } from './zones';

const zone = 'Europe/Paris';
const addresses = ['me@example.org', 'sales@example.org'];
const user = { name: '', email: addresses[0], addresses, zone };
const [ANN, ME] = ['ORGANIZER:mailto:ann@example.net', 'ATTENDEE:mailto:me@example.org'];
const BO = 'ATTENDEE:mailto:bo@example.net';

/** The first of two equal properties counts, so the given lines replace the usual ones. */
const item = (lines: string[]) => [
  ...['BEGIN:VEVENT', ...lines],
  ...[
    'UID:a',
    'DTSTAMP:20270101T000000Z',
    'DTSTART:20270322T080000Z',
    'DURATION:PT1H',
    'END:VEVENT',
  ],
];
const text = (method: string, ...events: string[][]) =>
  ['BEGIN:VCALENDAR', `METHOD:${method}`, ...events.flatMap(item), 'END:VCALENDAR', ''].join(
    '\r\n',
  );
const mail = (method: string, ...events: string[][]) =>
  I.splitMessages([text(method, ...events)])[0];
const copy = (...events: string[][]) => mail('PUBLISH', ...events);
const flat = (object: Component) => serialize(object).replaceAll('\r\n ', '');
const read = (object: Component) => E.readEvent(I.subjectOf(object), new Zones(zone, object));
const target = (calendar: Component) => ({ calendar, user });
const origin = (more: Partial<I.Origin> = {}): I.Origin => ({
  ...{ from: 'ann@example.net', isVerified: true, deliveredTo: '', recipients: [] },
  ...more,
});

test.each(['update', 'cancel'] as const)(
  'the state %s needs the authenticated organizer',
  (state) => {
    const message = mail('REQUEST', [ANN]);
    const reason = (author: string, more?: Partial<I.Origin>) =>
      I.doubtOf({ message, standing: state, author }, origin(more), user)?.reason;
    expect(reason('ann@example.net')).toBeUndefined();
    expect(reason('ann@example.net', { isVerified: false })).toBe('unverified');
    expect(reason('ann@example.net', { from: 'eve@example.net' })).toBe('not-organizer');
    expect(reason('')).toBe('no-organizer');
  },
);

test('the server sends an answer that follows one of a client that sends its own', () => {
  const marked = 'ORGANIZER;SCHEDULE-AGENT=CLIENT:mailto:ann@example.net';
  const stored = copy([marked, ME]);
  const answered = flat(respond(target(stored), { answer: 'DECLINED' }, 'all'));
  expect(answered).toContain('PARTSTAT=DECLINED');
  expect(answered).not.toContain('SCHEDULE-AGENT');
});

test('each UID of each part is one message', () => {
  const [both, again] = [
    text('PUBLISH', ['UID:out'], ['UID:back']),
    text('PUBLISH', ['UID:back'], ['UID:hotel']),
  ];
  const uids = I.splitMessages([both, again, '']).map((each) => valueOf(I.subjectOf(each), 'UID'));
  expect(uids).toEqual(['out', 'back', 'hotel']);
});

test.each([
  'ATTENDEE:mailto:Sales@example.org',
  'ATTENDEE:mailto:me%2Bclub@example.org',
  'ATTENDEE;EMAIL=me@example.org:urn:uuid:1',
])('the user can answer as %s', (line) => {
  const answered = respond(target(copy([ANN, line])), { answer: 'ACCEPTED' }, 'all');
  expect(E.selfIn(read(answered), addresses)?.answer).toBe('ACCEPTED');
});

test('the group through which a message has come is found', () => {
  const guests = [BO, 'ATTENDEE:mailto:team@example.org', 'ATTENDEE:mailto:all@example.org'];
  const message = mail('REQUEST', [ANN, ...guests]);
  const groups = (more: Partial<I.Origin>) => I.groupsOf(read(message), origin(more), user);
  const recipients = ['bo@example.net', 'team@example.org', 'all@example.org'];
  expect(groups({ recipients, deliveredTo: 'all@example.org' })).toEqual(['all@example.org']);
  expect(groups({ recipients })).toEqual(recipients.slice(1));
  expect(groups({ recipients: ['me@example.org'] })).toEqual([]);
});

test('an answer replaces the comment and the delegate of the one before', () => {
  const comment = 'Away: "sorry",\nreally';
  const reply = { answer: 'DELEGATED', delegate: 'cy@example.org', comment } as const;
  const first = respond(target(copy([ANN, ME, 'COMMENT:By Ann'])), reply, 'all');
  const stored = E.parseCalendar(serialize(first));
  expect(read(stored).attendees).toMatchObject([
    reply,
    { email: 'cy@example.org', delegator: 'me@example.org' },
  ]);
  expect(flat(stored)).toContain('COMMENT:Away: "sorry"\\,\\nreally');
  const second = respond(target(stored), { answer: 'ACCEPTED' }, 'all');
  expect(read(second).attendees).toMatchObject([{ answer: 'ACCEPTED', delegate: '', comment: '' }]);
  expect(flat(second).match(/^COMMENT.*/gm)).toEqual(['COMMENT:By Ann']);
  expect(flat(second)).not.toContain('FORCE-SEND');
  const third = respond(target(second), { answer: 'ACCEPTED', comment: 'Late' }, 'all');
  expect(flat(third)).toContain('SCHEDULE-FORCE-SEND=REPLY');
});

test('a proposal has the new time and none of the notes, and the organizer can decline it', () => {
  const span = spanOf(
    T.wallOf('2027-03-23', '14:00'),
    T.wallOf('2027-03-23', '15:00'),
    false,
    zone,
  );
  const proposal = counter(target(copy([ANN, BO, ME, 'DESCRIPTION:Mine'])), span, 'Better', 'all');
  for (const line of [
    'METHOD:COUNTER',
    `TZID:${zone}`,
    `DTSTART;TZID=${zone}:20270323T140000`,
    'COMMENT:Better',
  ])
    expect(flat(proposal)).toContain(line);
  expect(flat(proposal)).not.toMatch(/Mine|bo@/);
  const refusal = declineCounter(proposal, I.subjectOf(proposal), user.email);
  expect([I.methodOf(refusal), read(refusal).guests]).toEqual([
    'DECLINECOUNTER',
    [{ name: '', email: user.email }],
  ]);
});
