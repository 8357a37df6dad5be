// Changes emails: on the screen at once, and then on the server. What it refuses is rolled back.

import { accountOf, checked, jmap, limiter, mailboxes, reloadMailboxes, request } from '@/jmap';
import type { GetResponse, SetResponse } from '@/jmap';
import { byAccount } from './accounts';
import { batches, changed, confirm, emailOf, generation, invalidate } from './cache';
import { isKnownSince, memberOf, META, patched, unconfirmed } from './cache';
import type { Change, Meta, Patch } from './cache';

/** Decides the change of one email. */
export type Edit = (email: Meta) => Change;

type Undo = () => Promise<unknown>;

interface Options {
  /** All that the edit and its undoing need. Without it, emails that are not cached are read first. */
  assumed?: Omit<Meta, 'id'>;
  /** Is called before an error is thrown, if the server has changed some emails nevertheless. */
  onPartial?: (count: number, undo: Undo) => void;
}

/** The most calls in one request that reads. */
const CALLS_MAX = 4;

/** Changes reach the server in the order in which the user made them. */
const inOrder = limiter(1);

function inverseOf(email: Meta, patch: Patch): Patch {
  const differing = Object.entries(patch).filter(([path, value]) => {
    const [property, member] = memberOf(path);
    return Boolean(email[property][member]) !== Boolean(value);
  });
  return Object.fromEntries(differing.map(([path, value]) => [path, value ? null : true]));
}

function adjustCounts(account: string, pairs: [before: Meta, after: Meta | null][]) {
  const unread = new Map<string, number>();
  const count = (email: Meta | null, step: number) => {
    if (!email || email.keywords.$seen || email.keywords.$draft) return;
    for (const id of Object.keys(email.mailboxIds)) unread.set(id, (unread.get(id) ?? 0) + step);
  };
  for (const [before, after] of pairs) {
    count(before, -1);
    count(after, 1);
  }
  const adjusted = mailboxes.get()[account]?.map((one) => ({
    ...one,
    unreadEmails: Math.max(0, one.unreadEmails + (unread.get(one.id) ?? 0)),
  }));
  if (adjusted) mailboxes.set({ ...mailboxes.get(), [account]: adjusted });
}

/** Records the changes that the server has made, and returns the response with its refusals. */
function confirmAll(batch: [string, Change][], response: SetResponse, made: string[]): SetResponse {
  const refused = { ...response.notUpdated, ...response.notDestroyed };
  for (const [id, one] of batch) {
    // An email that another client has deleted needs no change.
    if (refused[id]?.type === 'notFound') confirm(id, 'destroy');
    if (refused[id]) continue;
    confirm(id, one);
    made.push(id);
  }
  const others = Object.entries(refused).filter(([, error]) => error.type !== 'notFound');
  return { ...response, notUpdated: Object.fromEntries(others), notDestroyed: null };
}

/** Each batch has its own request, because the server runs the calls that follow a refusal. */
async function send(changes: Map<string, Change>, made: string[]) {
  for (const batch of batches([...changes])) {
    const response = await jmap<SetResponse>('Email/set', {
      update: Object.fromEntries(batch.filter(([, one]) => one !== 'destroy')),
      destroy: batch.filter(([, one]) => one === 'destroy').map(([id]) => id),
    });
    // Responses to earlier requests must not overwrite what is confirmed here.
    invalidate();
    checked(confirmAll(batch, response, made));
  }
}

/** Reads the folders and keywords of emails, without the cache. */
export async function readMeta(all: string[]) {
  const emails: Meta[] = [];
  const requests = [...byAccount(all).values()].flatMap((own) => [
    ...batches([...batches(own)], CALLS_MAX),
  ]);
  for (const calls of requests) {
    const results = await request(calls.map((ids) => ['Email/get', { ids, properties: META }]));
    emails.push(...calls.flatMap((_, index) => results.get<GetResponse<Meta>>(index).list));
  }
  return emails;
}

/** Edits emails. Returns the function that undoes it, or throws the first refusal. */
export async function change(ids: string[], edit: Edit, options: Options = {}): Promise<Undo> {
  const groups = [...byAccount(ids).values()];
  if (groups.length < 2) return changeInAccount(ids, edit, options);
  const undos: Undo[] = [];
  let count = 0;
  const note = (changed: number, undo: Undo) => {
    count += changed;
    undos.push(undo);
  };
  const inAccount = async (own: string[]) =>
    note(own.length, await changeInAccount(own, edit, { ...options, onPartial: note }));
  const results = await Promise.allSettled(groups.map(inAccount));
  const undo = () => Promise.all(undos.map((one) => one()));
  const refusal = results.find((result) => result.status === 'rejected');
  if (!refusal) return undo;
  if (count > 0) options.onPartial?.(count, undo);
  throw refusal.reason;
}

async function changeInAccount(ids: string[], edit: Edit, options: Options): Promise<Undo> {
  const [{ assumed, onPartial }, account] = [options, accountOf(ids[0])];
  const [changes, inverses] = [new Map<string, Change>(), new Map<string, Patch>()];
  const made: string[] = [];
  const undoOf = (some: string[]) => () => change(some, ({ id }) => inverses.get(id) ?? {});
  const plan = (email: Meta, isCurrent: boolean): [Meta, Meta | null] => {
    const wanted = edit(email);
    const inverse = wanted === 'destroy' ? {} : inverseOf(email, wanted);
    const differs = Object.keys(inverse).length > 0;
    if (differs) inverses.set(email.id, inverse);
    if (differs || wanted === 'destroy' || !isCurrent) changes.set(email.id, wanted);
    return [email, patched(email, wanted)];
  };
  const unknown = ids.filter((id) => emailOf(id) === undefined);
  const known = ids.flatMap((id) => emailOf(id) ?? []);
  adjustCounts(
    account,
    known.map((email) => plan(email, isKnownSince(email.id, generation.get()))),
  );
  unconfirmed.add(changes);
  changed();
  try {
    await inOrder(async () => {
      // The cache may not know yet that another client has taken an email out of the Trash.
      const doomed = [...changes.keys()].filter((id) => changes.get(id) === 'destroy');
      for (const email of await readMeta(doomed)) {
        changes.delete(email.id);
        plan(email, true);
      }
      const others = assumed ? unknown.map((id) => ({ id, ...assumed })) : await readMeta(unknown);
      for (const email of others) plan(email, true);
      await send(changes, made);
    });
  } catch (error) {
    adjustCounts(
      account,
      known.flatMap((before): [Meta, Meta][] => {
        const after = emailOf(before.id);
        return after ? [[after, before]] : [];
      }),
    );
    // The outcome may be unknown.
    invalidate();
    const undoable = made.filter((id) => inverses.has(id));
    if (undoable.length > 0) onPartial?.(undoable.length, undoOf(undoable));
    throw error;
  } finally {
    unconfirmed.delete(changes);
    changed();
    if (changes.size > 0) void reloadMailboxes(account).catch(() => undefined);
  }
  return undoOf([...inverses.keys()]);
}

/** The patch that moves an email out of a folder, or out of all its folders, into another. */
export function moved(email: Meta, fromId: string | undefined, toId: string): Patch {
  const left = fromId && email.mailboxIds[fromId] ? [fromId] : Object.keys(email.mailboxIds);
  const removals = left.map((id) => [`mailboxIds/${id}`, null]);
  return { ...(Object.fromEntries(removals) as Patch), [`mailboxIds/${toId}`]: true };
}
