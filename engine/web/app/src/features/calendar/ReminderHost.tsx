// Watches the user's own calendars for reminders, behind every screen.
//
// This module is small: the script for time zones and the messages load only if an event has an
// alarm. Every request renews the session, so the page polls only while the user is at it.

import { ApiError, isOffline } from '@/api';
import { changeCount, isOwn, listCollections, readPrincipal } from '@/dav/client';
import { DAY, HOUR, MINUTE } from '@/dav/clock';
import { useFormat, type Format } from '@/i18n';
import { useEffect } from 'react';
import { having, holdsEvents, query, range } from './queries';
import type { Reminder } from './reminders';

const CHECK_MS = 10_000;
/** How often the page asks whether another program has changed a calendar. */
const POLL_MS = 5 * MINUTE;
/** Covers the earliest reminder that the form offers, which is a week ahead. */
const AHEAD = 9 * DAY;
/** After this time, unchanged calendars are read again, because further days have come near. */
const KEPT_MS = 6 * HOUR;
const INPUTS = ['pointerdown', 'keydown', 'focus'];
const BACKGROUND = { inBackground: true };

interface Known {
  tags: string;
  readAt: number;
  reminders: Reminder[];
}

const NOTHING: Known = { tags: '', readAt: 0, reminders: [] };

async function read(known: Known, zone: string): Promise<Known> {
  const calendars = (await listCollections('calendars', BACKGROUND))
    .filter(isOwn)
    .filter(holdsEvents);
  const [tags, readAt] = [calendars.map(({ href, tag }) => href + tag).join(), Date.now()];
  if (tags === known.tags && readAt - known.readAt < KEPT_MS) return known;
  const [times, expand] = ['time-range', 'expand'].map((name) =>
    range(name, readAt - DAY, readAt + AHEAD),
  );
  const filter = having('VEVENT', times + having('VALARM'));
  const answers = await Promise.all(
    calendars.map((each) => query(each, filter, expand, BACKGROUND)),
  );
  if (answers.every(({ objects }) => objects.length === 0)) return { tags, readAt, reminders: [] };
  const [{ remindersIn }, { addresses }] = await Promise.all([
    import('./reminders'),
    readPrincipal(BACKGROUND),
  ]);
  const reminders = answers.flatMap(({ objects }, index) =>
    objects.flatMap((object) => remindersIn(object, calendars[index], addresses, zone)),
  );
  return { tags, readAt, reminders };
}

/** Starts watching, and returns the function that stops it. */
function watch(format: Format) {
  const zone = format.timeZone ?? new Intl.DateTimeFormat().resolvedOptions().timeZone;
  const stop = new AbortController();
  let [known, askedAt, changes, isAttended] = [NOTHING, 0, changeCount.get(), true];
  let timer: ReturnType<typeof setTimeout> | undefined;
  const update = async () => {
    if (isOffline.get()) return;
    [askedAt, changes, isAttended] = [Date.now(), changeCount.get(), false];
    known = await read(known, zone).catch((error: unknown) => {
      if (error instanceof ApiError && error.status === 401) return NOTHING;
      // What is known still serves, and the next poll tries again.
      isAttended = true;
      return known;
    });
  };
  const check = async () => {
    if (changes !== changeCount.get() || (isAttended && Date.now() - askedAt >= POLL_MS))
      await update();
    if (known.reminders.length === 0) return;
    const { isAnyWaiting, announce } = await import('./reminders');
    if (!isAnyWaiting(known.reminders)) return;
    // The event may have been cancelled or moved since the last poll.
    if (Date.now() - askedAt >= CHECK_MS) await update();
    if (!stop.signal.aborted) await announce(known.reminders, format);
  };
  const run = async () => {
    await check().catch(() => undefined);
    if (!stop.signal.aborted) timer = setTimeout(run, CHECK_MS);
  };
  for (const input of INPUTS)
    addEventListener(input, () => (isAttended = true), { signal: stop.signal });
  void run();
  return () => (stop.abort(), clearTimeout(timer));
}

export default function ReminderHost() {
  const format = useFormat();
  useEffect(() => watch(format), [format]);
  return null;
}
