// Shows the reminders that fall due while the calendar is open.

import type { Collection } from '@/dav/client';
import { useT } from '@/i18n';
import { toast } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { useEffect, useRef } from 'react';
import { readRange } from './data';
import { standingOf } from './Grid';
import type { User } from './series';
import { DAY, MINUTE } from './time';
import { useWords } from './words';
import { Zones } from './zones';

const CHECK_MS = 10_000;
/** Covers the earliest reminder that the form offers, which is a week ahead. */
const AHEAD = 9 * DAY;

export function useReminders(calendars: Collection[], user: User, today: number) {
  const [t, words] = [useT(), useWords()];
  const { data } = useQuery({
    queryKey: ['reminders', calendars.map(({ href, tag }) => href + tag), today, user.zone],
    queryFn: () => readRange(calendars, today, today + AHEAD, user.zone),
  });
  const checked = useRef(Date.now());
  useEffect(() => {
    if (!data) return;
    const zones = new Zones(user.zone);
    const check = () => {
      const [since, now] = [checked.current, Date.now()];
      checked.current = now;
      for (const each of data.occurrences.filter((one) => standingOf(one, user) !== 'cal-off')) {
        const times = each.reminders.map((n) => zones.instant(each.span.start) - n * MINUTE);
        if (!times.some((time) => time > since && time <= now)) continue;
        const title = each.title || t('calendar-untitled');
        const when = words.span(each.from, each.to, each.span.start.isDate);
        toast(t('calendar-reminder', { title, when }), { tone: 'info' });
        if (
          'Notification' in window &&
          Notification.permission === 'granted' &&
          !document.hasFocus()
        ) {
          new Notification(title, { body: when, tag: each.key });
        }
      }
    };
    const timer = setInterval(check, CHECK_MS);
    return () => clearInterval(timer);
  }, [data, user, t, words]);
}
