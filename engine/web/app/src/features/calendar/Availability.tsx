// The busy times of the participants on the day of an event that is being edited.

import { errorText, useT } from '@/i18n';
import { Button } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { CircleAlert, CircleCheck, CircleDashed, CircleHelp } from 'lucide-react';
import { useEffect, useState } from 'react';
import './availability.css';
import { availability, PEOPLE_MAX, readBusy, type Period } from './busy';
import { isAddress } from './event';
import type { User } from './series';
import * as T from './time';
import { wallsOf, type Values } from './values';
import { useWords } from './words';
import type { Zones } from './zones';

/** The pause in typing after which the server is asked. */
const PAUSE_MS = 400;
/** The longest event whose participants are looked up. */
const LENGTH_MAX = 366 * T.DAY;
/** The hours that the timeline has at least. */
const [MORNING, EVENING] = [8 * T.HOUR, 18 * T.HOUR];
const LOOKS = {
  free: [CircleCheck, 'success'],
  tentative: [CircleHelp, 'warning'],
  busy: [CircleAlert, 'danger'],
  unknown: [CircleDashed, 'neutral'],
} as const;

/** Wall times in the zone of the event. */
type Stretch = { from: number; to: number };

function useSettled(value: string) {
  const [settled, setSettled] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(value), PAUSE_MS);
    return () => clearTimeout(timer);
  }, [value]);
  return settled;
}

function hoursAround({ from, to }: Stretch, allDay: boolean): Stretch {
  const day = T.midnight(from);
  if (allDay) return { from: day + MORNING, to: day + EVENING };
  return {
    from: Math.min(day + MORNING, Math.floor(from / T.HOUR) * T.HOUR),
    to: Math.min(day + T.DAY, Math.max(day + EVENING, Math.ceil(to / T.HOUR) * T.HOUR)),
  };
}

function place({ from, to }: Stretch, hours: Stretch) {
  const share = (wall: number) =>
    Math.min(100, Math.max(0, (100 * (wall - hours.from)) / (hours.to - hours.from)));
  return { left: `${share(from)}%`, width: `${share(to) - share(from)}%` };
}

function Axis({ hours }: { hours: Stretch }) {
  const hour = useWords().format({ hour: 'numeric' });
  const step = (hours.to - hours.from > 12 * T.HOUR ? 4 : 2) * T.HOUR;
  const count = Math.floor((hours.to - hours.from) / step);
  return (
    <div className="busy-axis" aria-hidden>
      {Array.from({ length: count }, (_, index) => hours.from + index * step).map((from) => (
        <span key={from} style={place({ from, to: from + step }, hours)}>
          {hour.format(from)}
        </span>
      ))}
    </div>
  );
}

/** `periods` is missing if the times are unknown. */
function Row(props: {
  name: string;
  periods?: Period[];
  event: Stretch;
  hours: Stretch;
  isLoading: boolean;
}) {
  const [t, words] = [useT(), useWords()];
  const { periods, event, hours, isLoading } = props;
  const state = availability(periods, event.from, event.to);
  const [Icon, tone] = LOOKS[state];
  const shown = periods?.filter(({ from, to }) => from < hours.to && to > hours.from) ?? [];
  const times = shown.map(({ from, to }) => `${words.clock(from)} – ${words.clock(to)}`).join(', ');
  const label = times && t('calendar-busy-at', { times });
  return (
    <li className={`tone-${tone}`} aria-busy={isLoading}>
      <span className="pim-line">{props.name}</span>
      <span className="busy-state">
        <Icon aria-hidden />
        {isLoading ? t('loading') : t(`calendar-availability-${state}`)}
      </span>
      <div className={`busy-bar${periods ? '' : ' unknown'}`} title={label || undefined}>
        <span className="sr-only">{label}</span>
        {shown.map((period, index) => (
          <i
            key={index}
            className={period.isTentative ? 'tentative' : undefined}
            style={place(period, hours)}
          />
        ))}
        <b style={place(event, hours)} />
      </div>
    </li>
  );
}

interface Props {
  /** Addresses, of which the last may be half typed. */
  people: string[];
  values: Values;
  /** The UID of the event, which is no conflict with itself. */
  uid?: string;
  zones: Zones;
  user: User;
}

export function Availability({ people, values, uid, zones, user }: Props) {
  const t = useT();
  const typed = new Set(people.filter(isAddress).map((email) => email.toLowerCase()));
  const emails = useSettled([...typed].join(' ')).split(' ');
  const [[from, to], zone] = [wallsOf(values), values.allDay ? '' : values.zone];
  const isComplete = to >= from && to - from <= LENGTH_MAX && from > 0;
  const days = isComplete
    ? [T.midnight(from), T.midnight(to) + T.DAY].map((wall) => zones.instant(T.timeAt(wall, zone)))
    : [];
  const enabled = isComplete && emails.length > 1;
  const query = useQuery({
    queryKey: ['busy', emails, days, uid],
    queryFn: () => readBusy(user.email, emails, days[0], days[1], uid),
    enabled,
  });
  if (!enabled) return null;
  const [event, wall] = [{ from, to }, (instant: number) => zones.at(instant, zone).wall];
  const hours = hoursAround(event, values.allDay);
  const periodsOf = (email: string) =>
    query.data?.get(email)?.map((each) => ({ ...each, from: wall(each.from), to: wall(each.to) }));
  return (
    <div className="busy" role="group" aria-label={t('calendar-availability')}>
      <div className="busy-title">{t('calendar-availability')}</div>
      <Axis hours={hours} />
      <ul>
        {emails.slice(0, PEOPLE_MAX).map((email) => (
          <Row
            key={email}
            name={user.addresses.includes(email) ? t('calendar-you') : email}
            {...{ event, hours, periods: periodsOf(email), isLoading: query.isLoading }}
          />
        ))}
      </ul>
      {emails.length > PEOPLE_MAX && (
        <p className="muted">{t('dav-more', { count: emails.length - PEOPLE_MAX })}</p>
      )}
      {query.error && (
        <p className="row field-error">
          {errorText(query.error)}
          <Button small onPress={() => query.refetch()}>
            {t('retry')}
          </Button>
        </p>
      )}
    </div>
  );
}
