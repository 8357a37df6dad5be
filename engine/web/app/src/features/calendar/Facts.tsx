// The facts of an event, as its dialog and the invitation in a message show them.

import { linked } from '@/features/mail/message/links';
import { useT } from '@/i18n';
import {
  Bell,
  CircleArrowRight,
  CircleCheck,
  CircleDashed,
  CircleHelp,
  CircleX,
  Clock,
  MapPin,
  Repeat as RepeatIcon,
  TextAlignStart,
  Users,
  type LucideIcon,
} from 'lucide-react';
import type { ReactNode } from 'react';
import { type Details, type Person } from './event';
import './facts.css';
import { Notes } from './Notes';
import type { Repeat } from './rule';
import { useWords } from './words';
import type { Zones } from './zones';

const PEOPLE_MAX = 100;
const ANSWER_LOOKS = {
  ACCEPTED: [CircleCheck, 'success'],
  TENTATIVE: [CircleHelp, 'warning'],
  DECLINED: [CircleX, 'danger'],
  DELEGATED: [CircleArrowRight, 'neutral'],
  'NEEDS-ACTION': [CircleDashed, 'neutral'],
} as const;

export function Fact(props: { icon: LucideIcon; label: string; children: ReactNode }) {
  return (
    <div className="fact">
      <dt>
        <props.icon aria-hidden />
        <span className="sr-only">{props.label}</span>
      </dt>
      <dd>{props.children}</dd>
    </div>
  );
}

/** A group does not answer: its members do. */
function Attendee(props: { person: Person; organizes?: boolean; isGroup?: boolean }) {
  const [t, { person, organizes, isGroup }] = [useT(), props];
  const { answer, group, delegate, delegator, comment } = person;
  const name = person.name.toLowerCase() === person.email ? '' : person.name;
  const [Icon, tone] = ANSWER_LOOKS[organizes ? 'ACCEPTED' : answer];
  const state =
    answer === 'DELEGATED' && delegate
      ? t('calendar-delegated-to', { delegate })
      : t(
          `calendar-state-${isGroup && answer === 'NEEDS-ACTION' ? 'group' : answer.toLowerCase()}`,
        );
  const notes = [
    person.isRoom && t('calendar-state-room'),
    organizes ? t('calendar-organizer') : state,
    group && t('calendar-through-group', { group }),
    delegator && t('calendar-in-place-of', { delegator }),
  ];
  return (
    <li className={`tone-${tone}`}>
      <Icon aria-hidden />
      <span>
        {name && `${name} `}
        <span className={name ? 'muted' : undefined}>{person.email}</span>
        <span className="muted"> · {notes.filter(Boolean).join(' · ')}</span>
        {person.unreached && (
          <span className="field-error fact-problem">
            {t(organizes ? 'calendar-answer-unsent' : 'calendar-unreached')}
          </span>
        )}
        {comment && <q className="fact-comment">{comment}</q>}
      </span>
    </li>
  );
}

export function Facts(props: {
  event: Details;
  repeat: Repeat;
  zones: Zones;
  children?: ReactNode;
}) {
  const [t, words] = [useT(), useWords()];
  const { event, repeat, zones } = props;
  const { organizer, span } = event;
  const [from, to] = [zones.localWall(span.start), zones.localWall(span.end)];
  const guests = event.attendees.filter(({ email }) => email !== organizer?.email);
  const groups = new Set(guests.map(({ group }) => group).filter(Boolean));
  const [day, hours] = words.spanParts(from, to, span.start.isDate);
  return (
    <dl className="facts">
      {span.start.wall !== 0 && (
        <Fact icon={Clock} label={t('calendar-when')}>
          {day}
          <span className="fact-hours">{hours}</span>
          {from !== span.start.wall && span.start.zone !== 'UTC' && (
            <div className="muted">
              {words.clock(span.start.wall)} – {words.clock(span.end.wall)},{' '}
              {span.start.zone.replaceAll('_', ' ')}
            </div>
          )}
        </Fact>
      )}
      {repeat.frequency && (
        <Fact icon={RepeatIcon} label={t('calendar-repeat')}>
          {words.repeat(repeat, zones.like(event.recurrenceId ?? span.start, span.start).wall)}
        </Fact>
      )}
      {event.location && (
        <Fact icon={MapPin} label={t('calendar-location')}>
          {linked(event.location)}
        </Fact>
      )}
      {guests.length > 0 && (
        <Fact icon={Users} label={t('calendar-guests')}>
          <ul className="attendees">
            {organizer && <Attendee person={organizer} organizes />}
            {guests.slice(0, PEOPLE_MAX).map((person, index) => (
              <Attendee key={index} person={person} isGroup={groups.has(person.email)} />
            ))}
          </ul>
          {guests.length > PEOPLE_MAX && t('dav-more', { count: guests.length - PEOPLE_MAX })}
        </Fact>
      )}
      {event.reminders.length > 0 && (
        <Fact icon={Bell} label={t('calendar-reminders')}>
          {event.reminders.map(words.reminder).join(', ')}
        </Fact>
      )}
      {event.notes.trim() && (
        <Fact icon={TextAlignStart} label={t('calendar-notes')}>
          <Notes text={event.notes.trim()} />
        </Fact>
      )}
      {props.children}
    </dl>
  );
}
