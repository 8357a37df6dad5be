// The card in a message that has an iCalendar part (iMIP, RFC 6047). Opening it changes nothing.

import * as Dav from '@/dav/client';
import type { Collection, Stored } from '@/dav/client';
import { serialize, type Component } from '@/dav/lines';
import { nameOf } from '@/dav/names';
import { useT } from '@/i18n';
import { Alert, Button, Loaded, Select, toast } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { CalendarDays, CalendarPlus, CalendarX } from 'lucide-react';
import { useMemo, useState } from 'react';
import { findByUid, readRange, useUser, type Occurrence } from './data';
import * as E from './event';
import { AnswerButtons, Facts } from './Facts';
import * as I from './itip';
import * as S from './series';
import { dayOfMonth, isoDay } from './time';
import { useWords } from './words';
import { Zones } from './zones';

/** The largest object that a calendar stores, in characters. */
const TEXT_MAX = 1 << 20;
const CONFLICTS_SHOWN = 5;

interface Props {
  message: Component;
  user: S.User;
  from: string;
}

interface Known {
  calendars: Collection[];
  stored: Stored | null;
  conflicts: Occurrence[];
}

async function lookUp(event: E.Details, zones: Zones, user: S.User): Promise<Known> {
  const calendars = await Dav.listCollections('calendars');
  const [from, to] = [zones.localWall(event.span.start), zones.localWall(event.span.end)];
  const [stored = null, { occurrences }] = await Promise.all([
    findByUid(calendars, event.uid),
    readRange(calendars, from, Math.max(to, from + 1), user.zone),
  ]);
  const blocks = (other: Occurrence) =>
    other.uid !== event.uid &&
    other.busy &&
    !other.cancelled &&
    E.selfIn(other, user.addresses)?.answer !== 'DECLINED';
  return { calendars, stored, conflicts: occurrences.filter(blocks) };
}

function useActions({ message, user, from }: Props, stored: Stored | null, calendar: string) {
  const t = useT();
  const old = stored ? E.parseCalendar(stored.text) : undefined;
  const store = (object?: Component) => {
    const text = object && serialize(object);
    return stored ? Dav.update(stored, text) : Dav.creation(calendar, text ?? '');
  };
  const answered = (object: Component, addresses: string[], answer: E.Answer) => {
    const target = I.targetOf(message, object, user);
    return S.answer(target, addresses, answer, target.recurrenceId ? 'this' : 'all');
  };
  const silently = async (object: Component | undefined, text: string) =>
    toast(text, { undo: await Dav.commit([store(object)], true) });
  return {
    add: () => silently(I.incorporate(message, old, user), t('calendar-saved')),
    cancel: () => silently(old && I.cancel(message, old, user), t('calendar-deleted')),
    record() {
      const guest = I.replier(message, from);
      if (old && guest) return silently(answered(old, [guest.email], guest.answer), t('saved'));
    },
    answer: (answer: E.Answer, isCurrent: boolean) =>
      Dav.changing(async () => {
        const object = isCurrent && old ? old : I.incorporate(message, old, user);
        // The server replies when the stored answer changes, so an update is stored unanswered first.
        const before =
          stored && !isCurrent ? (await Dav.write(store(object), true)).before : stored;
        const text = serialize(answered(object, user.addresses, answer));
        await Dav.write(before ? Dav.update(before, text) : Dav.creation(calendar, text));
        toast(t('calendar-answer-sent'));
      }),
  };
}

/** The user as an attendee of the stored event, which has the answer that they gave. */
function storedSelf(message: Component, stored: Stored | null | undefined, user: S.User) {
  const known = stored && S.occurrenceOf(I.targetOf(message, E.parseCalendar(stored.text), user));
  return known ? E.selfIn(E.readEvent(known, new Zones(user.zone)), user.addresses) : undefined;
}

function Conflicts({ conflicts }: Pick<Known, 'conflicts'>) {
  const [t, words] = [useT(), useWords()];
  return (
    <Alert tone="warning" title={t('calendar-conflicts', { count: conflicts.length })}>
      {conflicts.slice(0, CONFLICTS_SHOWN).map(({ key, title, from, to, span }) => (
        <div key={key}>
          {title || t('calendar-untitled')},{' '}
          {span.start.isDate ? t('calendar-all-day') : `${words.clock(from)} – ${words.clock(to)}`}
        </div>
      ))}
    </Alert>
  );
}

function Standing(props: Props & Known & { event: E.Details; day: string }) {
  const { message, user, from, stored, conflicts, event } = props;
  const t = useT();
  const calendars = props.calendars.filter(({ writable }) => writable);
  const [calendar, setCalendar] = useState(calendars[0]?.href ?? '');
  const actions = useActions(props, stored, calendar);
  const [method, old] = [I.methodOf(message), stored ? E.parseCalendar(stored.text) : undefined];
  const state = I.assess(message, old, user, from);
  const self = storedSelf(message, stored, user);
  const isOpen = ['new', 'update', 'current'].includes(state);
  const asks = isOpen && method === 'REQUEST' && event.organizer && E.selfIn(event, user.addresses);
  const author = method === 'REPLY' ? I.replier(message, from)?.email : event.organizer?.email;
  const acts = method !== 'PUBLISH' && ['new', 'update', 'cancel', 'reply'].includes(state);
  return (
    <>
      {acts && author && author !== from.toLowerCase() && (
        <Alert tone="warning">{t('calendar-other-sender', { from, author })}</Alert>
      )}
      {isOpen && conflicts.length > 0 && <Conflicts conflicts={conflicts} />}
      {state !== 'new' && <p role="status">{t(`calendar-standing-${state}`)}</p>}
      <div className="row">
        {asks && (
          <AnswerButtons
            current={state === 'current' ? self?.answer : undefined}
            onAnswer={(answer) => actions.answer(answer, state === 'current')}
          />
        )}
        {(state === 'update' || (state === 'new' && !asks)) && (
          <Button icon={CalendarPlus} onPress={actions.add}>
            {t(state === 'new' ? 'calendar-add' : 'calendar-apply')}
          </Button>
        )}
        {state === 'new' && !stored && calendars.length > 1 && (
          <Select
            hideLabel
            label={t('calendar-calendar')}
            value={calendar}
            onChange={setCalendar}
            options={calendars.map((each) => ({ value: each.href, label: nameOf(each) }))}
          />
        )}
        {state === 'cancel' && (
          <Button icon={CalendarX} onPress={actions.cancel}>
            {t('calendar-remove')}
          </Button>
        )}
        {state === 'reply' && <Button onPress={actions.record}>{t('calendar-record')}</Button>}
        <Button variant="ghost" icon={CalendarDays} to={`/calendar?view=day&date=${props.day}`}>
          {t('calendar-show-day')}
        </Button>
      </div>
    </>
  );
}

function Card(props: Props & { text: string }) {
  const { message, user, from } = props;
  const [t, words] = [useT(), useWords()];
  const zones = new Zones(user.zone, message);
  const subject = I.subjectOf(message) as Component;
  const event = { ...E.readEvent(subject, zones), reminders: [] };
  const query = useQuery({
    queryKey: ['dav', 'invitation', props.text, user.zone],
    queryFn: () => lookUp(event, zones, user),
  });
  const [method, guest] = [I.methodOf(message), I.replier(message, from)];
  const day = zones.localWall(event.span.start) || zones.at(Date.now()).wall;
  const kind =
    method === 'REPLY' && guest
      ? t(`calendar-replied-${guest.answer.toLowerCase()}`, { name: guest.name || guest.email })
      : t('calendar-message', { method });
  const self = storedSelf(message, query.data?.stored, user);
  const attendees = event.attendees.map((each) => (each.email === self?.email ? self : each));
  const shown = { ...event, attendees: method === 'REPLY' ? [] : attendees };
  return (
    <div className="invitation" role="group" aria-label={kind}>
      <div className="invitation-head">
        <div className="invitation-date" aria-hidden>
          <span>{words.format({ month: 'short' }).format(day)}</span>
          <span>{dayOfMonth(day)}</span>
        </div>
        <div>
          <div className="muted">{kind}</div>
          <strong>{event.title || t('calendar-untitled')}</strong>
        </div>
      </div>
      <Facts
        event={{ ...shown, notes: method === 'PUBLISH' ? event.notes : '' }}
        repeat={S.repeatOf({ calendar: message, user })}
        zones={zones}
      />
      <Loaded query={query}>
        {(known) => <Standing {...props} {...known} event={event} day={isoDay(day)} />}
      </Loaded>
    </div>
  );
}

/** `text` is the decoded part, and `from` the address of the message's author. */
export default function Invitation({ text, from }: { text: string; from: string }) {
  const message = useMemo(() => E.parseCalendar(text.length > TEXT_MAX ? '' : text), [text]);
  const user = useUser();
  const subject = I.subjectOf(message);
  if (!subject || !E.readEvent(subject, new Zones('UTC')).uid) return null;
  return (
    <Loaded query={user}>{(data) => <Card {...{ message, text, from }} user={data} />}</Loaded>
  );
}
