// Times, rules and reminders in the user's language.

import { isBirthdays, isOwn, type Collection } from '@/dav/client';
import { useFormat, useT, type Format, type Translate } from '@/i18n';
import { useMemo } from 'react';
import type { Repeat } from './rule';
import * as T from './time';

/** The colours that a calendar can be given. They are data, which other programs show too. */
export const COLORS = {
  blue: '#4f5fe6',
  teal: '#109a8c',
  green: '#4c9a2a',
  orange: '#d9820b',
  red: '#d6455d',
  pink: '#d45bb0',
  purple: '#8b5cd6',
  grey: '#7a8394',
};

/** Without a colour of its own, somebody else's calendar still differs from the user's first. */
export function colorOf(calendar: Collection) {
  if (isBirthdays(calendar)) return calendar.color || COLORS.pink;
  const [own, ...others] = Object.values(COLORS);
  const sum = [...calendar.id].reduce((all, one) => all + one.charCodeAt(0), 0);
  return calendar.color || (isOwn(calendar) ? own : others[sum % others.length]);
}

/** A day that was a Sunday. */
const SUNDAY = Date.UTC(2023, 0, 1);

function firstWeekday(locale: string) {
  type Week = { firstDay: number };
  const found: { getWeekInfo?: () => Week; weekInfo?: Week } = new Intl.Locale(locale) as object;
  const week = found.getWeekInfo?.() ?? found.weekInfo;
  return (week?.firstDay ?? (/^en(-US|-CA)?$/.test(locale) ? 7 : 1)) % 7;
}

export function createWords(t: Translate, f: Format) {
  const format = (options: Intl.DateTimeFormatOptions) =>
    new Intl.DateTimeFormat(f.locale, { ...options, timeZone: 'UTC' });
  const date = { weekday: 'long', day: 'numeric', month: 'long', year: 'numeric' } as const;
  const [day, clock, names] = [
    format(date),
    format({ timeStyle: 'short' }),
    format({ weekday: 'long' }),
  ];
  const moment = format({ dateStyle: 'medium', timeStyle: 'short' });
  const firstDay = firstWeekday(f.locale);
  const weekday = (index: number) => names.format(SUNDAY + index * T.DAY);
  const week = [0, 1, 2, 3, 4, 5, 6].map((index) => (index + firstDay) % 7);
  const monthly = (kind: Repeat['monthly'], start: number) =>
    t(`calendar-monthly-${kind}`, {
      ...{ day: T.dayOfMonth(start), nth: T.weekOfMonth(start) },
      weekday: weekday(T.weekdayOf(start)),
    });
  /** The text of a span, and apart from it an end that should stay on one line. */
  const spanParts = (from: number, to: number, isDate: boolean) => {
    if (isDate) return [day.formatRange(from, Math.max(from, to - T.DAY)), ''];
    if (to - T.midnight(from) > T.DAY) return [`${moment.format(from)} – `, moment.format(to)];
    const times = [...new Set([from, to])].map((each) => clock.format(each));
    return [`${day.format(from)}, `, times.join(' – ')];
  };
  return {
    ...{ format, firstDay, week, weekday, monthly, locale: f.locale },
    day: (wall: number) => day.format(wall),
    clock: (wall: number) => clock.format(wall),
    spanParts,
    span: (from: number, to: number, isDate: boolean) => spanParts(from, to, isDate).join(''),
    repeat({ frequency, interval, weekdays, monthly: kind, count, until }: Repeat, start: number) {
      if (frequency === 'OTHER' || frequency === '') return t('calendar-repeat-other');
      const days = weekdays.length > 0 ? weekdays : [T.weekdayOf(start)];
      const on = {
        DAILY: '',
        WEEKLY: f.list(week.filter((index) => days.includes(index)).map(weekday)),
        MONTHLY: monthly(kind, start),
        YEARLY: format({ day: 'numeric', month: 'long' }).format(start),
      }[frequency];
      const pattern = t(`calendar-every-${frequency.toLowerCase()}`, { interval, on });
      if (count) return t('calendar-repeat-times', { pattern, count });
      return until ? t('calendar-repeat-until', { pattern, day: f.date(until) }) : pattern;
    },
    reminder(minutes: number) {
      if (minutes === 0) return t('calendar-reminder-start');
      const size = Math.abs(minutes);
      const units = [
        ['week', 10080],
        ['day', 1440],
        ['hour', 60],
        ['minute', 1],
      ] as const;
      const [unit, length] = units.find(([, each]) => size % each === 0) ?? units[3];
      const time = (size / length).toLocaleString(f.locale, {
        style: 'unit',
        unit,
        unitDisplay: 'long',
      });
      return t(minutes > 0 ? 'calendar-reminder-before' : 'calendar-reminder-after', { time });
    },
  };
}

export type Words = ReturnType<typeof createWords>;

export function useWords() {
  const [t, f] = [useT(), useFormat()];
  return useMemo(() => createWords(t, f), [t, f]);
}
