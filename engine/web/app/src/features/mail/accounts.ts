// A search lists the mail of several accounts, whereas a request, a folder and a right belong to one.

import { accountOf, mailboxes } from '@/jmap';
import type { Target, View } from './view';

/** The IDs of each account, in their order. */
export function byAccount(ids: string[]) {
  const groups = new Map(
    [...new Set(ids.map((id) => accountOf(id)))].map((one) => [one, [] as string[]]),
  );
  for (const id of ids) groups.get(accountOf(id))?.push(id);
  return groups;
}

/** The view as it is for the emails of an account. */
export const viewIn = (view: View, account: string): View =>
  account === view.account ? view : { ...view, account, folders: mailboxes.get()[account] ?? [] };

/** The accounts of the known emails of a target. Without any, that of the view. */
export function accountsOf(view: View, target?: Target) {
  const accounts = new Set(target?.known.map(({ id }) => accountOf(id)));
  return accounts.size > 0 ? [...accounts] : [view.account];
}

/** The view for a target. For emails of several accounts, it has the user's own folders. */
export function viewOf(view: View, target?: Target) {
  const accounts = accountsOf(view, target);
  return viewIn(view, accounts.length === 1 ? accounts[0] : '');
}

/** Divides a target into one for each account. */
export async function partsOf(target: Target) {
  const groups = [...byAccount(await target.ids())];
  const partOf = (account: string, ids: string[]): Target => {
    const known = target.known.filter(({ id }) => accountOf(id) === account);
    return { ...target, known, ids: async () => ids };
  };
  return new Map(groups.map(([account, ids]) => [account, partOf(account, ids)]));
}
