import { serialize, valueOf, type Component } from '@/dav/lines';
import { expect, test } from 'vitest';
import { counter, declineCounter, join, record, respond } from './answers';
import * as E from './event';
import * as I from './itip';
import { spanOf } from './period';
import * as T from './time';
import { Zones } from './zones';

const zone = 'Europe/Paris';
const addresses = ['me@example.org', 'sales@example.org'];
const user = { name: '', email: addresses[0], addresses, zone };
const [ANN, ME] = ['ORGANIZER:mailto:ann@example.net', 'ATTENDEE:mailto:me@example.org'];
const [MINE, BO] = ['ORGANIZER:mailto:me@example.org', 'ATTENDEE:mailto:bo@example.net'];
const SECOND = ['RECURRENCE-ID:20270329T080000Z', 'DTSTART:20270329T080000Z'];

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
const assess = (message: Component, stored?: Component, from = 'ann@example.net') =>
  I.assess(message, stored, user, from);
const origin = (more: Partial<I.Origin> = {}): I.Origin => ({
  ...{ from: 'ann@example.net', isVerified: true, deliveredTo: '', recipients: [] },
  ...more,
});

test('only a later revision of the same organizer updates an event', () => {
  const by = (name: string, sequence: number) =>
    mail('REQUEST', [`ORGANIZER:mailto:${name}@example.net`, `SEQUENCE:${sequence}`]);
  const messages = [by('a', 0), by('a', 1), by('a', 2), by('b', 2)];
  expect(messages.map((message) => assess(message, by('a', 1)))).toEqual([
    'outdated',
    'current',
    'update',
    'mismatch',
  ]);
});

test('a change of one occurrence within a series is an update', () => {
  const series = [ANN, ME, 'RRULE:FREQ=WEEKLY'];
  const message = mail('REQUEST', series, [ANN, ME, ...SECOND, 'SEQUENCE:1']);
  expect(assess(message, copy(series))).toBe('update');
  expect(assess(message, I.incorporate(message, copy(series), user))).toBe('current');
});

test('a cancellation that the server has applied is recognized', () => {
  const [series, off] = [
    [ANN, ME, 'RRULE:FREQ=WEEKLY'],
    ['STATUS:CANCELLED', 'SEQUENCE:1'],
  ];
  const [all, one] = [mail('CANCEL', [ANN, ...off]), mail('CANCEL', [ANN, ...SECOND, ...off])];
  expect([assess(all, copy(series)), assess(one, copy(series))]).toEqual(['cancel', 'cancel']);
  expect(assess(all, copy([...series, ...off]))).toBe('cancelled');
  expect(assess(one, copy(series, [ANN, ME, ...SECOND, ...off]))).toBe('cancelled');
  expect(assess(one, copy([...series, 'EXDATE:20270329T080000Z']))).toBe('cancelled');
  expect(assess(mail('REQUEST', series), copy([...series, ...off]))).toBe('cancelled');
});

test.each(['update', 'cancel'] as const)(
  'the state %s needs the authenticated organizer',
  (state) => {
    const reason = (lines: string[], more?: Partial<I.Origin>) =>
      I.doubtOf(mail('REQUEST', lines), state, origin(more), user)?.reason;
    expect(reason([ANN])).toBeUndefined();
    expect(reason([ANN], { isVerified: false })).toBe('unverified');
    expect(reason([ANN], { from: 'eve@example.net' })).toBe('not-organizer');
    expect(reason([])).toBe('no-organizer');
  },
);

test('no message changes a meeting of the user, or adds to one under another organizer', () => {
  expect(assess(mail('PUBLISH', [MINE, 'SEQUENCE:9']), copy([MINE, BO]))).toBe('own');
  const mixed = mail(
    'CANCEL',
    [ANN, ...SECOND],
    ['ORGANIZER:mailto:eve@example.net', 'RECURRENCE-ID:20270405T080000Z'],
  );
  expect(E.eventsOf(mixed)).toHaveLength(1);
  // Another occurrence changes the stored object too, so it is no harmless new event.
  expect(
    assess(mail('REQUEST', [ANN, 'RECURRENCE-ID:20270405T080000Z']), copy([ANN, ...SECOND])),
  ).toBe('update');
});

test('a message can neither silence the answer nor set alarms', () => {
  const alarm = ['BEGIN:VALARM', 'TRIGGER:-PT5M', 'END:VALARM'];
  const message = mail('REQUEST', [
    'ORGANIZER;SCHEDULE-AGENT=NONE:mailto:ann@example.net',
    ME,
    ...alarm,
  ]);
  expect(flat(I.incorporate(message, undefined, user))).not.toMatch(/SCHEDULE-AGENT|VALARM|METHOD/);
});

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

test('a member of a group joins, and stays through an update', () => {
  const guests = [BO, 'ATTENDEE:mailto:team@example.org', 'ATTENDEE:mailto:all@example.org'];
  const message = mail('REQUEST', [ANN, ...guests]);
  const groups = (more: Partial<I.Origin>) => I.groupsOf(read(message), origin(more), user);
  const recipients = ['bo@example.net', 'team@example.org', 'all@example.org'];
  expect(groups({ recipients, deliveredTo: 'all@example.org' })).toEqual(['all@example.org']);
  expect(groups({ recipients })).toEqual(recipients.slice(1));
  expect(groups({ recipients: ['me@example.org'] })).toEqual([]);
  const stored = respond(
    target(join(target(message), 'team@example.org')),
    { answer: 'ACCEPTED' },
    'all',
  );
  const after = (...lines: string[]) =>
    E.selfIn(
      read(I.incorporate(mail('REQUEST', [ANN, ...guests, ...lines]), stored, user)),
      addresses,
    );
  expect(after('SUMMARY:Renamed')).toMatchObject({ group: 'team@example.org', answer: 'ACCEPTED' });
  expect(after('SEQUENCE:1')).toMatchObject({ group: 'team@example.org', answer: 'NEEDS-ACTION' });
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

test('the organizer records the answer of a member, and not that of a stranger', () => {
  const stored = copy([MINE, 'ATTENDEE:mailto:team@example.net']);
  const reply = (params: string) =>
    mail('REPLY', [
      MINE,
      `ATTENDEE;PARTSTAT=DECLINED${params}:mailto:bo@example.net`,
      'COMMENT:Ill',
    ]);
  const message = reply(';MEMBER="mailto:team@example.net"');
  expect(assess(reply(''), stored, 'bo@example.net')).toBe('other');
  expect(assess(message, stored, 'bo@example.net')).toBe('reply');
  const recorded = record(
    target(stored),
    I.speakerOf(message, 'bo@example.net') as E.Person,
    'all',
  );
  expect(read(recorded).attendees[1]).toMatchObject({
    answer: 'DECLINED',
    group: 'team@example.net',
    comment: 'Ill',
  });
  expect(assess(message, recorded, 'bo@example.net')).toBe('replied');
});

test('an answer is outdated only by a later answer or a new time', () => {
  const message = mail('REPLY', [MINE, 'ATTENDEE;PARTSTAT=ACCEPTED:mailto:bo@example.net']);
  const later = 'ATTENDEE;PARTSTAT=DECLINED;X-REPLY-DTSTAMP=20270102T000000Z:mailto:bo@example.net';
  const copies = [
    [MINE, later],
    [MINE, BO, 'SEQUENCE:1'],
    ['ORGANIZER;X-ASKED-SEQUENCE=0:mailto:me@example.org', BO, 'SEQUENCE:1'],
  ];
  expect(copies.map((lines) => assess(message, copy(lines), 'bo@example.net'))).toEqual([
    'outdated',
    'outdated',
    'reply',
  ]);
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
  const ann = { ...user, addresses: ['ann@example.net'] };
  const state = (...lines: string[]) => I.assess(proposal, copy([ANN, ...lines]), ann, user.email);
  expect([state(ME), state(ME, 'DTSTART:20270323T130000Z'), state(BO)]).toEqual([
    'counter',
    'agreed',
    'other',
  ]);
  const refusal = declineCounter(proposal, I.subjectOf(proposal), user.email);
  expect([I.methodOf(refusal), read(refusal).guests]).toEqual([
    'DECLINECOUNTER',
    [{ name: '', email: user.email }],
  ]);
});
