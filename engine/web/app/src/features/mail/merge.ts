// Merges the results of one search in several accounts. A JMAP query covers only one account.

import { fold } from '@/i18n';
import { jmap, readOrKept, type Email, type GetResponse, type QueryResponse } from '@/jmap';
import { accountBatches } from './cache';
import type { Query } from './list';

/** The most IDs in one response. */
export const QUERY_IDS_MAX = 10_000;

type Key = string | number;

/** The value by which the server sorts an email (RFC 8621 §4.4.2), as far as a merge needs it. */
function keyOf({ receivedAt, size, subject, from }: Partial<Email>): Key {
  if (receivedAt) return Date.parse(receivedAt);
  const text = subject?.replace(/^(\s*(re|fwd?):|\s*\[.*?\](?=\s*\S))*/i, '');
  return size ?? fold(text ?? (from?.[0]?.name || from?.[0]?.email || '')).trim();
}

/** Interleaves lists, each of which keeps its order. Of equal items, that of the earlier list wins. */
export function merged<T>(lists: T[][], isBefore: (one: T, other: T) => boolean) {
  return lists.reduce((earlier, later) => {
    const all: T[] = [];
    let taken = 0;
    for (const item of earlier) {
      while (taken < later.length && isBefore(later[taken], item)) all.push(later[taken++]);
      all.push(item);
    }
    return all.concat(later.slice(taken));
  }, []);
}

async function readFirst(query: Query, count: number) {
  const [all, states] = [[] as string[], [] as string[]];
  for (let isLast = false; !isLast && all.length < count;) {
    const window = { position: all.length, limit: Math.min(count - all.length, QUERY_IDS_MAX) };
    const results = await readOrKept([['Email/query', { ...query, ...window }]]);
    const { ids, queryState } = results.get<QueryResponse>(0);
    all.push(...ids);
    states.push(queryState);
    isLast = ids.length < window.limit;
  }
  return { query, ids: [...new Set(all)], state: states[0] };
}

export class Merge {
  /** One for each account. The first is the user's own. */
  readonly queries: Query[];
  /** The queries that the rows show, each with the state of its account. */
  shown: { query: Query; state: string }[] = [];
  /** The shared accounts that could not be searched. */
  failed: string[] = [];
  /** The sort keys of emails never change. */
  private keys = new Map<string, Key>();

  constructor(queries: Query[]) {
    this.queries = queries;
  }

  /** Reads a window of the merged results. A shared account that fails is left out. */
  async read(position: number, limit: number) {
    const reads = this.queries.map((query) =>
      readFirst(query, position + limit).catch((error: unknown) => {
        if (!query.accountId) throw error;
        return undefined;
      }),
    );
    const results = await Promise.all(reads);
    const found = results.filter((one) => one !== undefined);
    const ids = await this.sorted(found.map((one) => one.ids));
    this.shown = found.map(({ query, state }) => ({ query, state }));
    this.failed = this.queries.filter((_, at) => !results[at]).map(({ accountId }) => accountId);
    return { ids: ids.slice(position, position + limit), queryState: found[0].state };
  }

  /** Merges the sorted results of the accounts. */
  async sorted(lists: string[][]) {
    if (lists.filter((ids) => ids.length > 0).length < 2) return lists.flat();
    const [{ property, isAscending }] = this.queries[0].sort;
    const read = async (ids: string[]) => {
      const { list } = await jmap<GetResponse<Email>>('Email/get', { ids, properties: [property] });
      for (const email of list) this.keys.set(email.id, keyOf(email));
    };
    await Promise.all(accountBatches(lists.flat().filter((id) => !this.keys.has(id))).map(read));
    // An email without a key has been deleted meanwhile. Its row goes with the next update.
    return merged(lists, (one, other) => {
      const [first, second] = [this.keys.get(one) ?? '', this.keys.get(other) ?? ''];
      return isAscending ? first < second : first > second;
    });
  }
}
