// How an event appears in the grid and in the agenda.

import type { Translate } from '@/i18n';
import { userIn, type Occurrence } from './data';
import { standingOf } from './event';
import type { User } from './series';

const CLASSES = {
  '': '',
  CANCELLED: 'cal-off',
  DECLINED: 'cal-off',
  DELEGATED: 'cal-off',
  TENTATIVE: 'cal-maybe',
  'NEEDS-ACTION': 'cal-unsure',
};

/** The title repeats the meaning of the class in words, for those who cannot see it. */
export function looksOf(t: Translate, event: Occurrence, user: User) {
  const standing = standingOf(event, userIn(event.calendar, user).addresses);
  const isHidden = Boolean(event.calendar.owner) && event.isPrivate;
  const name = isHidden ? t('calendar-private') : event.title || t('calendar-untitled');
  const title = standing ? `${name} (${t(`calendar-look-${standing.toLowerCase()}`)})` : name;
  return { title, isHidden, className: CLASSES[standing] };
}
