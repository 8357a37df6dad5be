// The calendar screen. Its view, day and search are in the URL.

import { useSearchParams } from '@/app';
import type { Collection } from '@/dav/client';
import { Frame } from '@/dav/Frame';
import { saveMailSettingsSoon, useMailSettings } from '@/features/compose/settings';
import { useT } from '@/i18n';
import {
  Alert,
  attempt,
  Button,
  IconButton,
  Loaded,
  LoadError,
  Page,
  SearchBox,
  Skeleton,
} from '@/ui';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { ChevronLeft, ChevronRight, Plus, Upload } from 'lucide-react';
import { useMemo, useState } from 'react';
import { open, type Opened } from './actions';
import { Agenda } from './Agenda';
import './calendar.css';
import { useColleagues } from './colleagues';
import { overlaps, readRange, searchEvents, useCalendars, useUser, type Occurrence } from './data';
import { EventDialog, Import, ScopeDialog } from './dialogs';
import { Editor } from './Editor';
import { Grid } from './Grid';
import { periodOf, spanOf, step, VIEWS } from './period';
import { holdsEvents } from './queries';
import type { User } from './series';
import { CalendarList, ColleagueList, MiniMonth } from './Side';
import { TaskList } from './TaskList';
import * as T from './time';
import { useWords } from './words';
import { Zones } from './zones';

type Shown =
  | { kind: 'event'; opened: Opened }
  | { kind: 'edit'; subject: Opened | T.Span }
  | { kind: 'import' };

function usePlace(zone: string) {
  const [params, change] = useSearchParams();
  const now = new Zones(zone).at(Date.now()).wall;
  const { calendarView } = useMailSettings();
  const named = params.view ?? calendarView;
  const view = VIEWS.find((each) => each === named) ?? (innerWidth < 600 ? 'day' : 'week');
  const today = T.midnight(now);
  const day = T.wallOf(params.date ?? '') || today;
  const go = (to: number) =>
    change({
      date: to === today ? '' : T.isoDay(to),
      q: '',
      ...(view === 'tasks' && { view: 'day' }),
    });
  return {
    ...periodOf(view, day, useWords().firstDay),
    view,
    day,
    today,
    now,
    go,
    change,
    text: params.q ?? '',
  };
}

type Place = ReturnType<typeof usePlace>;

function Period({ place }: { place: Place }) {
  const [t, words] = [useT(), useWords()];
  const { view, day, from, to, go, text } = place;
  const title =
    view === 'month'
      ? words.format({ month: 'long', year: 'numeric' }).format(day)
      : words.format({ dateStyle: 'medium' }).formatRange(from, to - T.DAY);
  return (
    <>
      <Button onPress={() => go(place.today)}>{t('calendar-today')}</Button>
      <IconButton
        icon={ChevronLeft}
        label={t('page-previous')}
        onPress={() => go(step(view, day, -1))}
      />
      <IconButton
        icon={ChevronRight}
        label={t('page-next')}
        onPress={() => go(step(view, day, 1))}
      />
      <h2 className="cal-title" aria-live="polite">
        {text ? t('calendar-results') : title}
      </h2>
    </>
  );
}

function Bar({ place, onCreate }: { place: Place; onCreate: () => void }) {
  const t = useT();
  const { view, change, text } = place;
  return (
    <>
      {view === 'tasks' ? (
        <h2 className="cal-title">{t('calendar-view-tasks')}</h2>
      ) : (
        <Period place={place} />
      )}
      <SearchBox
        label={t(view === 'tasks' ? 'tasks-search' : 'calendar-search')}
        value={text}
        onChange={(q) => change({ q }, Boolean(text))}
      />
      <div className="cal-segments" role="group" aria-label={t('calendar-view')}>
        {VIEWS.map((each) => (
          <button
            key={each}
            type="button"
            aria-pressed={each === view && (!text || view === 'tasks')}
            onClick={() => {
              change({ view: each, q: '' });
              void attempt(() => saveMailSettingsSoon({ calendarView: each }));
            }}
          >
            {t(`calendar-view-${each}`)}
          </button>
        ))}
      </div>
      {view !== 'tasks' && (
        <span className="pim-narrow">
          <Button variant="primary" icon={Plus} label={t('calendar-new')} onPress={onCreate} />
        </span>
      )}
    </>
  );
}

function useHidden() {
  const hidden = useMailSettings().hiddenCalendars;
  const toggle = (href: string) => {
    const next = hidden.includes(href) ? hidden.filter((each) => each !== href) : [...hidden, href];
    void attempt(() => saveMailSettingsSoon({ hiddenCalendars: next }));
  };
  return [hidden, toggle] as const;
}

function Screen({ calendars, user }: { calendars: Collection[]; user: User }) {
  const [t, place] = [useT(), usePlace(user.zone)];
  const { view, day, from, to, text } = place;
  const [hidden, toggle] = useHidden();
  const [shown, show] = useState<Shown>();
  const query = useQuery({
    queryKey: ['dav', 'events', calendars, user.zone, text || [from, to]],
    queryFn: () =>
      text ? searchEvents(calendars, text, user.zone) : readRange(calendars, from, to, user.zone),
    placeholderData: keepPreviousData,
    enabled: view !== 'tasks',
  });
  const grid = text || view === 'agenda' || view === 'tasks' ? undefined : view;
  const colleagues = useColleagues(user, from, to, Boolean(grid));
  const occurrences = useMemo(
    () =>
      (query.data?.occurrences ?? []).filter(
        (each) => text || (!hidden.includes(each.calendar.href) && overlaps(each, from, to)),
      ),
    [query.data, hidden, text, from, to],
  );
  // Something new goes into the first of the user's own calendars that is shown.
  const rank = ({ href, owner }: Collection) => (owner ? 2 : Number(hidden.includes(href)));
  const ranked = calendars.toSorted((a, b) => rank(a) - rank(b));
  const onClose = () => show(undefined);
  const onOpen = (each: Occurrence) =>
    void attempt(async () => show({ kind: 'event', opened: await open(each, user) }));
  const onCreate = (subject: T.Span) => show({ kind: 'edit', subject });
  const start = day === place.today ? Math.ceil(place.now / T.HOUR) * T.HOUR : day + 9 * T.HOUR;
  const create = () => onCreate(spanOf(start, start + T.HOUR, false, user.zone));
  const failed = view !== 'tasks' && [query, colleagues.query].find(({ error }) => error);
  const side = (
    <>
      <Button variant="primary" icon={Plus} onPress={create}>
        {t('calendar-new')}
      </Button>
      <MiniMonth day={day} today={place.today} onPick={place.go} />
      <CalendarList calendars={calendars} hidden={hidden} onToggle={toggle} />
      <ColleagueList {...{ colleagues, user }} hasGrid={Boolean(grid)} />
      <Button variant="ghost" icon={Upload} onPress={() => show({ kind: 'import' })}>
        {t('calendar-import')}
      </Button>
    </>
  );
  return (
    <Frame title={t('calendar-title')} side={side} bar={<Bar place={place} onCreate={create} />}>
      {failed && <LoadError error={failed.error} retry={() => failed.refetch()} />}
      {view !== 'tasks' && Boolean(query.data?.skipped) && (
        <Alert tone="warning">{t('calendar-skipped')}</Alert>
      )}
      {view === 'tasks' ? (
        <TaskList calendars={ranked} {...{ hidden, text, user }} now={place.now} />
      ) : grid ? (
        <Grid
          view={grid}
          blocks={colleagues.blocks}
          {...{ day, user, occurrences, onOpen, onCreate }}
        />
      ) : query.isPending || (query.isPlaceholderData && occurrences.length === 0) ? (
        <Skeleton />
      ) : (
        <Agenda
          {...{ occurrences, user, onOpen }}
          from={text ? undefined : from}
          empty={t(text ? 'no-match' : 'calendar-empty')}
        />
      )}
      {shown?.kind === 'event' && (
        <EventDialog
          opened={shown.opened}
          user={user}
          onClose={onClose}
          onEdit={() => show({ kind: 'edit', subject: shown.opened })}
        />
      )}
      {shown?.kind === 'edit' && (
        <Editor
          subject={shown.subject}
          calendars={ranked.filter((each) => each.mayAdd && holdsEvents(each))}
          {...{ user, onClose }}
        />
      )}
      {shown?.kind === 'import' && (
        <Import calendars={calendars} zone={user.zone} onClose={onClose} />
      )}
      <ScopeDialog />
    </Frame>
  );
}

export default function Calendar() {
  const [t, calendars, user] = [useT(), useCalendars(), useUser()];
  if (calendars.data && user.data) return <Screen calendars={calendars.data} user={user.data} />;
  if (!calendars.error && !user.error) return <Skeleton />;
  return (
    <Page title={t('calendar-title')}>
      <Loaded<unknown> query={user.error ? user : calendars}>{() => null}</Loaded>
    </Page>
  );
}
