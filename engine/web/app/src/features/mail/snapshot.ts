// Finds the emails that rows or a query stood for at the moment when the user chose them.
//
// The screen knows only some of them. The server is asked for the rest, and its change log tells
// which emails have been created since the state that the screen showed. Those are left out.

import {
  accountOf,
  jmap,
  JmapError,
  ref,
  request,
  type GetResponse,
  type QueryResponse,
} from '@/jmap';
import { batches, emailOf, threadOf } from './cache';
import { readMeta } from './change';
import type { List, Query } from './list';
import { QUERY_IDS_MAX, type Merge } from './merge';

/** Returns the IDs of emails that were chosen earlier. */
export type Snapshot = () => Promise<string[]>;

/** The state of an account's emails on the server (RFC 8620 §5.1). */
export const readState = async (accountId: string) =>
  (await jmap<{ state: string }>('Email/get', { accountId, ids: [] })).state;

async function existingAt(state: string, ids: string[]) {
  type Changes = { created: string[]; newState: string; hasMoreChanges: boolean };
  const kept = new Set(ids);
  for (let sinceState = state, hasMore = kept.size > 0; hasMore;) {
    const changes = await jmap<Changes>('Email/changes', { sinceState });
    for (const id of changes.created) kept.delete(id);
    [sinceState, hasMore] = [changes.newState, changes.hasMoreChanges];
  }
  return [...kept];
}

/** Reads the results of a query that existed in a state, to the end or until `isEnough`. */
export async function resultsAt(
  state: string,
  query: Partial<Query>,
  isEnough?: (ids: string[]) => boolean,
) {
  const [all, accountId] = [[] as string[], accountOf(state)];
  const read = (window: object) =>
    jmap<QueryResponse>('Email/query', { accountId, ...query, ...window, limit: QUERY_IDS_MAX });
  for (let isLast = false; !isLast && !isEnough?.(all);) {
    // A position would skip results if earlier ones have left meanwhile.
    const window = all.length > 0 ? { anchor: all.at(-1), anchorOffset: 1 } : {};
    const { ids } = await read(window).catch((error: unknown) => {
      if (!(error instanceof JmapError && error.type === 'anchorNotFound')) throw error;
      return read({ position: all.length - 1 });
    });
    all.push(...ids);
    isLast = ids.length < QUERY_IDS_MAX;
  }
  return existingAt(state, all);
}

/** Reads the results that each account of a merged search had when its rows were read. */
export const resultsOfEach = ({ shown }: Merge) =>
  Promise.all(shown.map(({ state, query }) => resultsAt(state, query)));

async function readThreads(rows: string[]) {
  const members: string[][] = [];
  for (const ids of batches(rows)) {
    const results = await request([
      ['Email/get', { ids, properties: ['threadId'] }],
      ['Thread/get', { '#ids': ref(0, 'Email/get', '/list/*/threadId') }],
    ]);
    members.push(
      ...results.get<GetResponse<{ emailIds: string[] }>>(1).list.map((one) => one.emailIds),
    );
  }
  return members.flat();
}

/** The emails of some rows. A reply that joins a conversation later is not among them. */
export function snapshotOf(list: List, rows: string[], state = list.queryState): Snapshot {
  const { folderId = '', query } = list;
  if (!query.collapseThreads) return async () => rows;
  const mayBeInFolder = (id: string) =>
    emailOf(id) === undefined || emailOf(id)?.mailboxIds[folderId];
  const known = rows.flatMap((id) => threadOf(id) ?? []).filter(mayBeInFolder);
  const unknown = rows.filter((id) => !threadOf(id));
  return async () => {
    const ids = [...known, ...(await existingAt(state, await readThreads(unknown)))];
    const [listed, kept] = [new Set(rows), new Set(ids.filter(mayBeInFolder))];
    const doubtful = [...kept].filter((id) => !listed.has(id) && !emailOf(id));
    for (const email of await readMeta(doubtful)) {
      if (!email.mailboxIds[folderId]) kept.delete(email.id);
    }
    return [...kept];
  };
}
