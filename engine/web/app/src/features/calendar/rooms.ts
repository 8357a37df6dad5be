// The rooms that a meeting can invite, and the report of their answers.

import * as Dav from '@/dav/client';
import * as L from '@/dav/lines';
import { translate } from '@/i18n';
import { toast } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { eventsOf, parseCalendar, readPerson, type Address, type Person } from './event';

/** A room answers within a moment, unless a node has failed. */
const [POLL_MS, POLLS_MAX] = [400, 25];
const NONE: Address[] = [];

/** The list is empty while it is unknown. A room can still be typed as a guest. */
export const useRooms = () =>
  useQuery({ queryKey: ['rooms'], queryFn: Dav.listRooms, staleTime: 60_000 }).data ?? NONE;

/** The lines of each room in the components of a meeting. */
function roomsIn(text: string) {
  const events = eventsOf(parseCalendar(text)).filter(
    (event) => !/^CANCELLED$/i.test(L.valueOf(event, 'STATUS')),
  );
  const rooms = new Map<string, Person[]>();
  for (const line of events.flatMap((event) => L.all(event, 'ATTENDEE')).map(readPerson)) {
    if (line.isRoom) rooms.set(line.email, [...(rooms.get(line.email) ?? []), line]);
  }
  return [...rooms.values()];
}

const isOpen = ({ answer }: Person) => answer === 'NEEDS-ACTION';

function report(lines: Person[]) {
  const room = lines[0].name || lines[0].email;
  const count = lines.filter(({ answer }) => answer === 'DECLINED').length;
  if (count === 0 && !lines.some(isOpen)) return toast(translate('calendar-room-booked', { room }));
  const state = lines.some(isOpen) ? 'silent' : count === lines.length ? 'taken' : 'partly';
  toast(translate(`calendar-room-${state}`, { room, count }), { tone: 'warning', stays: true });
}

async function awaitAnswers(href: string) {
  for (let poll = 1; ; poll++) {
    await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    const rooms = roomsIn((await Dav.read(href)).text);
    if (poll === POLLS_MAX || !rooms.flat().some(isOpen)) return rooms;
  }
}

/** Tells the organizer what the rooms of a meeting that it has just stored have answered. */
export function reportRooms({ href, text = '' }: Dav.Change) {
  if (roomsIn(text).length === 0) return;
  // The event shows the answers in any case, so a failure to read it is not reported.
  Dav.changing(() => awaitAnswers(href)).then(
    (rooms) => rooms.forEach(report),
    () => undefined,
  );
}
