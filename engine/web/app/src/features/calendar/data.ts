// Reads events from the server, which expands recurrence (RFC 4791 §7.8, §9.6.5).

import * as Dav from '@/dav/client';
import type { Collection, Stored } from '@/dav/client';
import type { Component } from '@/dav/lines';
import { useFormat } from '@/i18n';
import { useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { eventsOf, isPrivate, parseCalendar, readEvent, TEXTS, type Details } from './event';
import { contains, expanded, having, holdsEvents, query, range } from './queries';
import type { User } from './series';
import { DAY } from './time';
import { Zones } from './zones';

/** How often the page asks whether another program has changed a calendar. */
const POLL_MS = 20_000;
/** How far ahead a search looks for the next occurrence of a series. */
const SEARCH_AHEAD = 366 * DAY;
const RESULTS_MAX = 200;

export interface Occurrence extends Details {
  key: string;
  href: string;
  etag: string;
  calendar: Collection;
  /** As the user's clock shows them. */
  from: number;
  to: number;
}

export const useCalendars = () =>
  useQuery({
    queryKey: ['dav', 'calendars'],
    queryFn: () => Dav.listCollections('calendars'),
    refetchInterval: POLL_MS,
  });

export function useUser() {
  const {
    data: principal,
    error,
    refetch,
  } = useQuery({
    queryKey: ['principal'],
    queryFn: () => Dav.readPrincipal(),
    staleTime: 60_000,
  });
  const zone = useFormat().timeZone ?? new Intl.DateTimeFormat().resolvedOptions().timeZone;
  const data = useMemo<User | undefined>(
    () => principal && { ...principal, email: principal.addresses[0] ?? '', zone },
    [principal, zone],
  );
  return { data, error, refetch };
}

/** The person as whom the user acts in a calendar: the owner of a shared one, and nobody in a subscription. */
export function userIn({ owner, subscription }: Collection, user: User): User {
  const addresses = subscription ? [] : owner;
  return addresses ? { ...user, name: '', email: addresses[0] ?? '', addresses } : user;
}

/** Whether an object is somebody else's private one, of which the server shows only the times. */
export const isVeiled = ({ owner }: Collection, object: Component) =>
  Boolean(owner) && object.children.some(isPrivate);

export function occurrences({ href, etag, text }: Stored, calendar: Collection, local: string) {
  const object = parseCalendar(text);
  const zones = new Zones(local, object);
  return eventsOf(object).map((event): Occurrence => {
    const details = readEvent(event, zones);
    return {
      ...{ ...details, href, etag, calendar, key: `${href} ${details.recurrenceId?.wall ?? ''}` },
      from: zones.localWall(details.span.start),
      to: zones.localWall(details.span.end),
    };
  });
}

export const overlaps = (each: Occurrence, from: number, to: number) =>
  each.from < to && (each.to > from || each.from === from);
const inOrder = (a: Occurrence, b: Occurrence) => a.from - b.from || b.to - a.to;

/** The occurrences between two local times. `skipped` counts series that repeat too often. */
export async function readRange(calendars: Collection[], from: number, to: number, zone: string) {
  // A day more on each side covers every zone in which the server may place a date.
  const [filter, expand] = ['time-range', 'expand'].map((name) =>
    range(name, from - DAY, to + DAY),
  );
  const asked = calendars.filter(holdsEvents);
  const answers = await Promise.all(
    asked.map((each) => query(each, having('VEVENT', filter), expand)),
  );
  const found = answers.flatMap(({ objects }, index) =>
    objects.flatMap((object) => occurrences(object, asked[index], zone)),
  );
  return {
    occurrences: found.filter((each) => overlaps(each, from, to)).sort(inOrder),
    skipped: answers.flatMap(({ failed }) => failed).length,
  };
}

/** The occurrences of some objects of a calendar between two instants. */
export async function expand(
  calendar: Collection,
  hrefs: string[],
  from: number,
  to: number,
  zone: string,
) {
  if (hrefs.length === 0) return [];
  const { objects } = await expanded(calendar, hrefs, from, to);
  return objects.flatMap((object) => occurrences(object, calendar, zone)).sort(inOrder);
}

/** One occurrence of each event that has a text: the next, or else the first. */
export async function searchEvents(calendars: Collection[], text: string, zone: string) {
  const inCalendar = async (calendar: Collection) => {
    const filters = TEXTS.map(([, name]) => contains(name, text, 'vnd-estafette;search'));
    const answers = await Promise.all(
      filters.map((filter) => query(calendar, having('VEVENT', filter))),
    );
    const objects = new Map(answers.flatMap((answer) => answer.objects).map((o) => [o.href, o]));
    const series = [...objects.values()].filter((each) => /^(RRULE|RDATE)/im.test(each.text));
    const hrefs = series.slice(0, RESULTS_MAX).map(({ href }) => href);
    const ahead = await expand(calendar, hrefs, Date.now(), Date.now() + SEARCH_AHEAD, zone);
    return [...objects.values()].flatMap(
      (object) =>
        ahead.find(({ href }) => href === object.href) ??
        occurrences(object, calendar, zone).slice(0, 1),
    );
  };
  const found = (await Promise.all(calendars.filter(holdsEvents).map(inCalendar))).flat();
  const distance = ({ from }: Occurrence) => Math.abs(from - Date.now());
  const nearest = found.sort((a, b) => distance(a) - distance(b)).slice(0, RESULTS_MAX);
  return { occurrences: nearest.sort(inOrder), skipped: 0 };
}

export const readAll = async (calendar: Collection) => (await query(calendar)).objects;

/** An object with the calendar that it lies in. */
export interface Copy {
  calendar: Collection;
  stored: Stored;
}
