// Calendar days (`2026-03-01`) in the user's time zone, and the times at which they begin.

const HOUR_MS = 3600 * 1000;
const QUARTER_MS = HOUR_MS / 4;

/** The day on which a time falls, or '' for none. */
export function dayOf(ms: number | null | undefined, timeZone?: string) {
  if (ms == null || Number.isNaN(new Date(ms).getTime())) return '';
  const options = { timeZone, year: 'numeric', month: '2-digit', day: '2-digit' } as const;
  const parts = new Intl.DateTimeFormat('en', options).formatToParts(ms);
  const part = (type: string) => parts.find((found) => found.type === type)?.value;
  return `${part('year')}-${part('month')}-${part('day')}`;
}

/** The first moment that is past a bound. Searching copes with a midnight that a zone skips. */
function firstMoment(day: string, timeZone: string | undefined, isPast: (at: string) => boolean) {
  const midnight = Date.parse(`${day}T00:00:00Z`);
  if (Number.isNaN(midnight)) return null;
  let ms = midnight - 15 * HOUR_MS;
  while (ms < midnight + 37 * HOUR_MS && !isPast(dayOf(ms, timeZone))) ms += QUARTER_MS;
  return Math.max(0, ms);
}

export const startOf = (day: string, timeZone?: string) =>
  firstMoment(day, timeZone, (at) => at >= day);

/** The exclusive end of a day. */
export const endOf = (day: string, timeZone?: string) =>
  firstMoment(day, timeZone, (at) => at > day);

/** The last day of a period with an exclusive end. */
export const lastDayOf = (ms: number | null | undefined, timeZone?: string) =>
  dayOf(ms ? ms - 1 : null, timeZone);
