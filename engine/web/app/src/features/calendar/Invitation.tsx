// The cards in a message that has iCalendar parts (iMIP, RFC 6047). Opening it changes nothing.

import { isOffline } from '@/api';
import { changing, type Collection, type Standing } from '@/dav/client';
import { same, textOf, type Component } from '@/dav/lines';
import { optionsOf } from '@/dav/names';
import { useT } from '@/i18n';
import type { BodyPart } from '@/jmap';
import { Alert, Button, confirm, Loaded, LoadError, Select, toast } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import {
  CalendarCheck,
  CalendarClock,
  CalendarDays,
  CalendarPlus,
  CalendarX,
  MessageSquare,
} from 'lucide-react';
import { useState, type ReactNode } from 'react';
import * as A from './actions';
import { declineCounter } from './answers';
import { useUser, type Copy } from './data';
import * as E from './event';
import { Fact, Facts } from './Facts';
import * as I from './message';
import * as R from './received';
import { Responder } from './Responder';
import * as S from './series';
import { dayOfMonth, isoDay } from './time';
import { useWords } from './words';
import { Zones } from './zones';

const CONFLICTS_SHOWN = 5;

interface Props {
  received: R.Received;
  state: Standing;
  origin: I.Origin;
  user: S.User;
  /** The calendar for new events, if the user can write to any. */
  into?: Collection;
}

/** The event as the user's copy has it. */
function knownOf({ received, user }: Props) {
  const stored = R.storedOf(received);
  const event = stored && S.occurrenceOf(I.targetOf(received.message, stored, user));
  if (!event) return undefined;
  const zones = new Zones(user.zone, stored);
  return { ...E.readEvent(event, zones), zones, sequence: E.sequenceOf(event) };
}

const wallsOf = ({ span }: E.Details, zones: Zones) =>
  [zones.localWall(span.start), zones.localWall(span.end)] as const;

function Conflicts({ conflicts }: Pick<R.Received, 'conflicts'>) {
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

/** What an attendee can do with a REQUEST, and anybody with a published event. */
function Answers(props: Props & { into: Collection }) {
  const [t, { received, state, origin, user, into }] = [useT(), props];
  const { message, event, zones } = received;
  const known = knownOf(props);
  const self = known && E.selfIn(known, user.addresses);
  const isListed = state === 'current' ? self : (E.selfIn(event, user.addresses) ?? self?.group);
  const groups = isListed ? [] : I.groupsOf(event, origin, user);
  const [chosen, setGroup] = useState('');
  const group = groups.find((each) => each === chosen) ?? groups.at(0);
  const asks = I.methodOf(message) === 'REQUEST' && event.organizer && (isListed || group);
  const isCurrent = state === 'current';
  return (
    <>
      {asks && groups.length === 1 && (
        <p className="invitation-line">{t('calendar-group-invited', { group: groups[0] })}</p>
      )}
      {asks && groups.length > 1 && (
        <div className="invitation-line">
          <Select
            label={t('calendar-group')}
            value={group ?? ''}
            onChange={setGroup}
            options={groups.map((value) => ({ value, label: value }))}
          />
        </div>
      )}
      {asks && (
        <Responder
          {...{ event, zones, user, current: isCurrent ? self?.answer : undefined }}
          mayPropose
          act={(action) =>
            changing(async () => action(await R.prepare(received, user, into, group)))
          }
        />
      )}
      {(state === 'update' || (state === 'new' && !asks)) && (
        <Button icon={CalendarPlus} onPress={() => R.store([received], into)}>
          {t(state === 'new' ? 'calendar-add' : 'calendar-apply')}
        </Button>
      )}
    </>
  );
}

/** What the organizer can do with a COUNTER. */
function Proposal({ received, copy, user }: Props & { copy: Copy }) {
  const t = useT();
  const [isDeclined, setDeclined] = useState(false);
  const { message, event, zones } = received;
  const accept = () =>
    A.moveTo(R.opened(received, copy, user), ...wallsOf(event, zones), event.span.start.isDate);
  const decline = async () => {
    const guest = I.speakerOf(message, received.author)?.email ?? '';
    await A.send(declineCounter(message, I.subjectOf(message), guest));
    setDeclined(true);
    toast(t('calendar-proposal-declined', { guest }));
  };
  return (
    <>
      <Button icon={CalendarCheck} onPress={accept}>
        {t('calendar-proposal-accept')}
      </Button>
      <Button icon={CalendarX} disabled={isDeclined} onPress={decline}>
        {t('calendar-proposal-decline')}
      </Button>
    </>
  );
}

/** `doubt` says why the message may be forged. It then changes a stored event only after a question. */
function Actions(props: Props & { into: Collection; doubt?: string }) {
  const [t, { received, state, user, into, doubt }] = [useT(), props];
  const { message, copy } = received;
  if (!copy) return state === 'new' && <Answers {...props} />;
  const apply = () => {
    if (state === 'reply') return R.recordReply(received, into);
    return state === 'cancel' ? R.applyCancel(received, into) : R.store([received], into);
  };
  if (doubt && (state === 'update' || state === 'cancel' || state === 'reply')) {
    const verb = { update: 'apply', cancel: 'remove', reply: 'record' }[state];
    const action = t(`calendar-${verb}-anyway`);
    const question = {
      title: t('calendar-doubt-title'),
      body: `${doubt} ${t('calendar-doubt-advice')}`,
    };
    const ask = async () => (await confirm({ ...question, action, danger: true })) && apply();
    return <Button onPress={ask}>{action}…</Button>;
  }
  if (state === 'update' || state === 'current') return <Answers {...props} />;
  if (state === 'counter') return <Proposal {...props} copy={copy} />;
  if (state === 'reply') {
    return <Button onPress={apply}>{t('calendar-record')}</Button>;
  }
  const isLeft =
    state === 'cancelled' && I.methodOf(message) === 'CANCEL' && knownOf(props)?.cancelled;
  return (
    (state === 'cancel' || isLeft) && (
      <Button
        icon={CalendarX}
        onPress={isLeft ? () => A.remove(R.opened(received, copy, user)) : apply}
      >
        {t('calendar-remove')}
      </Button>
    )
  );
}

function Summary(props: Props) {
  const [t, words] = [useT(), useWords()];
  const { received, state, origin, user } = props;
  const { message, event, zones } = received;
  const [method, known] = [I.methodOf(message), knownOf(props)];
  const isOfGuest = method === 'REPLY' || method === 'COUNTER';
  const comment = isOfGuest
    ? I.speakerOf(message, received.author || origin.from)?.comment
    : textOf(I.subjectOf(message), 'COMMENT').trim();
  // The user's copy has the answers that were given since.
  const attendees =
    isOfGuest || method === 'DECLINECOUNTER'
      ? []
      : state === 'current' && known
        ? known.attendees
        : event.attendees;
  const organizer = state === 'current' && known ? known.organizer : event.organizer;
  return (
    <Facts
      event={{ ...event, organizer, attendees, notes: method === 'PUBLISH' ? event.notes : '' }}
      repeat={S.repeatOf({ calendar: message, user })}
      zones={zones}
    >
      {known &&
        ['counter', 'update'].includes(state) &&
        !same(wallsOf(known, known.zones), wallsOf(event, zones)) && (
          <Fact icon={CalendarClock} label={t('calendar-calendar')}>
            {t('calendar-present-time', {
              when: words.span(...wallsOf(known, known.zones), known.span.start.isDate),
            })}
          </Fact>
        )}
      {comment && (
        <Fact icon={MessageSquare} label={t('calendar-comment')}>
          <q className="fact-comment">{comment}</q>
        </Fact>
      )}
    </Facts>
  );
}

function Card(props: Props & { children?: ReactNode }) {
  const [t, words] = [useT(), useWords()];
  const { received, state, origin, user, into } = props;
  const { message, event, zones, conflicts } = received;
  const [method, guest] = [
    I.methodOf(message),
    I.speakerOf(message, received.author || origin.from),
  ];
  const name = guest?.name || guest?.email || origin.from;
  const kind =
    method === 'REPLY' && guest
      ? t(`calendar-replied-${guest.answer.toLowerCase()}`, {
          name,
          delegate: guest.delegate || 'none',
        })
      : t('calendar-message', { method, name });
  const day = zones.localWall(event.span.start) || zones.at(Date.now()).wall;
  const found = I.doubtOf(received, origin, user);
  const doubt =
    found && t(`calendar-doubt-${found.reason}`, { from: origin.from, author: found.author });
  const isOpen = ['new', 'update', 'current', 'counter'].includes(state);
  const isRevised =
    state === 'counter' && (knownOf(props)?.sequence ?? 0) > E.sequenceOf(I.subjectOf(message));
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
      <Summary {...props} />
      {doubt && <Alert tone="warning">{doubt}</Alert>}
      {isOpen && conflicts.length > 0 && <Conflicts conflicts={conflicts} />}
      {state !== 'new' && (
        <p role="status">{t(`calendar-standing-${isRevised ? 'revised' : state}`)}</p>
      )}
      <div className="row">
        {into && <Actions {...props} into={into} doubt={doubt} />}
        {props.children}
        <Button variant="ghost" icon={CalendarDays} to={`/calendar?view=day&date=${isoDay(day)}`}>
          {t('calendar-show-day')}
        </Button>
      </div>
    </div>
  );
}

function Cards({
  messages,
  id,
  origin,
  user,
}: {
  messages: Component[];
  id: string;
  origin: I.Origin;
  user: S.User;
}) {
  const t = useT();
  const [chosen, choose] = useState('');
  const query = useQuery({
    queryKey: ['dav', 'invitation', id, origin.from, user],
    queryFn: () => R.lookUp(messages, origin.from, user),
    structuralSharing: false,
  });
  return (
    <Loaded query={query}>
      {({ calendars, received: all }) => {
        const into = calendars.find(({ href }) => href === chosen) ?? calendars.at(0);
        const fresh = all.filter(({ standing }) => standing === 'new');
        const select = into && fresh.length > 0 && calendars.length > 1 && (
          <Select
            hideLabel
            label={t('calendar-calendar')}
            value={into.href}
            onChange={choose}
            options={optionsOf(calendars)}
          />
        );
        return (
          <>
            {into && all.length > 1 && fresh.length > 0 && (
              <div className="row">
                <Button variant="primary" icon={CalendarPlus} onPress={() => R.store(fresh, into)}>
                  {t('calendar-add-all', { count: fresh.length })}
                </Button>
                {select}
              </div>
            )}
            {all.slice(0, R.CARDS_MAX).map((received) => (
              <Card
                key={received.event.uid}
                {...{ received, origin, user, into }}
                state={received.standing}
              >
                {all.length === 1 && select}
              </Card>
            ))}
            {all.length > R.CARDS_MAX && (
              <p className="muted">{t('dav-more', { count: messages.length - R.CARDS_MAX })}</p>
            )}
            {messages.length > all.length && (
              <Alert>{t('calendar-too-many', { count: all.length })}</Alert>
            )}
          </>
        );
      }}
    </Loaded>
  );
}

function Parts({ parts, origin }: { parts: BodyPart[]; origin: I.Origin }) {
  const [t, user, id] = [useT(), useUser(), parts.map(({ blobId }) => blobId).join(' ')];
  const { data, error, refetch } = useQuery({
    queryKey: ['invitation', id],
    queryFn: () => R.readParts(parts),
    staleTime: 'static',
  });
  if (!data) return error && <LoadError error={error} retry={refetch} />;
  const { messages, isTooLarge } = data;
  return (
    <>
      {messages.length > 0 && (
        <Loaded query={user}>
          {(known) => <Cards {...{ messages, id, origin }} user={known} />}
        </Loaded>
      )}
      {isTooLarge && <Alert>{t('calendar-too-large')}</Alert>}
    </>
  );
}

export default function Invitation(props: { parts: BodyPart[]; origin: I.Origin }) {
  // The offline copy has no calendars.
  return !isOffline.use() && <Parts {...props} />;
}
