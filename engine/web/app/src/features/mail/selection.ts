// The keyboard cursor and the selection (decision 113).
//
// Both hold the IDs of emails. An index only says where the next movement begins, and never decides
// what an action applies to.

import { translate } from '@/i18n';
import { createStore } from '@/store';
import { toast } from '@/ui';
import { emailOf, threadOf, version } from './cache';
import type { List } from './list';
import { resultsAt, resultsOfEach, snapshotOf, type Snapshot } from './snapshot';

interface Cursor {
  /** The place where its row was last seen. */
  index: number;
  /** Undefined until the row at `index` has been read. */
  row?: { id: string; emails: Snapshot };
  /** Grows whenever the list is to scroll to the cursor. */
  moves: number;
}

export const cursor = createStore<Cursor>({ index: 0, moves: 0 });

export function placeCursor(list: List, index: number, scrolls = true) {
  const [id, moves] = [list.idAt(index), cursor.get().moves + Number(scrolls)];
  cursor.set({ index, moves, row: id ? { id, emails: snapshotOf(list, [id]) } : undefined });
}

/** The index of the cursor, or -1 if its row has left the list or is far from the visible rows. */
export function cursorIndex(list: List) {
  const { index, row } = cursor.get();
  return row ? list.indexOf(row.id) : Math.min(index, list.count - 1);
}

/** The email of the row under the cursor, if that row can be shown. */
export function cursorId(list: List) {
  const id = cursor.get().row && list.idAt(cursorIndex(list));
  return id && emailOf(id) ? id : undefined;
}

/** Keeps the cursor on its row after the list has changed. */
export function followCursor(list: List) {
  const [before, index] = [cursor.get(), cursorIndex(list)];
  if (!before.row && list.idAt(index)) placeCursor(list, index, false);
  else if (index >= 0 && index !== before.index) cursor.set({ ...before, index });
}

/** The index that lies some rows from the cursor, or from the gap that its row has left. */
export function indexFromCursor(list: List, rows: number) {
  const [{ index, row }, current] = [cursor.get(), cursorIndex(list)];
  const gap = row && rows > 0 && list.hasLost(row.id) ? 1 : 0;
  return Math.max(0, Math.min(list.count - 1, (current < 0 ? index - gap : current) + rows));
}

interface Part {
  rows: string[];
  emails: Snapshot;
}

/** One gesture of the user. */
interface Step extends Part {
  kind: 'add' | 'remove' | 'range' | 'all';
  /** The number of its rows that are still being read. */
  missing?: number;
  /** Whether one of those rows is at an index. It is shown as selected when it scrolls into view. */
  isMissing?: (index: number) => boolean;
  /** Whether it removes a row that an earlier step had not read yet. */
  removesMissing?: boolean;
}

interface Selection {
  steps: Step[];
  /** The result of the steps. Each row is named by the email that it showed when it was chosen. */
  rows: ReadonlySet<string>;
  /** The row from which Shift extends. */
  anchor?: { id: string; index: number };
}

export const selection = createStore<Selection>({ steps: [], rows: new Set() });

function combine(steps: Step[], parts: string[][]) {
  const ids = new Set<string>();
  steps.forEach(({ kind }, index) => {
    for (const id of parts[index]) ids[kind === 'remove' ? 'delete' : 'add'](id);
  });
  return ids;
}

function select(steps: Step[], anchor?: Selection['anchor']) {
  const rows = combine(
    steps,
    steps.map((step) => step.rows),
  );
  const isEmpty =
    rows.size === 0 && steps.at(-1)?.kind === 'remove' && !steps.some(({ missing }) => missing);
  selection.set({ steps: isEmpty ? [] : steps, rows, anchor });
}

export const clearSelection = () => select([]);

/** Whether the user has selected rows, even if they have left the list since. */
export const hasSelection = () => selection.get().steps.length > 0;

const namesOf = (list: List, id: string) => (list.query.collapseThreads && threadOf(id)) || [id];

export function isSelected(list: List, id: string) {
  const [{ steps, rows }, names] = [selection.get(), namesOf(list, id)];
  if (names.some((name) => rows.has(name))) return true;
  const reading = steps.findLastIndex((step) => step.missing && step.isMissing?.(list.indexOf(id)));
  const removes = (step: Step) =>
    step.kind === 'remove' && names.some((name) => step.rows.includes(name));
  return reading >= 0 && !steps.slice(reading).some(removes);
}

/** Whether an index is outside the present window. An unknown row inside it has only just arrived. */
function outsideWindow(list: List) {
  const rows = list.between(0, Infinity);
  const start = list.indexOf(rows[0]);
  return (index: number) => index < start || index >= start + rows.length;
}

let counted: { chosen?: Selection; at?: number; lost: string[] } = { lost: [] };

/** The selected rows that have left the list. */
function lostRows(list: List) {
  const [chosen, at] = [selection.get(), version.get()];
  if (counted.chosen !== chosen || counted.at !== at) {
    counted = { chosen, at, lost: [...chosen.rows].filter((id) => list.hasLost(id)) };
  }
  return counted.lost;
}

export function selectedCount(list: List) {
  const { steps, rows } = selection.get();
  const count = steps.reduce((sum, { missing = 0 }) => sum + missing, rows.size);
  const reading = steps.findIndex((step) => step.missing);
  const spared = reading < 0 ? [] : steps.slice(reading).filter((step) => step.removesMissing);
  return Math.min(list.count, count - spared.length - lostRows(list).length);
}

/** The emails of rows that have left a filter or a search unnoticed, outside the window. */
async function noLongerMatching(list: List, rows: ReadonlySet<string>) {
  if (list.folderId && !list.isFiltered) return [];
  const distant = [...rows].filter((id) => list.indexOf(id) < 0);
  if (distant.length === 0) return [];
  const results = list.merge
    ? (await resultsOfEach(list.merge)).flat()
    : await resultsAt(list.queryState, { filter: list.query.filter });
  const matching = new Set(results);
  const gone = distant.filter((id) => !matching.has(id));
  return snapshotOf(list, gone)();
}

/** The emails of the selected rows that are in the list at this moment. */
export function selectedEmails(list: List): Snapshot {
  const [{ steps, rows }, lost] = [selection.get(), lostRows(list)];
  // It is read once, because a dialog's first change may take the emails out of the search.
  let gone: string[] | undefined;
  return async () => {
    const ids = combine(steps, await Promise.all(steps.map((step) => step.emails())));
    for (const id of lost.flatMap((row) => namesOf(list, row))) ids.delete(id);
    gone ??= await noLongerMatching(list, rows);
    for (const id of gone) ids.delete(id);
    return [...ids];
  };
}

const partOf = (list: List, rows: string[], state?: string): Part => ({
  rows,
  emails: snapshotOf(list, rows, state),
});

export function toggleRow(list: List, index: number) {
  const id = list.idAt(index);
  if (!id) return;
  const rows = namesOf(list, id);
  const removesMissing = !rows.some((name) => selection.get().rows.has(name));
  const step: Step = isSelected(list, id)
    ? { kind: 'remove', rows, emails: snapshotOf(list, [id]), removesMissing }
    : { kind: 'add', ...partOf(list, [id]) };
  select([...selection.get().steps, step], { id, index });
  placeCursor(list, index);
}

/** Shows the known rows of a step at once, and the others when they have been read. */
async function addStep(known: Omit<Step, 'emails'>, whole: Promise<Part>) {
  const step: Step = { ...known, emails: async () => (await whole).emails() };
  const replace = (by: Step[]) => {
    const { steps, anchor } = selection.get();
    if (steps.includes(step))
      select(
        steps.flatMap((one) => (one === step ? by : one)),
        anchor,
      );
  };
  select([...selection.get().steps, step], selection.get().anchor);
  try {
    replace([{ ...step, rows: (await whole).rows, missing: 0 }]);
  } catch (error) {
    // Without a selection, the next key would act on the row under the cursor.
    replace([{ kind: step.kind, rows: [], emails: async () => [] }]);
    throw error;
  }
}

export async function selectAll(list: List) {
  const [{ query, queryState, count }, rows] = [list, list.between(0, Infinity)];
  if (rows.length === 0) return;
  if (list.isWhole) return select([{ kind: 'all', ...partOf(list, rows) }]);
  const read = async (): Promise<Part> => {
    if (list.merge) return partOf(list, [...rows, ...(await resultsOfEach(list.merge)).flat()]);
    if (list.isFiltered) {
      // A row also stands for those emails of its conversation that do not pass the filter.
      const all = new Set([...rows, ...(await resultsAt(queryState, query))]);
      return partOf(list, [...all], queryState);
    }
    const [emails, threads] = await Promise.all([
      resultsAt(queryState, { filter: query.filter }),
      query.collapseThreads ? resultsAt(queryState, query) : undefined,
    ]);
    return { rows: [...rows, ...(threads ?? emails)], emails: async () => emails };
  };
  clearSelection();
  const [missing, isMissing] = [count - rows.length, outsideWindow(list)];
  await addStep({ kind: 'all', rows, missing, isMissing }, read());
}

/** Reads the rows from one email to another, or to the first or the last row. */
async function readRange(list: List, from: string, to: string | 0 | -1) {
  const { query, queryState } = list;
  const endsIn = (ids: string[]) => [
    ids.indexOf(from),
    typeof to === 'string' ? ids.indexOf(to) : to,
  ];
  const all = list.merge
    ? await list.merge.sorted(await resultsOfEach(list.merge))
    : await resultsAt(queryState, query, (ids) => !endsIn(ids).includes(-1));
  const ends = to === -1 ? [all.indexOf(from), all.length] : endsIn(all);
  if (ends.includes(-1)) toast(translate('wm-list-changed'), { tone: 'warning' });
  const rows = ends.includes(-1) ? [] : all.slice(Math.min(...ends), Math.max(...ends) + 1);
  return partOf(list, rows, queryState);
}

/** Selects the rows from the anchor to an index, in place of the previous range. */
export async function extendTo(list: List, index: number) {
  const [before, { row, index: place }] = [selection.get(), cursor.get()];
  const end = list.idAt(index) ?? (index === 0 ? 0 : index === list.count - 1 ? -1 : undefined);
  if (end === undefined) return;
  const anchor = (hasSelection() && before.anchor) || (row && { id: row.id, index: place });
  const from = anchor ? list.indexOf(anchor.id) : -1;
  // A reply moves its conversation away from the place where the user began.
  if (!anchor || list.hasLost(anchor.id) || (from >= 0 && list.idAt(from) !== anchor.id)) {
    if (typeof end !== 'string') return;
    select([...before.steps, { kind: 'add', ...partOf(list, [end]) }], { id: end, index });
    return placeCursor(list, index);
  }
  const isReplaced = ['range', 'all'].includes(before.steps.at(-1)?.kind ?? '');
  const steps = isReplaced ? before.steps.slice(0, -1) : before.steps;
  const [first, last] = [from < 0 ? anchor.index : from, index].sort((a, b) => a - b);
  const rows = list.between(first, last);
  placeCursor(list, index);
  if (from >= 0 && typeof end === 'string') {
    return select([...steps, { kind: 'range', ...partOf(list, rows) }], anchor);
  }
  select(steps, anchor);
  const known = [...new Set([anchor.id, ...rows])];
  const missing = last - first + 1 - known.length;
  const isOutside = outsideWindow(list);
  const isMissing = (at: number) => at >= first && at <= last && isOutside(at);
  await addStep(
    { kind: 'range', rows: known, missing, isMissing },
    readRange(list, anchor.id, end),
  );
}
