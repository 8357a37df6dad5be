import type { Collection } from '@/dav/client';
import { CollectionMenu, Section } from '@/dav/Frame';
import { nameOf } from '@/dav/names';
import { useT } from '@/i18n';
import { download, IconButton } from '@/ui';
import { ChevronLeft, ChevronRight, Plus } from 'lucide-react';
import { useState, type CSSProperties, type KeyboardEvent } from 'react';
import { readAll } from './data';
import { CalendarDialog } from './dialogs';
import { parseCalendar } from './event';
import { joinFile } from './files';
import { periodOf, step } from './period';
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
  const objects = (await readAll(calendar.href)).map(({ text }) => parseCalendar(text));
  download(`${nameOf(calendar)}.ics`, joinFile(nameOf(calendar), objects), 'text/calendar');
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
  const [edited, setEdited] = useState<{ calendar?: Collection }>();
  return (
    <>
      <Section
        title={t('calendar-calendars')}
        action={{ icon: Plus, label: t('calendar-new-calendar'), onPress: () => setEdited({}) }}
      >
        {calendars.map((calendar) => (
          <li key={calendar.href}>
            <label style={{ '--accent': colorOf(calendar) } as CSSProperties}>
              <input
                type="checkbox"
                checked={!hidden.includes(calendar.href)}
                onChange={() => onToggle(calendar.href)}
              />
              <span>{nameOf(calendar)}</span>
            </label>
            <CollectionMenu
              collection={calendar}
              onEdit={() => setEdited({ calendar })}
              exports={[{ label: t('calendar-export'), onAction: () => exportCalendar(calendar) }]}
            />
          </li>
        ))}
      </Section>
      {edited && (
        <CalendarDialog {...edited} others={calendars} onClose={() => setEdited(undefined)} />
      )}
    </>
  );
}
