// What the user may do in a shared account (RFC 8621 §2). In their own, everything is offered.

import { accountOf, mailboxes, sharedAccounts, type Mailbox, type MailboxRole } from '@/jmap';
import type { Meta } from './cache';
import { addressOf, purposeOf } from './folders';
import type { View } from './view';

type Right = keyof Mailbox['myRights'];

/** Whether the user acts as the owner of an account: it is their own, or their team's. */
export const actsAsOwner = (account: string) =>
  !account || Boolean(sharedAccounts.get()?.get(account)?.isTeam);

/** The name by which the API knows such an account. `own` is the user's. */
export const apiNameOf = (account: string, own: string) => (account ? addressOf(account) : own);

export const mayIn = (folder: Mailbox, right: Right) =>
  !accountOf(folder.id) || folder.myRights[right];

/** Whether all folders of some emails give a right. Without emails, the open folder decides. */
export function may({ account, folder }: View, right: Right, emails: Meta[]) {
  if (emails.length === 0) return folder ? mayIn(folder, right) : !account;
  return emails.every(({ id, mailboxIds }) => {
    if (!accountOf(id)) return true;
    const holders = (mailboxes.get()[accountOf(id)] ?? []).filter((one) => mailboxIds[one.id]);
    return holders.length > 0 && holders.every((one) => mayIn(one, right));
  });
}

export const mayCreateTopLevel = (account: string) =>
  !account || Boolean(sharedAccounts.get()?.get(account)?.mayCreateTopLevel);

/** Whether mail can be put into a folder. Among the snoozed, it would have no time to return. */
export const takesMail = (folder: Mailbox) =>
  mayIn(folder, 'mayAddItems') && purposeOf(folder) !== 'snoozed';

/** Whether mail can be put into the folder with a role, which may have to be created. */
export function mayFileIn({ account, folders }: View, role: MailboxRole) {
  const folder = folders.find((one) => one.role === role);
  return folder ? takesMail(folder) : mayCreateTopLevel(account);
}
