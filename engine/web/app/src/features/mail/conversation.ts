// Which emails make up a conversation on the screen, and how people and times are named.

import type { Format } from '@/i18n';
import type { Address } from '@/jmap';
import { membersOf, type Summary } from './cache';
import type { View } from './view';

const HALF_YEAR_MS = 182 * 86_400_000;

/** The emails of a conversation. Those in Trash or Junk appear only beside others that are there. */
export function shownMembers({ folders, settings }: View, email: Summary): Summary[] {
  if (!settings.conversations) return [email];
  const aside = folders.filter(({ role }) => role === 'trash' || role === 'junk');
  const hidden = aside.map(({ id }) => id).filter((id) => !email.mailboxIds[id]);
  const isShown = (one: Summary) => Object.keys(one.mailboxIds).some((id) => !hidden.includes(id));
  return membersOf(email).filter(isShown);
}

export const displayName = (address?: Address) => address?.name || address?.email || '';

/** The time for today, the day for recent months, and else the date. */
export function shortTime(f: Format, time: string) {
  if (Math.abs(Date.now() - Date.parse(time)) > HALF_YEAR_MS) return f.date(time);
  const day = f.day(time);
  return day === f.day(new Date()) ? f.time(time) : day;
}
