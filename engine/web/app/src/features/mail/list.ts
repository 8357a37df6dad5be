// The result of a query, of which only a window around the visible rows is in memory.

import { accountOf, jmap, readOrKept, ref, type Call, type QueryResponse } from '@/jmap';
import { absorb, changed, emailOf, generation, isKnownSince, loadEmails } from './cache';
import { membersOf, summaryCalls, version, type Summary } from './cache';
import { reinserted } from './filters';
import { Merge } from './merge';

/** The rows of the first request, which also reads their emails. */
const FIRST_ROWS = 30;
/** The IDs that are read before and after the visible rows. */
const MARGIN_ROWS = 150;
/** The most rows of which a list remembers that they have left it. */
const DEPARTED_MAX = 10_000;
/** The most opened rows that a filtered list holds on to. */
const HELD_MAX = 200;
/** The most lists that are kept, so that returning to a folder is immediate. */
const LISTS_MAX = 8;

export const SORTS = ['receivedAt', 'from', 'subject', 'size'] as const;
export type Filter = Record<string, unknown>;

export interface Query {
  /** As `accountOf` names it. */
  accountId: string;
  filter: Filter;
  sort: { property: string; isAscending: boolean }[];
  collapseThreads: boolean;
}

/** The subject and a passage, as HTML in which `mark` is the only element (RFC 8621 §5). */
interface Snippet {
  emailId: string;
  subject: string | null;
  preview: string | null;
  /** The attached file that matches. Its name is plain text. */
  attachment?: { name: string; preview: string | null } | null;
}

/** The rows of another reading of a list that a window lacks, although it covers their place. */
function missingFrom(window: { start: number; ids: string[]; isLast: boolean }, others: string[]) {
  const ids = new Set(window.ids);
  const first = window.start === 0 ? 0 : others.findIndex((id) => ids.has(id));
  const end = window.isLast ? others.length : others.findLastIndex((id) => ids.has(id));
  return first < 0 || end < 0 ? [] : others.slice(first, end).filter((id) => !ids.has(id));
}

export class List {
  readonly query: Query;
  /** Undefined for a search. */
  readonly folderId?: string;
  /** Is given for a search of several accounts. `query` is then that of the user's own. */
  readonly merge?: Merge;
  readonly snippets = new Map<string, Snippet>();
  error: unknown;
  /** The state of the account that the rows show. */
  queryState = '';
  private departed = new Set<string>();
  /** The keys of the rows that stay although they no longer pass the filter. */
  private held = new Set<string>();
  /** The rows of the window that are there only because they are held. */
  private extra: string[] = [];
  /** Undefined while a search has not been counted. */
  private total?: number;
  private window = { start: 0, ids: [] as string[], isLast: false, generation: -1 };
  private visible = { first: 0, last: FIRST_ROWS / 2 };
  private shown = { version: -1, ids: [] as string[], places: new Map<string, number>() };
  private state: 'idle' | 'busy' | 'outdated' = 'idle';
  private isCounting = false;

  constructor(queries: Query[], folderId?: string) {
    [this.query, this.folderId] = [queries[0], folderId];
    if (queries.length > 1) this.merge = new Merge(queries);
  }

  get isLoaded() {
    return this.window.generation >= 0;
  }

  get isCounted() {
    return this.total !== undefined;
  }

  /** Whether it shows only some of a folder's emails. */
  get isFiltered() {
    return Boolean(this.folderId) && Object.keys(this.query.filter).length > 1;
  }

  /** Whether all rows are in the window. */
  get isWhole() {
    return this.window.start === 0 && this.window.isLast;
  }

  get count() {
    const { start, ids } = this.window;
    return Math.max(this.total ?? 0, start + ids.length) - (ids.length - this.rows().length);
  }

  /** The emails that a row stands for. */
  emailsOf(email: Summary): Summary[] {
    const { folderId } = this;
    const all = this.query.collapseThreads ? membersOf(email) : [email];
    return folderId ? all.filter((one) => one.mailboxIds[folderId]) : all;
  }

  /** Identifies the row of an email, also after a reply has joined its conversation. */
  keyOf = (id: string) => (this.query.collapseThreads && emailOf(id)?.threadId) || id;

  private remains(id: string) {
    const email = emailOf(id);
    if (email === undefined || !isKnownSince(id, this.window.generation)) return true;
    return email !== null && this.emailsOf(email).length > 0;
  }

  /** The window without the rows that have left it since it was read. */
  private rows() {
    if (this.shown.version !== version.get()) {
      const ids = this.window.ids.filter((id) => this.remains(id));
      const places = new Map<string, number>();
      ids.forEach((id, place) => places.set(id, place).set(this.keyOf(id), place));
      this.shown = { version: version.get(), ids, places };
    }
    return this.shown.ids;
  }

  idAt = (index: number): string | undefined => this.rows()[index - this.window.start];

  /** The row that stands for an email, or -1 if it is not in the window. */
  indexOf(id: string) {
    this.rows();
    const place = this.shown.places.get(id) ?? this.shown.places.get(this.keyOf(id));
    return place === undefined ? -1 : place + this.window.start;
  }

  /** Whether the row of an email is known to have left the list. */
  hasLost(id: string) {
    return (this.isWhole || this.departed.has(id) || !this.remains(id)) && this.indexOf(id) < 0;
  }

  /** The IDs of the rows from one index to another, both included, that are in the window. */
  between(first: number, last: number) {
    const offset = (index: number) => Math.max(0, index - this.window.start);
    return this.rows().slice(offset(first), offset(last + 1));
  }

  /** Keeps the row of an opened email, which reading it would take out of a filtered list. */
  hold(id: string) {
    if (!this.isFiltered) return;
    this.held = new Set([...this.held, this.keyOf(id)].slice(-HELD_MAX));
  }

  /** Lets the held rows go, when the list leaves the screen. */
  release() {
    this.held.clear();
    if (this.extra.length === 0) return;
    const extra = this.extra.splice(0);
    this.window.ids = this.window.ids.filter((id) => !extra.includes(id));
    this.total &&= this.total - extra.length;
    changed();
  }

  /** Those of some rows that are held, are still in the folder, and have no other row in `ids`. */
  private heldAmong(rows: string[], ids: string[]) {
    const keys = new Set(ids.map(this.keyOf));
    return rows.filter((id) => {
      const [email, key] = [emailOf(id), this.keyOf(id)];
      return email && this.held.has(key) && !keys.has(key) && this.emailsOf(email).length > 0;
    });
  }

  /** Makes sure that these rows are read. */
  show(first: number, last: number) {
    this.visible = { first, last };
    void this.update();
  }

  /** Reads what is missing or out of date. Calls that arrive meanwhile cause one more round. */
  async update() {
    const isRunning = this.state !== 'idle';
    this.state = 'outdated';
    if (isRunning) return;
    while (this.state === 'outdated') {
      this.state = 'busy';
      const error = await this.round().then(
        () => undefined,
        (failure: unknown) => failure,
      );
      if (error === this.error) continue;
      this.error = error;
      changed();
    }
    this.state = 'idle';
  }

  private async round() {
    const { start, ids, isLast } = this.window;
    const isCovered =
      this.visible.first >= start && (isLast || this.visible.last < start + ids.length - 1);
    if (!isCovered || this.window.generation < generation.get()) await this.readWindow();
    const wanted = this.between(this.visible.first, this.visible.last);
    await Promise.all([loadEmails(wanted, this.query.collapseThreads), this.readSnippets(wanted)]);
    if (!this.isCounted && !this.isCounting) void this.readTotal();
  }

  /** Reads the IDs around the visible rows, and the first time also their emails. */
  async readWindow() {
    const [at, isFirst] = [generation.get(), !this.isLoaded];
    const position = isFirst ? 0 : Math.max(0, this.visible.first - MARGIN_ROWS - this.held.size);
    const limit = isFirst ? FIRST_ROWS : this.visible.last + MARGIN_ROWS - position;
    const { ids, total, queryState } = await this.readIds(position, limit, at);
    const isLast = ids.length < limit;
    const old = this.window;
    const arrived = isFirst ? [] : missingFrom(old, ids);
    // A new row appears together with its content, so that it cannot be selected unseen.
    await loadEmails(arrived.slice(0, FIRST_ROWS), this.query.collapseThreads);
    const missing = missingFrom({ start: position, ids, isLast }, old.ids);
    this.extra = this.heldAmong(missing, ids);
    const rows = reinserted(ids, old.ids, this.extra);
    const departed = [...this.departed, ...missing];
    this.departed = new Set(departed.slice(-DEPARTED_MAX));
    for (const id of rows) this.departed.delete(id);
    this.queryState = queryState;
    this.window = { start: position, ids: rows, isLast, generation: at };
    if (total !== undefined) this.total = total + this.extra.length;
    else if (isLast) this.total = position + ids.length;
    changed();
  }

  private async readIds(position: number, limit: number, at: number) {
    if (this.merge) return { ...(await this.merge.read(position, limit)), total: undefined };
    // A folder has a counter, whereas a search would have to find all of its matches.
    const calculateTotal = Boolean(this.folderId);
    const calls: Call[] = [['Email/query', { ...this.query, position, limit, calculateTotal }]];
    const found = { '#ids': ref(0, 'Email/query', '/ids') };
    if (!this.isLoaded) calls.push(...summaryCalls(found, this.query.collapseThreads));
    const results = await readOrKept(calls);
    const response = results.get<QueryResponse>(0);
    absorb(calls, results, at);
    return response;
  }

  /** The query of each account whose rows are shown. */
  private get queries() {
    return this.merge?.shown.map(({ query }) => query) ?? [this.query];
  }

  private async readTotal() {
    this.isCounting = true;
    const count = (query: Query) =>
      jmap<QueryResponse>('Email/query', { ...query, sort: [], limit: 1, calculateTotal: true });
    // Without a total, the list grows as it is scrolled.
    const responses = await Promise.all(this.queries.map(count)).catch(() => undefined);
    this.total ??= responses?.reduce((sum, { total = 0 }) => sum + total, 0);
    changed();
  }

  private async readSnippets(ids: string[]) {
    const emailIds = ids.filter((id) => !this.snippets.has(id));
    if (this.folderId || emailIds.length === 0) return;
    const read = async ({ accountId, filter }: Query) => {
      const wanted = { filter, emailIds: emailIds.filter((id) => accountOf(id) === accountId) };
      if (wanted.emailIds.length === 0) return [];
      return (await jmap<{ list: Snippet[] }>('SearchSnippet/get', wanted)).list;
    };
    const list = (await Promise.all(this.queries.map(read))).flat();
    for (const id of this.snippets.size > MARGIN_ROWS ? this.snippets.keys() : []) {
      if (!ids.includes(id)) this.snippets.delete(id);
    }
    for (const snippet of list) this.snippets.set(snippet.emailId, snippet);
    changed();
  }
}

const lists = new Map<string, List>();

/** The list for a query in each account, which is the same object as long as it is kept. */
export function listFor(queries: Query[], folderId?: string) {
  const key = JSON.stringify(queries);
  const list = lists.get(key) ?? new List(queries, folderId);
  lists.delete(key);
  lists.set(key, list);
  if (lists.size > LISTS_MAX) lists.delete([...lists.keys()][0]);
  return list;
}
