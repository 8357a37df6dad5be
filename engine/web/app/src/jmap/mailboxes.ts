// The mailboxes of the user's own account and of the shared ones, which all screens share.

import { createStore } from '@/store';
import { useEffect } from 'react';
import { checked, jmap, JmapError, limiter, readOrKept, request, sharedAccounts } from './client';
import { onChange } from './push';
import type { GetResponse, Mailbox, MailboxRole, SetResponse } from './types';

/** Leaves requests for the open folder, however many accounts are shared. */
const SHARED_READS_MAX = 2;

/** By account, as `accountOf` names it. An account is missing until it has been read. */
export const mailboxes = createStore<Partial<Record<string, Mailbox[]>>>({});

let started = 0;
const applied = new Map<string, number>();
const firstReads = new Map<string, Promise<Mailbox[]>>();

/** Reads the mailboxes of an account again. */
export async function reloadMailboxes(accountId = ''): Promise<Mailbox[]> {
  const number = ++started;
  const read = mailboxes.get()[accountId] ? request : readOrKept;
  const { list } = (await read([['Mailbox/get', { accountId }]])).get<GetResponse<Mailbox>>(0);
  if (number > (applied.get(accountId) ?? 0)) {
    applied.set(accountId, number);
    mailboxes.set({ ...mailboxes.get(), [accountId]: list });
  }
  return list;
}

export async function getMailboxes(account = ''): Promise<Mailbox[]> {
  const known = mailboxes.get()[account] ?? firstReads.get(account);
  if (known) return known;
  const reading = reloadMailboxes(account).finally(() => firstReads.delete(account));
  firstReads.set(account, reading);
  return reading;
}

sharedAccounts.subscribe(() => {
  const all = Object.entries(mailboxes.get());
  const kept = all.filter(([account]) => !account || sharedAccounts.get()?.has(account));
  if (kept.length < all.length) mailboxes.set(Object.fromEntries(kept));
});

const [queued, waiting] = [limiter(SHARED_READS_MAX), new Set<string>()];

function reloadQuietly(account: string) {
  const reload = async () => {
    waiting.delete(account);
    if (!account || sharedAccounts.get()?.has(account)) await reloadMailboxes(account);
  };
  if (waiting.has(account)) return;
  waiting.add(account);
  void (account ? queued(reload) : reload()).catch(() => undefined);
}

/** The mailboxes of all accounts, kept current. */
export function useMailboxes() {
  useEffect(() => {
    void getMailboxes().catch(() => undefined);
    for (const account of sharedAccounts.get()?.keys() ?? []) reloadQuietly(account);
    return onChange(['Mailbox'], reloadQuietly, { shared: true });
  }, []);
  return mailboxes.use();
}

/** Finds a mailbox, or creates it at the top level. One that has the name already is taken. */
export async function ensureMailbox(
  name: string,
  role: MailboxRole | null,
  accountId = '',
): Promise<Mailbox> {
  const isNamed = (one: Mailbox) => !one.parentId && one.name === name;
  const isWanted = role ? (one: Mailbox) => one.role === role : isNamed;
  const known = (await getMailboxes(accountId)).find(isWanted);
  if (known) return known;
  const all = await reloadMailboxes(accountId);
  const current = all.find(isWanted);
  if (current) return current;
  const named = all.find(isNamed);
  const change = named ? { update: { [named.id]: { role } } } : { create: { new: { name, role } } };
  const response = await jmap<SetResponse>('Mailbox/set', { accountId, ...change });
  // Another client may have created it meanwhile.
  const made = (await reloadMailboxes(accountId)).find(isWanted);
  if (made) return made;
  checked(response);
  throw new JmapError({ type: 'notFound' });
}

/** The mailbox with a role, which is created if it is missing. */
export const mailboxByRole = (role: MailboxRole, account = '') =>
  ensureMailbox(role[0].toUpperCase() + role.slice(1), role, account);

/** Whether the user may send as an account, and keep the drafts and the sent mail in it. */
export function maySendFrom(account: string) {
  if (!account) return true;
  const mayFile = ({ role, myRights }: Mailbox) =>
    (role !== 'drafts' && role !== 'sent') || (myRights.mayAddItems && myRights.mayRemoveItems);
  const maySend = sharedAccounts.get()?.get(account)?.maySend;
  return Boolean(maySend && (mailboxes.get()[account] ?? []).every(mayFile));
}
