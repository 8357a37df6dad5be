// Events as a list by day: the agenda, and the results of a search.

import { useT } from '@/i18n';
import { Empty } from '@/ui';
import { CalendarDays } from 'lucide-react';
import type { Occurrence } from './data';
import { looksOf } from './looks';
import type { User } from './series';
import { DAY, midnight } from './time';
import { colorOf, useWords } from './words';

interface Props {
  occurrences: Occurrence[];
  /** The first day shown, under which the events that began earlier are listed. */
  from?: number;
  user: User;
  empty: string;
  onOpen: (occurrence: Occurrence) => void;
}

export function Agenda({ occurrences, from = -Infinity, user, empty, onOpen }: Props) {
  const [t, words] = [useT(), useWords()];
  if (occurrences.length === 0) return <Empty icon={CalendarDays} title={empty} />;
  const dayOf = (each: Occurrence) => Math.max(from, midnight(each.from));
  return (
    <div className="cal-agenda">
      {[...new Set(occurrences.map(dayOf))].map((day) => (
        <div key={day}>
          <h3>{words.day(day)}</h3>
          {occurrences
            .filter((each) => dayOf(each) === day)
            .map((each) => {
              const { isDate } = each.span.start;
              const isLong = each.to - midnight(each.from) > DAY;
              const { title, className } = looksOf(t, each, user);
              return (
                <button
                  key={each.key}
                  type="button"
                  className={className}
                  onClick={() => onOpen(each)}
                >
                  <span className="muted">
                    {isDate ? t('calendar-all-day') : words.clock(each.from)}
                    {!isDate && !isLong && each.to > each.from && ` – ${words.clock(each.to)}`}
                  </span>
                  <span className="cal-dot" style={{ background: colorOf(each.calendar) }} />
                  <span>
                    <span className="cal-event-title">{title}</span>{' '}
                    <span className="muted">
                      {[isLong && words.span(each.from, each.to, isDate), each.location]
                        .filter(Boolean)
                        .join(' · ')}
                    </span>
                  </span>
                </button>
              );
            })}
        </div>
      ))}
    </div>
  );
}
