// The reports on calendars (RFC 4791 §7.8, §7.9). The reminders use them on every screen, so this
// module needs neither time zones nor messages.

import * as Dav from '@/dav/client';
import type { Collection } from '@/dav/client';
import { stamp } from '@/dav/clock';

export const holdsEvents = ({ components }: Collection) => components.includes('VEVENT');
export const holdsTasks = ({ components }: Collection) => components.includes('VTODO');

/** A `time-range` or an `expand` between two instants. */
export const range = (name: string, from: number, to: number) =>
  `<C:${name} start="${stamp(from)}" end="${stamp(to)}"/>`;

export const having = (component: string, filter = '') =>
  `<C:comp-filter name="${component}">${filter}</C:comp-filter>`;

export const contains = (name: string, text: string, collation: string) =>
  `<C:prop-filter name="${name}"><C:text-match collation="${collation}">` +
  `${Dav.escapeXml(text)}</C:text-match></C:prop-filter>`;

const properties = (expand: string) =>
  `<D:prop><D:getetag/><C:schedule-tag/><C:calendar-data>${expand}</C:calendar-data></D:prop>`;

/** The objects that pass a filter. A calendar that is no longer shared has none. */
export async function query(calendar: Collection, filter = '', expand = '', options?: Dav.Options) {
  const filters = `<C:filter>${having('VCALENDAR', filter)}</C:filter>`;
  const body = Dav.xml('C:calendar-query', properties(expand) + filters);
  const answer = await Dav.unlessWithdrawn(calendar, Dav.report(calendar.href, body, '1', options));
  return answer ?? { objects: [], failed: [] };
}

/** Some objects, each with its occurrences between two instants in place of its rules. */
export function expanded(calendar: Collection, hrefs: string[], from: number, to: number) {
  const wanted = hrefs.map((href) => `<D:href>${Dav.escapeXml(href)}</D:href>`).join('');
  const body = Dav.xml('C:calendar-multiget', properties(range('expand', from, to)) + wanted);
  return Dav.report(calendar.href, body);
}
