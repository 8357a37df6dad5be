// The busy times of colleagues (RFC 6638 §5). The server tells those of nobody else.

import * as Dav from '@/dav/client';
import * as L from '@/dav/lines';
import { randomUuid } from '@/random';
import { newCalendar, parseCalendar } from './event';
import * as T from './time';

/** The most people in one request. The times of further ones count as unknown. */
export const PEOPLE_MAX = 50;

/** Between two instants. */
export interface Period {
  from: number;
  to: number;
  isTentative: boolean;
}

/** The periods by address. A person whose times are unknown is missing. */
type BusyTimes = Map<string, Period[]>;

/** Reads the FREEBUSY properties of an iCalendar text (RFC 5545 §3.8.2.6). */
export function parsePeriods(text: string): Period[] {
  const lines = L.childrenOf(parseCalendar(text), 'VFREEBUSY').flatMap((each) =>
    L.all(each, 'FREEBUSY'),
  );
  return lines.flatMap((line) => {
    const type = L.param(line, 'FBTYPE').toUpperCase();
    return line.value.split(',').flatMap((period) => {
      const [start, end = ''] = period.split('/');
      const [from, length] = [T.parseTime(start)?.wall, T.parseDuration(end)];
      if (from === undefined || type === 'FREE') return [];
      const to = length ? from + length.days + length.exact : (T.parseTime(end)?.wall ?? from);
      return to > from ? { from, to, isTentative: type === 'BUSY-TENTATIVE' } : [];
    });
  });
}

/** Asks as the user `asker`. The event with the UID `except` does not make anybody busy. */
export async function readBusy(
  asker: string,
  people: string[],
  from: number,
  to: number,
  except = '',
) {
  const lines = [
    ...[L.line('UID', randomUuid()), L.line('DTSTAMP', L.stamp())],
    ...[L.line('DTSTART', L.stamp(from)), L.line('DTEND', L.stamp(to))],
    L.line('ORGANIZER', Dav.mailto(asker)),
    ...people.slice(0, PEOPLE_MAX).map((email) => L.line('ATTENDEE', Dav.mailto(email))),
    ...(except ? [L.line('X-CALENDARSERVER-MASK-UID', except)] : []),
  ];
  const request = newCalendar({ name: 'VFREEBUSY', lines, children: [] });
  L.setValue(request, 'METHOD', 'REQUEST');
  const results = await Dav.post(L.serialize(request), { isChange: false });
  const known = results.filter(({ status, text }) => status.startsWith('2.') && text);
  return new Map(known.map(({ email, text }) => [email, parsePeriods(text)])) satisfies BusyTimes;
}

/** How a person with these periods stands between two instants. */
export function availability(periods: Period[] | undefined, from: number, to: number) {
  if (!periods) return 'unknown';
  const met = periods.filter((each) => each.from < Math.max(to, from + 1) && each.to > from);
  if (met.length === 0) return 'free';
  return met.every(({ isTentative }) => isTentative) ? 'tentative' : 'busy';
}
