// Clock times (`2026-03-01T09:30`) in the user's time zone, which may not be the browser's.

const DAY_MS = 24 * 3600 * 1000;

export function clockTime(ms: number, timeZone?: string) {
  const text = new Date(ms).toLocaleString('sv-SE', { timeZone });
  return text.replace(' ', 'T').slice(0, 16);
}

/** The moment at which the zone's clocks show a time. */
export function momentOf(clock: string, timeZone?: string) {
  const wanted = Date.parse(`${clock}:00Z`);
  if (Number.isNaN(wanted)) return null;
  const corrected = (ms: number) => ms + wanted - Date.parse(`${clockTime(ms, timeZone)}:00Z`);
  // The second step accounts for a change of the offset between the two moments.
  return new Date(corrected(corrected(wanted)));
}

/** The usual choices for sending later. */
export function usualTimes(now: number, timeZone?: string) {
  const today = Date.parse(`${clockTime(now, timeZone).slice(0, 10)}T00:00:00Z`);
  const at = (days: number, time: string) =>
    `${new Date(today + days * DAY_MS).toISOString().slice(0, 10)}T${time}`;
  return {
    morning: at(1, '08:00'),
    afternoon: at(1, '13:00'),
    // On a Sunday, the next Monday is already offered as tomorrow.
    monday: at(8 - new Date(today).getUTCDay(), '08:00'),
  };
}
