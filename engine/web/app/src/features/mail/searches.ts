// A search in the user's own account and in all shared ones. Each has its own folders.

import type { MailSettings } from '@/features/compose';
import { fold } from '@/i18n';
import { mailboxes, sharedAccounts } from '@/jmap';
import { addressOf, purposeOf, treeOf } from './folders';
import { mayIn } from './rights';
import { parseSearch, type Context } from './search';

export type Facts = Pick<Context, 'now' | 'own'>;

const isCalled = (wanted: string, ...names: (string | undefined)[]) =>
  names.some((name) => name && fold(name) === fold(wanted));

function folderCalled(name: string, account: string) {
  const tree = treeOf(mailboxes.get()[account] ?? []);
  const exact = tree.find(({ folder, path }) => isCalled(name, path, purposeOf(folder)));
  return (exact ?? tree.find(({ folder }) => isCalled(name, folder.name)))?.folder.id;
}

function isAccountCalled(name: string, account: string) {
  const address = addressOf(account);
  return isCalled(name, address, address.split('@')[0], ...(account ? [] : ['me', 'moi']));
}

/** Whether an account has mail that the user may read, or its folders are not known yet. */
const isReadable = (account: string) =>
  mailboxes.get()[account]?.some((folder) => mayIn(folder, 'mayReadItems')) ?? true;

/** The meaning of a search in each account. The user's own comes first. */
export function searchesOf(text: string, { labels }: MailSettings, facts?: Facts) {
  const accounts = ['', ...[...(sharedAccounts.get()?.keys() ?? [])].filter(isReadable)];
  const contextOf = (account: string): Context => ({
    ...facts,
    folder: (name) =>
      folderCalled(name, account) ??
      (accounts.some((other) => folderCalled(name, other)) ? null : undefined),
    mailbox: (name) =>
      accounts.some((one) => isAccountCalled(name, one))
        ? isAccountCalled(name, account)
        : undefined,
    label: (name) => labels.find((label) => isCalled(name, label.name, label.keyword))?.keyword,
  });
  return accounts.map((accountId) => ({ accountId, ...parseSearch(text, contextOf(accountId)) }));
}
