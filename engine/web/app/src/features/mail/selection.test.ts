// A list of 100,000 emails, in which one email arrives and one leaves before each large query.

import { Results, type Call } from '@/jmap/client';
import { expect, test, vi } from 'vitest';
import { List } from './list';
import { clearSelection, extendTo, isSelected, selectAll } from './selection';
import { selectedCount, selectedEmails, toggleRow } from './selection';

const ALL = Array.from({ length: 100_000 }, (_, n) => `e${n}`);
let [stored, created] = [ALL, [] as string[]];
/** Delays the reading of a selection, but not that of the window. */
let delay = Promise.resolve();

function answer(name: string, args: { anchor?: string; position?: number; limit?: number }) {
  const { anchor, position = 0, limit = 0 } = args;
  if (name === 'Email/changes') return { created };
  if (name !== 'Email/query') return { list: [], notFound: [] };
  if (limit > 1000) {
    created.push(`new${created.length}`);
    stored = [...stored.slice(anchor ? 1 : 0), ...created.slice(-1)];
  }
  const start = anchor ? stored.indexOf(anchor) + 1 : position;
  return { ids: stored.slice(start, start + limit), total: stored.length };
}

vi.mock('@/ui', () => ({}));
vi.mock('@/i18n', () => ({}));
vi.mock('@/jmap', async () => {
  const request = async (calls: Call[]) =>
    new Results(calls.map(([name, args, tag], n) => [name, answer(name, args), tag ?? `${n}`]));
  const jmap = (name: string, args: object) => delay.then(() => answer(name, args));
  return { ...(await import('@/jmap/client')), jmap, request, readOrKept: request };
});

async function longList() {
  [stored, created] = [ALL, []];
  const list = new List([{ accountId: '', filter: {}, sort: [], collapseThreads: false }], 'inbox');
  await list.update();
  clearSelection();
  return list;
}

test('selecting all skips no email, takes no new one, and heeds a click made meanwhile', async () => {
  const list = await longList();
  void selectAll(list);
  toggleRow(list, 20);
  expect(await selectedEmails(list)()).toEqual(ALL.toSpliced(20, 1));
});

test('a long range keeps its ends when the rows have moved', async () => {
  const list = await longList();
  toggleRow(list, 20);
  list.show(70_000, 70_010);
  await vi.waitUntil(() => list.idAt(70_000));
  stored = stored.slice(5);
  await extendTo(list, 70_000);
  expect(await selectedEmails(list)()).toEqual(ALL.slice(20, 70_001));
});

test.each([
  ['all', selectAll, 0],
  ['a range', (list: List) => extendTo(list, 99_999), 20],
])('a far row can be unticked while %s is read', async (_, choose, first) => {
  const list = await longList();
  let resume = () => {};
  delay = new Promise((resolve) => (resume = resolve));
  toggleRow(list, 20);
  void choose(list);
  list.show(70_000, 70_010);
  await vi.waitUntil(() => list.idAt(70_000));
  toggleRow(list, 70_000);
  expect(selectedCount(list)).toBe(99_999 - first);
  resume();
  expect([isSelected(list, 'e70000'), isSelected(list, 'e70001')]).toEqual([false, true]);
  expect(await selectedEmails(list)()).toEqual(ALL.toSpliced(70_000, 1).slice(first));
});
