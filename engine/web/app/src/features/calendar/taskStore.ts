// Reads the tasks from the server, and stores the user's changes to them.

import { ApiError } from '@/api';
import * as Dav from '@/dav/client';
import type { Collection } from '@/dav/client';
import { first, serialize, type Component } from '@/dav/lines';
import { translate } from '@/i18n';
import { confirm, toast } from '@/ui';
import { isVeiled, type Copy } from './data';
import { parseCalendar, recurrenceIdOf } from './event';
import { expanded, having, query } from './queries';
import * as K from './task';
import { DAY, type Time } from './time';
import { Zones } from './zones';

/** How far ahead the next occurrence is looked for. The second span covers a 29 February. */
const SEARCH_SPANS = [40 * DAY, 9 * 366 * DAY];
const PARALLEL = 5;

export interface Task extends Copy, K.Subject, ReturnType<typeof K.readTask> {
  /** As the user's clock shows it. Infinity for a task without a date. */
  dueAt: number;
  /** It is somebody else's private task. */
  isHidden: boolean;
}

/** The first open occurrence of a repeating task that passes a test. */
async function findOpen(
  { calendar, stored, object, zones }: Copy & K.Subject,
  isWanted: (id: Time) => boolean,
) {
  const anchor = zones.instant(K.anchorOf(K.masterOf(object)) as Time);
  const ids = K.itemsOf(object).flatMap((item) => recurrenceIdOf(item) ?? []);
  const latest = Math.max(anchor, ...ids.map((id) => zones.instant(id)));
  for (const span of SEARCH_SPANS) {
    const [answer] = (await expanded(calendar, [stored.href], anchor - 2 * DAY, latest + span))
      .objects;
    if (!answer) throw new ApiError(422, { code: 'tasks-no-next' });
    const found = K.openIn(parseCalendar(answer.text)).find(isWanted);
    if (found) return found;
  }
  return undefined;
}

async function toTask(copy: Copy, zone: string): Promise<Task> {
  const object = parseCalendar(copy.stored.text);
  const subject: Copy & K.Subject = { ...copy, object, zones: new Zones(zone, object) };
  let isOver = false;
  if (K.hasExceptions(object) && !K.isClosed(K.masterOf(object))) {
    try {
      subject.recurrenceId = await findOpen(subject, () => true);
      isOver = !subject.recurrenceId;
    } catch (error) {
      // One rule that the server cannot follow must not hide the other tasks.
      if (!Dav.hasCode(error, 'tasks-no-next')) throw error;
    }
  }
  const task = K.readTask(subject);
  return {
    ...{
      ...subject,
      ...task,
      isDone: task.isDone || isOver,
      isHidden: isVeiled(copy.calendar, object),
    },
    dueAt: task.due ? subject.zones.localWall(task.due) : Infinity,
  };
}

/** All tasks of some calendars, by due date and then by title. */
export async function readTasks(calendars: Collection[], zone: string) {
  const inCalendar = async (calendar: Collection) =>
    (await query(calendar, having('VTODO'))).objects.map((stored) => ({ calendar, stored }));
  const copies = (await Promise.all(calendars.map(inCalendar))).flat();
  const tasks: Task[] = [];
  for (let at = 0; at < copies.length; at += PARALLEL) {
    tasks.push(
      ...(await Promise.all(copies.slice(at, at + PARALLEL).map((copy) => toTask(copy, zone)))),
    );
  }
  return tasks.sort((a, b) => a.dueAt - b.dueAt || a.title.localeCompare(b.title));
}

export const reread = async ({ calendar, stored, zones }: Task) =>
  toTask({ calendar, stored: await Dav.read(stored.href) }, zones.local);

/** A task with an organizer is mailed like a meeting, and what was mailed cannot be undone. */
export const isAssigned = ({ object }: Task) => Boolean(first(K.masterOf(object), 'ORGANIZER'));

async function store(task: Task, object: Component | undefined, text: string) {
  const undo = await Dav.commit([Dav.update(task.stored, object && serialize(object))]);
  toast(text, isAssigned(task) ? {} : { undo });
}

export const add = (fields: K.Fields, calendar: string, zone: string) =>
  Dav.commit([Dav.creation(calendar, serialize(K.create(fields, zone)))]);

export async function setDone(task: Task, isDone: boolean) {
  if (!isDone) return store(task, K.reopen(task), translate('tasks-reopened'));
  const { recurrenceId, zones, object } = task;
  const current = task.repeats && (recurrenceId ?? K.anchorOf(K.masterOf(object)));
  const next = current
    ? await findOpen(task, (id) => zones.instant(id) !== zones.instant(current))
    : undefined;
  return store(
    task,
    K.complete(task, next),
    translate(next ? 'tasks-advanced' : 'tasks-completed'),
  );
}

export async function save(task: Task, changes: Partial<K.Fields>, into: string) {
  const { stored, calendar } = task;
  const isChanged = Object.keys(changes).length > 0;
  if (into === calendar.href) {
    return isChanged ? store(task, K.change(task, changes), translate('saved')) : undefined;
  }
  await Dav.changing(async () => {
    if (isChanged) await Dav.write(Dav.update(stored, serialize(K.change(task, changes))));
    await Dav.move(stored.href, into);
  });
  toast(translate('saved'));
}

/** Deletes a task with all its occurrences. Returns false if the user declines. */
export async function remove(task: Task) {
  const question = { title: translate('tasks-delete-title'), body: translate('calendar-mails') };
  if (isAssigned(task) && !(await confirm({ ...question, action: translate('delete') })))
    return false;
  await store(task, undefined, translate('tasks-deleted'));
  return true;
}
