import { isBirthdays, isOwn, type Collection } from '@/dav/client';
import { CollectionMenu, Entry, Owner, Section } from '@/dav/Frame';
import { nameOf } from '@/dav/names';
import { useFormat, useT } from '@/i18n';
import { download, IconButton } from '@/ui';
import { ChevronLeft, ChevronRight, Plus, X } from 'lucide-react';
import { useState, type CSSProperties, type KeyboardEvent } from 'react';
import type { Colleagues } from './colleagues';
import { readAll } from './data';
import { CalendarDialog, ColleagueDialog, refreshError, SubscribeDialog } from './dialogs';
import { parseCalendar } from './event';
import { joinFile } from './files';
import { periodOf, step } from './period';
import type { User } from './series';
import * as T from './time';
import { colorOf, useWords } from './words';

const ARROWS: Partial<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  ArrowUp: -7,
  ArrowDown: 7,
};

/** A small month. It is one tab stop, within which the arrow keys move. */
export function MiniMonth({
  day,
  today,
  onPick,
}: {
  day: number;
  today: number;
  onPick: (day: number) => void;
}) {
  const [t, words] = [useT(), useWords()];
  const [leafed, setLeafed] = useState({ day, shown: day });
  const shown = leafed.day === day ? leafed.shown : day;
  const { from } = periodOf('month', shown, words.firstDay);
  const leaf = (by: number) => setLeafed({ day, shown: step('month', shown, by) });
  const move = (event: KeyboardEvent) => {
    const days = [...event.currentTarget.querySelectorAll('button')];
    const by = ARROWS[event.key];
    if (!by) return;
    event.preventDefault();
    days[days.indexOf(event.target as HTMLButtonElement) + by]?.focus();
  };
  return (
    <div className="cal-mini">
      <div>
        <strong>{words.format({ month: 'long', year: 'numeric' }).format(shown)}</strong>
        <IconButton
          icon={ChevronLeft}
          label={t('calendar-month-before')}
          onPress={() => leaf(-1)}
        />
        <IconButton icon={ChevronRight} label={t('calendar-month-after')} onPress={() => leaf(1)} />
      </div>
      <div onKeyDown={move}>
        {words.week.map((index) => (
          <span key={index} aria-hidden>
            {words.weekday(index)[0].toUpperCase()}
          </span>
        ))}
        {Array.from({ length: 42 }, (_, index) => from + index * T.DAY).map((each) => (
          <button
            key={each}
            type="button"
            tabIndex={each === shown ? 0 : -1}
            aria-label={words.day(each)}
            aria-pressed={each === day}
            onClick={() => onPick(each)}
            className={
              each === today
                ? 'cal-today'
                : T.monthOf(each) === T.monthOf(shown)
                  ? undefined
                  : 'cal-other'
            }
          >
            {T.dayOfMonth(each)}
          </button>
        ))}
      </div>
    </div>
  );
}

async function exportCalendar(calendar: Collection) {
  const objects = (await readAll(calendar)).map(({ text }) => parseCalendar(text));
  download(`${nameOf(calendar)}.ics`, joinFile(nameOf(calendar), objects), 'text/calendar');
}

function Refreshed({ subscription }: Pick<Collection, 'subscription'>) {
  const [t, f] = [useT(), useFormat()];
  if (!subscription) return null;
  const { refreshed, error } = subscription;
  return (
    <>
      {refreshed > 0 && <small>{t('calendar-refreshed', { when: f.relative(refreshed) })}</small>}
      {error && (
        <small className="field-error">{t(`calendar-refresh-${refreshError(error)}`)}</small>
      )}
    </>
  );
}

export function CalendarList({
  calendars,
  hidden,
  onToggle,
}: {
  calendars: Collection[];
  hidden: string[];
  onToggle: (href: string) => void;
}) {
  const t = useT();
  const [edited, setEdited] = useState<{ calendar?: Collection } | 'subscription'>();
  const onClose = () => setEdited(undefined);
  const row = (calendar: Collection) => (
    <li key={calendar.href}>
      <label style={{ '--accent': colorOf(calendar) } as CSSProperties}>
        <input
          type="checkbox"
          checked={!hidden.includes(calendar.href)}
          onChange={() => onToggle(calendar.href)}
        />
        <Entry name={nameOf(calendar)}>
          <Owner collection={calendar} />
          <Refreshed subscription={calendar.subscription} />
        </Entry>
      </label>
      <CollectionMenu
        kind="calendar"
        collection={calendar}
        onEdit={() => setEdited({ calendar })}
        exports={[{ label: t('calendar-export'), onAction: () => exportCalendar(calendar) }]}
      />
    </li>
  );
  const shared = calendars.filter(({ owner }) => owner);
  return (
    <>
      <Section
        title={t('calendar-calendars')}
        action={{ icon: Plus, label: t('calendar-new-calendar'), onPress: () => setEdited({}) }}
      >
        {calendars.filter(isOwn).map(row)}
        {calendars.filter(isBirthdays).map(row)}
      </Section>
      {shared.length > 0 && <Section title={t('dav-shared')}>{shared.map(row)}</Section>}
      <Section
        title={t('calendar-subscriptions')}
        action={{
          icon: Plus,
          label: t('calendar-subscribe-title'),
          onPress: () => setEdited('subscription'),
        }}
      >
        {calendars.filter(({ owner, subscription }) => subscription && !owner).map(row)}
      </Section>
      {edited === 'subscription' ? (
        <SubscribeDialog others={calendars} onClose={onClose} />
      ) : (
        edited && <CalendarDialog {...edited} others={calendars} onClose={onClose} />
      )}
    </>
  );
}

/** The colleagues whose busy times lie over the grid. `hasGrid` is false for the other views. */
export function ColleagueList(props: { colleagues: Colleagues; hasGrid: boolean; user: User }) {
  const [t, { colleagues, hasGrid, user }] = [useT(), props];
  const [isAdding, setAdding] = useState(false);
  return (
    <>
      <Section
        title={t('calendar-colleagues')}
        action={{ icon: Plus, label: t('calendar-colleague-add'), onPress: () => setAdding(true) }}
      >
        {colleagues.people.map(({ email, color, isUnknown }) => (
          <li key={email}>
            <div title={email}>
              <span className="cal-dot" style={{ background: color }} />
              <Entry name={email}>
                {!hasGrid && <small>{t('calendar-colleague-unseen')}</small>}
                {isUnknown && (
                  <small className="field-error">{t('calendar-availability-unknown')}</small>
                )}
              </Entry>
            </div>
            <IconButton
              icon={X}
              label={t('remove-entry', { name: email })}
              onPress={() => colleagues.remove(email)}
            />
          </li>
        ))}
      </Section>
      {isAdding && (
        <ColleagueDialog user={user} onPick={colleagues.add} onClose={() => setAdding(false)} />
      )}
    </>
  );
}
