// The day, week and month. FullCalendar runs in UTC and is given wall times, so it converts no zone
// and expands no rule.

import { useT, type Translate } from '@/i18n';
import { toastError } from '@/ui';
import FullCalendar, {
  type CalendarRef,
  type DayHeaderInfo,
  type EventApi,
  type EventInput,
} from '@fullcalendar/react';
import dayGrid from '@fullcalendar/react/daygrid';
import interaction from '@fullcalendar/react/interaction';
import '@fullcalendar/react/skeleton.css';
import theme from '@fullcalendar/react/themes/classic';
import '@fullcalendar/react/themes/classic/theme.css';
import timeGrid from '@fullcalendar/react/timegrid';
import { useEffect, useMemo, useRef } from 'react';
import { reschedule } from './actions';
import type { Block } from './colleagues';
import { userIn, type Occurrence } from './data';
import { isForeign } from './event';
import { looksOf } from './looks';
import { spanOf } from './period';
import type { User } from './series';
import * as T from './time';
import { colorOf, useWords } from './words';
import { Zones } from './zones';

const PLUGINS = [theme, dayGrid, timeGrid, interaction];
const NAMES = { day: 'timeGridDay', week: 'timeGridWeek', month: 'dayGridMonth' };

interface Props {
  view: keyof typeof NAMES;
  day: number;
  user: User;
  occurrences: Occurrence[];
  /** The busy times of colleagues. */
  blocks: Block[];
  onOpen: (occurrence: Occurrence) => void;
  onCreate: (span: T.Span) => void;
}

function toInput(t: Translate, each: Occurrence, user: User): EventInput {
  const { title, className, isHidden } = looksOf(t, each, user);
  const { calendar } = each;
  return {
    ...{ id: each.key, title, className, start: new Date(each.from), end: new Date(each.to) },
    allDay: each.span.start.isDate,
    color: colorOf(calendar),
    editable: calendar.mayChange && !isHidden && !isForeign(each, userIn(calendar, user).addresses),
  };
}

const blockInput = (t: Translate, { email, color, from, to, isTentative }: Block): EventInput => ({
  ...{ color, start: new Date(from), end: new Date(to), editable: false, interactive: false },
  title: t(isTentative ? 'calendar-colleague-tentative' : 'calendar-colleague-busy', { email }),
  className: 'cal-busy',
});

const header = ({ text, weekdayText, dayNumberText, inPopover, isToday }: DayHeaderInfo) =>
  inPopover || !dayNumberText ? (
    text
  ) : (
    <span className="cal-head">
      {weekdayText} <b className={isToday ? 'cal-today' : undefined}>{dayNumberText}</b>
    </span>
  );

/** Makes a day a tab stop, which also lets the keyboard scroll a grid that has no events. */
function onEnter(lane: HTMLElement, action: () => void) {
  lane.tabIndex = 0;
  lane.style.outlineOffset = '-2px';
  lane.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' || event.target !== lane) return;
    event.preventDefault();
    action();
  });
}

export function Grid({ view, day, user, occurrences, blocks, onOpen, onCreate }: Props) {
  const [t, words] = [useT(), useWords()];
  const calendar = useRef<CalendarRef>(null);
  useEffect(() => calendar.current?.getApi().gotoDate(new Date(day)), [day]);
  const events = useMemo(
    () => [
      ...occurrences.map((each) => toInput(t, each, user)),
      ...blocks.map((each) => blockInput(t, each)),
    ],
    [occurrences, blocks, user, t],
  );
  const now = useMemo(() => () => new Date(new Zones(user.zone).at(Date.now()).wall), [user.zone]);
  const find = ({ id }: EventApi) => occurrences.filter(({ key }) => key === id).slice(0, 1);
  const dragged = async ({ event, revert }: { event: EventApi; revert: () => void }) => {
    const [occurrence] = find(event);
    const from = Number(event.start);
    const isInstant = occurrence?.from === occurrence?.to;
    const to = event.end
      ? Number(event.end)
      : from + (event.allDay ? T.DAY : isInstant ? 0 : T.HOUR);
    const saved =
      occurrence && (await reschedule(occurrence, from, to, event.allDay, user).catch(toastError));
    if (!saved) revert();
  };
  return (
    <div className={`cal-grid ${view}`}>
      <FullCalendar
        key={view}
        ref={calendar}
        {...{ plugins: PLUGINS, locale: words.locale, firstDay: words.firstDay }}
        {...{ initialView: NAMES[view], initialDate: T.isoDay(day), timeZone: 'UTC', now, events }}
        {...{
          height: '100%',
          headerToolbar: false as const,
          borderless: true,
          fixedWeekCount: false,
        }}
        {...{ nowIndicator: true, dayMaxEvents: view === 'month' || 4, slotEventOverlap: false }}
        {...{ selectable: true, selectMirror: true, editable: true, eventInteractive: true }}
        {...{
          scrollTime: '07:45',
          scrollTimeReset: false,
          snapDuration: '00:15',
          slotMinHeight: 26,
        }}
        allDayText={t('calendar-all-day')}
        moreLinkText={(count) => t('calendar-more', { count })}
        dayHeaderFormat={
          view === 'month' ? { weekday: 'short' } : { weekday: 'short', day: 'numeric' }
        }
        dayHeaderContent={header}
        slotHeaderContent={({ date }) => words.clock(Number(date))}
        eventTimeFormat={{ hour: 'numeric', minute: '2-digit' }}
        eventClass="cal-event"
        blockEventClass="cal-block"
        rowEventClass="cal-row"
        listItemEventClass="cal-row"
        rowMoreLinkClass="cal-row"
        eventTitleClass="cal-event-title"
        columnEventTitleClass={({ isShort }) => (isShort ? '' : 'cal-wraps')}
        eventTimeClass="cal-event-time"
        slotHeaderInnerClass="cal-axis"
        allDayHeaderInnerClass="cal-axis"
        slotLaneClass={({ isMinor }) => (isMinor ? 'cal-minor' : '')}
        slotHeaderClass={({ isMinor }) => (isMinor ? 'cal-minor' : '')}
        dayCellTopInnerClass={({ isToday, isOther }) =>
          `cal-number ${isToday ? 'cal-today' : isOther ? 'cal-other' : ''}`
        }
        eventClick={({ event }) => find(event).forEach((each) => onOpen(each))}
        dayLaneDidMount={({ el, date }) =>
          onEnter(el, () => {
            const start = Number(date) + 9 * T.HOUR;
            onCreate(spanOf(start, start + T.HOUR, false, user.zone));
          })
        }
        eventDrop={dragged}
        eventResize={dragged}
        select={({ start, end, allDay }) => {
          calendar.current?.getApi().unselect();
          const isClick = !allDay && Number(end) - Number(start) <= 15 * T.MINUTE;
          onCreate(
            spanOf(
              Number(start),
              isClick ? Number(start) + T.HOUR : Number(end),
              allDay,
              user.zone,
            ),
          );
        }}
      />
    </div>
  );
}
