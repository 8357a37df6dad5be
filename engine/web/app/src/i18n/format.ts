// Numbers, sizes and times in the user's language and time zone.

import { createStore } from '@/store';
import type { Language } from './languages';
import { translateOr, useLanguage } from './messages';

/** An RFC 3339 time, a day (`2026-03-01`), or seconds since 1970. */
export type Moment = string | number | Date;

const zone = createStore<string | undefined>(undefined);

/** Sets the time zone. Without a name that the browser knows, its own zone applies. */
export function setTimeZone(name?: string | null) {
  try {
    zone.set(
      name
        ? new Intl.DateTimeFormat('en', { timeZone: name }).resolvedOptions().timeZone
        : undefined,
    );
  } catch {
    zone.set(undefined);
  }
}

/** Each unit is 1,024 times the one before, as in the server's settings. */
export const sizeUnits = () => translateOr('size-units', 'B KB MB GB TB PB').split(' ');
const TIME_UNITS = [
  ['year', 365 * 86400],
  ['month', 30 * 86400],
  ['day', 86400],
  ['hour', 3600],
  ['minute', 60],
  ['second', 1],
] as const;

export const toDate = (moment: Moment) =>
  new Date(typeof moment === 'number' ? moment * 1000 : moment);

export function createFormat(language: Language, timeZone?: string) {
  // The browser's region decides the order of day and month, if it has the same language.
  const tags = typeof navigator === 'undefined' ? [] : (navigator.languages ?? []);
  const locale = tags.find((tag) => new RegExp(`^${language}-[A-Z]{2}$`).test(tag)) ?? language;
  const number = (value: number, digits = 1) =>
    value.toLocaleString(locale, { maximumFractionDigits: digits });
  const time = (options: Intl.DateTimeFormatOptions) => {
    // Making a formatter takes far longer than using it.
    const formatters: Intl.DateTimeFormat[] = [];
    return (moment: Moment) => {
      const date = toDate(moment);
      if (Number.isNaN(date.getTime())) return String(moment);
      const isDay = typeof moment === 'string' && moment.length === 10;
      const zoned = { ...options, timeZone: isDay ? 'UTC' : timeZone };
      return (formatters[Number(isDay)] ??= new Intl.DateTimeFormat(locale, zoned)).format(date);
    };
  };
  return {
    locale,
    timeZone,
    number,
    percent: (share: number) => share.toLocaleString(locale, { style: 'percent' }),
    size(bytes: number) {
      const power = Math.min(5, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
      return `${number(bytes / 1024 ** power)}\u00a0${sizeUnits()[power] ?? ''}`;
    },
    date: time({ dateStyle: 'medium' }),
    dateTime: time({ dateStyle: 'medium', timeStyle: 'short' }),
    time: time({ timeStyle: 'short' }),
    day: time({ day: 'numeric', month: 'short' }),
    relative(moment: Moment) {
      const seconds = (toDate(moment).getTime() - Date.now()) / 1000;
      if (Number.isNaN(seconds)) return String(moment);
      const [unit, length] = TIME_UNITS.find(([, n]) => Math.abs(seconds) >= n) ?? TIME_UNITS[5];
      // Minutes and seconds are abbreviated, because their names would widen the tables.
      const style = length <= 60 ? 'short' : 'long';
      const words = new Intl.RelativeTimeFormat(locale, { numeric: 'auto', style });
      return words.format(Math.abs(seconds) < 10 ? 0 : Math.round(seconds / length), unit);
    },
    duration(seconds: number) {
      const [unit, length] = TIME_UNITS.slice(2).find(([, n]) => seconds >= n) ?? TIME_UNITS[5];
      const options = { style: 'unit', unit, unitDisplay: 'long' } as const;
      return Math.round(seconds / length).toLocaleString(locale, options);
    },
    list: (items: string[]) => new Intl.ListFormat(locale).format(items),
  };
}

export type Format = ReturnType<typeof createFormat>;

const formats: Record<string, Format> = {};

export function useFormat(): Format {
  const [language, timeZone] = [useLanguage(), zone.use()];
  return (formats[`${language} ${timeZone}`] ??= createFormat(language, timeZone));
}
