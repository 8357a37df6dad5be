// Durations in milliseconds, and UTC times as text. The reminders load this module on every screen,
// so it stays apart from the parsers.

export const MINUTE = 60_000;
export const HOUR = 60 * MINUTE;
export const DAY = 24 * HOUR;

/** A time in the form `20260301T093000Z`. */
export const stamp = (ms = Date.now()) => new Date(ms).toISOString().replace(/[-:]|\.\d+/g, '');
