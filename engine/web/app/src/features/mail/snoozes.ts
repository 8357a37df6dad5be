// Snoozed mail. The server keeps the times, and returns the mail to the inbox.

import { accountOf, checked, jmap, type GetResponse, type SetResponse } from '@/jmap';
import { createStore } from '@/store';
import { batches } from './cache';
import { actsAsOwner } from './rights';

export interface Snooze {
  /** That of the email. */
  id: string;
  until: string;
  mailboxId: string;
  /** Whether the email has returned. */
  isAwake: boolean;
}

/** The server writes them one by one. */
const SNOOZES_PER_CALL = 50;

export const snoozes = createStore(new Map<string, Snooze>());

export async function reloadSnoozes(accountId: string) {
  if (!actsAsOwner(accountId)) return;
  const { list } = await jmap<GetResponse<Snooze>>('Snooze/get', { accountId });
  const others = [...snoozes.get().values()].filter(({ id }) => accountOf(id) !== accountId);
  snoozes.set(new Map([...others, ...list].map((one) => [one.id, one])));
}

export async function setSnoozes(ids: string[], mailboxId: string, time: Date) {
  const until = time.toISOString().replace(/\.\d+/, '');
  for (const batch of batches(ids, SNOOZES_PER_CALL)) {
    const create = Object.fromEntries(
      batch.map((emailId) => [emailId, { emailId, mailboxId, until }]),
    );
    checked(await jmap<SetResponse>('Snooze/set', { create }));
  }
}

/** Forgets that emails have returned. */
export async function dismissSnoozes(ids: string[]) {
  snoozes.set(new Map([...snoozes.get()].filter(([id]) => !ids.includes(id))));
  for (const destroy of batches(ids, SNOOZES_PER_CALL)) await jmap('Snooze/set', { destroy });
}
