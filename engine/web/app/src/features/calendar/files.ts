// iCalendar files, which hold many objects, while a calendar stores one for each UID.

import * as Dav from '@/dav/client';
import * as L from '@/dav/lines';
import type { Component } from '@/dav/lines';
import { newCalendar, startOf } from './event';

const KINDS = ['VEVENT', 'VTODO', 'VJOURNAL'];

const zonesUsedBy = ({ lines, children }: Component): string[] => [
  ...lines.map((line) => L.param(line, 'TZID')),
  ...children.flatMap(zonesUsedBy),
];

const zonesByName = (calendars: Component[]) =>
  new Map(
    calendars
      .flatMap((calendar) => L.childrenOf(calendar, 'VTIMEZONE'))
      .map((zone) => [L.textOf(zone, 'TZID'), zone]),
  );

/**
 * One object for each UID and for each item that has none, with the zones that it uses and without
 * METHOD (RFC 4791 §4.1).
 */
export function splitFile(text: string): Component[] {
  const calendars = L.parse(text).filter(({ name }) => name === 'VCALENDAR');
  const zones = zonesByName(calendars);
  const byUid = new Map<string | Component, Component[]>();
  for (const item of calendars.flatMap(({ children }) => children)) {
    if (!KINDS.includes(item.name)) continue;
    const key = L.valueOf(item, 'UID') || item;
    const items = byUid.get(key) ?? [];
    byUid.set(key, items);
    items.push(item);
  }
  return [...byUid.values()].map((items) => {
    const used = [...new Set(items.flatMap(zonesUsedBy))].flatMap((name) => zones.get(name) ?? []);
    return newCalendar(...used, ...items);
  });
}

/** One file with all objects, and each zone once. */
export function joinFile(name: string, calendars: Component[]) {
  // Of several definitions of a zone, the one that reaches furthest back serves all events.
  const since = (zone: Component) => zone.children.map((c) => L.valueOf(c, 'DTSTART')).sort()[0];
  const zones = new Map<string, Component>();
  for (const [id, zone] of calendars.flatMap((calendar) => [...zonesByName([calendar])])) {
    const other = zones.get(id);
    if (!other || since(zone) < since(other)) zones.set(id, zone);
  }
  const items = calendars.flatMap(({ children }) => children.filter((c) => c.name !== 'VTIMEZONE'));
  const file = { ...newCalendar(), children: [...zones.values(), ...items] };
  L.setText(file, 'X-WR-CALNAME', name);
  return L.serialize(file);
}

/** Whether the preview of an import would lack the object's UID or its date. */
const isUnreadable = ({ children }: Component) =>
  children.some(
    (item) =>
      KINDS.includes(item.name) &&
      (!L.valueOf(item, 'UID') || (L.first(item, 'DTSTART') && !startOf(item))),
  );

/** Files with the objects, each of at most `maxBytes` unless one object alone has more. */
function batches(objects: Component[], maxBytes: number) {
  const groups: Component[][] = [];
  let room = 0;
  for (const object of objects) {
    const size = new Blob([L.serialize(object)]).size;
    if (size > room) [groups[groups.length], room] = [[], maxBytes];
    groups[groups.length - 1].push(object);
    room -= size;
  }
  return groups.map((group) => joinFile('', group));
}

/**
 * The objects of a file, after the server has repaired those that the page cannot read. One that is
 * beyond repair stays as it is, so that storing it reports the reason.
 */
export async function readFile(text: string, maxBytes: number) {
  const objects = splitFile(text);
  const parts = [objects.filter((object) => !isUnreadable(object))];
  for (const batch of batches(objects.filter(isUnreadable), maxBytes)) {
    const repaired = await Dav.repair(batch, 'utf-8').catch((error: unknown) => {
      if (Dav.hasCode(error, 'dav-invalid') || Dav.hasCode(error, 'too-large')) return batch;
      throw error;
    });
    parts.push(splitFile(repaired));
  }
  return parts.flat();
}
