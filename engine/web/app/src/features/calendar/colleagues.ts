// The colleagues whose busy times the calendar shows. Their addresses are in the URL.

import { useSearchParam } from '@/app';
import { useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { PEOPLE_MAX, readBusy, type Period } from './busy';
import { isAddress } from './event';
import type { User } from './series';
import { DAY, MINUTE } from './time';
import { COLORS } from './words';
import { Zones } from './zones';

const POLL_MS = MINUTE;
/** From the end of the list, because the calendars take their colours from its beginning. */
const PALETTE = Object.values(COLORS).reverse();

/** A period as the user's clock shows it. */
export interface Block extends Period {
  email: string;
  color: string;
}

/** `from` and `to` are the wall times of the grid. Nothing is read unless `enabled`. */
export function useColleagues(user: User, from: number, to: number, enabled: boolean) {
  const [listed, setListed] = useSearchParam('busy');
  const emails = useMemo(() => listed.split(' ').filter(isAddress).slice(-PEOPLE_MAX), [listed]);
  const query = useQuery({
    queryKey: ['dav', 'busy', emails, from, to],
    queryFn: () => readBusy(user.email, emails, from - DAY, to + DAY),
    enabled: enabled && emails.length > 0,
    refetchInterval: POLL_MS,
  });
  const { data } = query;
  const { people, blocks } = useMemo(() => {
    const zones = new Zones(user.zone);
    const people = emails.map((email, index) => ({
      ...{ email, color: PALETTE[index % PALETTE.length] },
      isUnknown: data?.has(email) === false,
    }));
    const blocks = people.flatMap(({ email, color }) =>
      (data?.get(email) ?? []).map((each): Block => ({
        ...each,
        email,
        color,
        from: zones.at(each.from).wall,
        to: zones.at(each.to).wall,
      })),
    );
    return { people, blocks };
  }, [data, emails, user.zone]);
  const without = (email: string) => emails.filter((each) => each !== email);
  return {
    ...{ people, blocks, query },
    add: (email: string) => setListed([...without(email), email].join(' ')),
    remove: (email: string) => setListed(without(email).join(' ')),
  };
}

export type Colleagues = ReturnType<typeof useColleagues>;
