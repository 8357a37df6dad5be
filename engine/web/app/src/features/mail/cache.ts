// The emails and threads that the screen shows, and the changes that the server has yet to confirm.
//
// An entry records the generation in which it was requested. Every change of the account begins a
// new generation; an older entry stays on the screen until it has been read again. Unconfirmed
// changes are laid over the entries, so that dropping one rolls it back.

import { readOrKept, ref, type Call, type Email, type GetResponse, type Results } from '@/jmap';
import { createStore } from '@/store';
import { byAccount } from './accounts';

/** The most emails, and the most threads, that are kept. */
const ENTRIES_MAX = 3000;
/** The most objects in one call. */
export const BATCH = 500;

export const META = ['mailboxIds', 'keywords'] as const;
const MEMBER = [...META, 'threadId', 'from', 'receivedAt'] as const;
export const SUMMARY = [
  ...MEMBER,
  'blobId',
  'to',
  'subject',
  'size',
  'hasAttachment',
  'preview',
] as const;

export type Meta = Pick<Email, 'id' | (typeof META)[number]>;
/** Of an email that only shares a thread with a listed one, less is read. */
export type Summary = Pick<Email, 'id' | (typeof MEMBER)[number]> &
  Partial<Pick<Email, (typeof SUMMARY)[number]>>;
/** Paths such as `keywords/$seen`. */
export type Patch = Record<string, true | null>;
export type Change = Patch | 'destroy';

interface Entry<T> {
  /** Null if the object no longer exists. */
  value: T | null;
  generation: number;
}

const emails = new Map<string, Entry<Summary>>();
const threads = new Map<string, Entry<string[]>>();
export const unconfirmed = new Set<Map<string, Change>>();
/** The thread that is being read, which is never evicted. */
export const pinned = { threadId: '' };

export const generation = createStore(0);
export const invalidate = () => generation.set(generation.get() + 1);
/** Grows whenever anything that is shown may have changed. */
export const version = createStore(0);
export const changed = () => version.set(version.get() + 1);

export function* batches<T>(items: T[], size = BATCH) {
  for (let start = 0; start < items.length; start += size) yield items.slice(start, start + size);
}

/** Divides IDs into batches, each of one account. */
export const accountBatches = (ids: string[]) =>
  [...byAccount(ids).values()].flatMap((own) => [...batches(own)]);

/** Splits a path into its property and its member (RFC 6901). */
export function memberOf(path: string) {
  const [property, member] = path.split('/') as [(typeof META)[number], string];
  return [property, member.replaceAll('~1', '/').replaceAll('~0', '~')] as const;
}

export const keywordPath = (keyword: string) =>
  `keywords/${keyword.replaceAll('~', '~0').replaceAll('/', '~1')}`;

export function patched<T extends Meta>(email: T, change: Change): T | null {
  if (change === 'destroy') return null;
  const copy = { ...email, keywords: { ...email.keywords }, mailboxIds: { ...email.mailboxIds } };
  for (const [path, value] of Object.entries(change)) {
    const [property, member] = memberOf(path);
    if (value) copy[property][member] = true;
    else delete copy[property][member];
  }
  return copy;
}

/** An email as the user has left it: null if it is gone, and undefined if it is not known. */
export function emailOf(id: string): Summary | null | undefined {
  let email = emails.get(id)?.value;
  for (const changes of unconfirmed) {
    const change = changes.get(id);
    if (email && change) email = patched(email, change);
  }
  return email;
}

/** Whether what is known of an email is at least as new as a generation. */
export const isKnownSince = (id: string, since: number) =>
  (emails.get(id)?.generation ?? -1) >= since || [...unconfirmed].some((one) => one.has(id));

/** The known emails of an email's thread, the oldest first. */
export function membersOf(email: Summary): Summary[] {
  const ids = threads.get(email.threadId)?.value ?? [];
  return (ids.includes(email.id) ? ids : [...ids, email.id]).flatMap((id) => emailOf(id) ?? []);
}

/** The IDs of all emails in the thread of an email, if they are known. */
export function threadOf(id: string) {
  const ids = threads.get(emails.get(id)?.value?.threadId ?? '')?.value;
  return ids?.includes(id) ? ids : undefined;
}

export const hasWholeThread = ({ threadId }: Summary) =>
  threads.get(threadId)?.value?.every((id) => emails.has(id)) ?? false;

/** Records a change that the server has made. */
export function confirm(id: string, change: Change) {
  const email = emails.get(id)?.value;
  if (email) emails.set(id, { value: patched(email, change), generation: generation.get() });
}

function put<T>(map: Map<string, Entry<T>>, id: string, entry: Entry<T>) {
  // The order of a map is that of insertion, so the entry that was read longest ago comes first.
  map.delete(id);
  map.set(id, entry);
  for (const [key, { value }] of map) {
    if (map.size <= ENTRIES_MAX) break;
    const threadId = (value as Partial<Summary> | null)?.threadId ?? key;
    if (threadId !== pinned.threadId) map.delete(key);
  }
}

function absorbEmails({ list, notFound }: GetResponse<Summary>, at: number) {
  for (const id of notFound) put(emails, id, { value: null, generation: at });
  for (const email of list) {
    const old = emails.get(email.id);
    if (old && old.generation > at) {
      old.value &&= { ...email, ...old.value };
    } else if (old?.value || email.threadId) {
      put(emails, email.id, { value: { ...old?.value, ...email }, generation: at });
    }
  }
}

/** Stores the responses to the calls of this module, which were made in a generation. */
export function absorb(calls: Call[], results: Results, at: number) {
  calls.forEach(([name, , tag], index) => {
    if (name === 'Email/get') absorbEmails(results.get(tag ?? index), at);
    if (name !== 'Thread/get') return;
    const { list } = results.get<GetResponse<{ id: string; emailIds: string[] }>>(tag ?? index);
    for (const { id, emailIds } of list) {
      if ((threads.get(id)?.generation ?? 0) > at) continue;
      put(threads, id, { value: emailIds, generation: at });
    }
  });
}

/** The calls that read emails for a list. `ids` is `{ ids }` or a result reference. */
export function summaryCalls(ids: object, withThreads: boolean): Call[] {
  const ofThreads: Call = ['Thread/get', { '#ids': ref('new', 'Email/get', '/list/*/threadId') }];
  return [
    ['Email/get', { ...ids, properties: SUMMARY }, 'new'],
    ...(withThreads ? [ofThreads] : []),
  ];
}

async function run(calls: Call[], at: number) {
  if (calls.length === 0) return;
  absorb(calls, await readOrKept(calls), at);
  changed();
}

const get = (name: string, ids: string[], properties?: readonly string[]): Call[] =>
  ids.length > 0 ? [[name, { ids, properties }]] : [];

/** Reads what is missing or out of date of some emails, and of the other emails of their threads. */
export async function loadEmails(wanted: string[], withThreads: boolean) {
  const at = generation.get();
  const isOld = (entry?: Entry<unknown>) => !entry || entry.generation < at;
  const isStale = (id: string) => Boolean(emails.get(id)?.value) && isOld(emails.get(id));
  const isMissing = (id: string) => emailOf(id) !== null && emailOf(id)?.preview === undefined;
  const threadsOf = (ids: string[]) =>
    withThreads ? [...new Set(ids.flatMap((id) => emailOf(id)?.threadId ?? []))] : [];
  for (const ids of accountBatches(wanted)) {
    const [missing, known] = [ids.filter(isMissing), ids.filter((id) => !isMissing(id))];
    const oldThreads = threadsOf(known).filter((id) => isOld(threads.get(id)));
    const first = missing.length > 0 ? summaryCalls({ ids: missing }, withThreads) : [];
    const stale = get('Email/get', known.filter(isStale), META);
    await run([...first, ...stale, ...get('Thread/get', oldThreads)], at);
    for (const members of batches(threadsOf(ids).flatMap((id) => threads.get(id)?.value ?? []))) {
      const unknown = members.filter((id) => !emails.has(id));
      const old = get('Email/get', members.filter(isStale), META);
      await run([...get('Email/get', unknown, MEMBER), ...old], at);
    }
  }
}
