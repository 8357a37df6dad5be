// Finds the emails that the selection, a row or the open conversation stands for.

import { batches, emailOf, hasWholeThread, loadEmails, membersOf } from './cache';
import { queryIds, type List } from './list';
import { cursor, isSelected, NOTHING, selectedCount, selection } from './view';
import type { Target, View } from './view';

/** The most rows whose emails decide which actions are offered. */
const SAMPLE_ROWS = 200;

function knownOf(list: List, rows: string[]) {
  return rows.flatMap((id) => {
    const email = emailOf(id);
    const emails = email ? list.emailsOf(email) : [];
    // An email that a link has opened need not be in the folder.
    return emails.length > 0 || !email ? emails : [email];
  });
}

async function expand(list: List, rows: string[]) {
  if (!list.query.collapseThreads) return rows;
  const ids: string[] = [];
  const isComplete = (id: string) => {
    const email = emailOf(id);
    return email === null || (email !== undefined && hasWholeThread(email));
  };
  for (const batch of batches(rows, SAMPLE_ROWS)) {
    if (!batch.every(isComplete)) await loadEmails(batch, true);
    ids.push(...knownOf(list, batch).map(({ id }) => id));
  }
  return [...new Set(ids)];
}

/** Moves on from the open conversation if its row is about to leave the list. */
function advance({ list, openId, isSinglePane, go }: View, leaves: (id: string) => boolean) {
  const index = openId ? list.indexOf(openId) : -1;
  if (!openId || !leaves(list.idAt(index) ?? openId)) return;
  const find = (step: number) => {
    let next = index + step;
    while (list.idAt(next) && leaves(list.idAt(next) ?? '')) next += step;
    return list.idAt(next);
  };
  go({ email: (index >= 0 && !isSinglePane && (find(1) ?? find(-1))) || '' }, true);
}

export function rowTarget(view: View, id: string): Target {
  const { list } = view;
  const row = list.idAt(list.indexOf(id)) ?? id;
  return {
    known: knownOf(list, [id]),
    ids: () => expand(list, [id]),
    leave: () => advance(view, (one) => one === row),
  };
}

/** One message of the open conversation. */
export function messageTarget(view: View, id: string): Target {
  const email = emailOf(id);
  const leave = () => {
    const others = email && view.settings.conversations ? membersOf(email) : [];
    const { folder } = view;
    const next = others.findLast((one) => one.id !== id && folder && one.mailboxIds[folder.id]);
    if (view.openId === id && next) view.go({ email: next.id }, true);
    else if (view.openId === id) rowTarget(view, id).leave();
  };
  return { known: email ? [email] : [], ids: async () => [id], leave };
}

export function selectionTarget(view: View): Target {
  const [{ list }, chosen] = [view, selection.get()];
  const rows = [...chosen.ids];
  const nearby = () =>
    Array.from({ length: SAMPLE_ROWS }, (_, n) => list.idAt(cursor.get() + n - SAMPLE_ROWS / 2));
  const sample = chosen.isAll ? nearby().filter((id) => id && isSelected(chosen, id)) : rows;
  return {
    known: knownOf(list, sample.slice(0, SAMPLE_ROWS) as string[]),
    async ids() {
      const named = await expand(list, rows);
      if (!chosen.isAll) return named;
      const excluded = new Set(named);
      return (await queryIds({ filter: list.query.filter })).filter((id) => !excluded.has(id));
    },
    leave() {
      advance(view, (id) => isSelected(chosen, id));
      selection.set(NOTHING);
    },
  };
}

/** What a shortcut acts on: the selection, else the open conversation, else the current row. */
export function currentTarget(view: View): Target | undefined {
  if (selectedCount(selection.get(), view.list) > 0) return selectionTarget(view);
  const id = view.openId || view.list.idAt(cursor.get());
  return id ? rowTarget(view, id) : undefined;
}

export function toggleRow(list: List, index: number) {
  const [id, { ids, isAll }] = [list.idAt(index), selection.get()];
  if (!id) return;
  const next = new Set(ids);
  if (!next.delete(id)) next.add(id);
  selection.set({ ids: next, isAll, anchor: index });
  cursor.set(index);
}

/** Selects the rows from the anchor to an index. */
export async function extendTo(list: List, index: number) {
  const before = selection.get();
  const [from, anchor] = [cursor.get(), before.anchor ?? cursor.get()];
  const range = (end: number) => list.between(Math.min(anchor, end), Math.max(anchor, end));
  cursor.set(index);
  const [old, wanted] = await Promise.all([range(from), range(index)]);
  const ids = new Set(before.isAll ? [] : before.ids);
  for (const id of old) ids.delete(id);
  for (const id of wanted) ids.add(id);
  selection.set({ ids, isAll: false, anchor });
}
