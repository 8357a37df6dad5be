// Shows the reminders that have fallen due.
//
// The tabs of a browser show each reminder once: as a toast in the first tab that is visible, and as
// a notification of the system unless a tab has the focus.

import type { Collection, Stored } from '@/dav/client';
import { loadAllMessages, translate, type Format } from '@/i18n';
import { recall, remember } from '@/store';
import { toast, toasts } from '@/ui';
import { occurrences, type Occurrence } from './data';
import { alarmsOf, eventsOf, isOff, parseCalendar } from './event';
import { DAY, MINUTE } from './time';
import { createWords } from './words';
import { Zones } from './zones';

/** How long after the start of its event a reminder is still of use. */
const LATE_MAX = 15 * MINUTE;
/** How long an alarm with a date of its own is of use. It stays behind when its event moves. */
const FIXED_LATE_MAX = DAY;
/** The time in which a tab with the focus notices a reminder, and makes a notification needless. */
const HEAD_START_MS = 15_000;
/** Further reminders wait until the user has dismissed one. */
const TOASTS_MAX = 3;
const PLACE_MAX_CHARS = 120;
const SHOWN_KEY = 'reminders-shown';

/** A reminder is current between two instants. The next one of the same event ends it. */
export interface Reminder {
  key: string;
  due: number;
  until: number;
  event: Occurrence;
}

/** The reminders in an expanded object. `addresses` are the user's. */
export function remindersIn(
  object: Stored,
  calendar: Collection,
  addresses: string[],
  zone: string,
) {
  const parsed = parseCalendar(object.text);
  const [zones, items] = [new Zones(zone, parsed), eventsOf(parsed)];
  const attended = occurrences(object, calendar, zone)
    .map((event, index) => ({ event, alarms: alarmsOf(items[index], zones) }))
    .filter(({ event }) => !isOff(event, addresses))
    .sort((a, b) => a.event.from - b.event.from);
  // Each occurrence of a series repeats its fixed alarms, which ring once: for the next occurrence.
  const eventAt = (due: number) => {
    const having = attended.filter(({ alarms }) => alarms.some((each) => each.due === due));
    return (having.find(({ event }) => zones.instant(event.span.end) >= due) ?? having.at(-1))
      ?.event;
  };
  return attended.flatMap(({ event, alarms }) => {
    const start = zones.instant(event.span.start);
    const own = alarms
      .filter(({ due, isFixed }) => !isFixed || eventAt(due) === event)
      .sort((a, b) => a.due - b.due);
    return own.map(({ due, isFixed }, index): Reminder => ({
      ...{ event, due, key: `${isFixed ? event.href : event.key} ${due}` },
      until: Math.min(
        own[index + 1]?.due ?? Infinity,
        Math.max(start, due) + LATE_MAX,
        isFixed ? due + FIXED_LATE_MAX : Infinity,
      ),
    }));
  });
}

type Channel = 'toast' | 'notification';
/** When each entry expires, by channel and key. This copy serves a browser without storage. */
let shownHere: Record<string, number> = {};

function shown(): Record<string, number> {
  try {
    return { ...shownHere, ...JSON.parse(recall(SHOWN_KEY) ?? '{}') };
  } catch {
    return shownHere;
  }
}

function markShown({ key, until }: Reminder, ...channels: Channel[]) {
  const kept = Object.entries(shown()).filter(([, end]) => end > Date.now());
  shownHere = Object.fromEntries([...kept, ...channels.map((each) => [`${each} ${key}`, until])]);
  remember(SHOWN_KEY, JSON.stringify(shownHere));
}

/** The reminders that this tab should show now, for each channel. */
function waiting(reminders: Reminder[]): Record<Channel, Reminder[]> {
  const [now, known] = [Date.now(), shown()];
  const unseen = (channel: Channel, delay: number) =>
    reminders.filter(
      ({ key, due, until }) => due + delay <= now && now < until && !known[`${channel} ${key}`],
    );
  const room = document.hidden ? 0 : TOASTS_MAX - toasts.get().filter(({ stays }) => stays).length;
  const mayNotify =
    'Notification' in window && Notification.permission === 'granted' && !document.hasFocus();
  return {
    toast: unseen('toast', 0).slice(0, Math.max(0, room)),
    notification: mayNotify ? unseen('notification', HEAD_START_MS) : [],
  };
}

export const isAnyWaiting = (reminders: Reminder[]) =>
  Object.values(waiting(reminders)).flat().length > 0;

export async function announce(reminders: Reminder[], format: Format) {
  await loadAllMessages();
  const words = createWords(translate, format);
  const describe = ({ event }: Reminder) => ({
    title: event.title || translate('calendar-untitled'),
    detail: [
      words.span(event.from, event.to, event.span.start.isDate),
      event.location.slice(0, PLACE_MAX_CHARS),
    ]
      .filter(Boolean)
      .join(' · '),
  });
  const show = () => {
    const due = waiting(reminders);
    for (const each of due.toast) {
      markShown(each, 'toast', ...(document.hasFocus() ? (['notification'] as const) : []));
      const { title, detail } = describe(each);
      toast(translate('calendar-reminder', { title }), { detail, tone: 'info', stays: true });
    }
    for (const each of due.notification) {
      markShown(each, 'notification');
      const { title, detail } = describe(each);
      new Notification(title, { body: detail, tag: each.key }).onclick = () => window.focus();
    }
  };
  // A page without HTTPS has no locks.
  await (isSecureContext ? navigator.locks.request(SHOWN_KEY, show) : show());
}
