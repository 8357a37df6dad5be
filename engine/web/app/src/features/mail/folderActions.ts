// What the user can do with a folder.

import { cancelBeforeDeleting } from '@/features/compose';
import { translate } from '@/i18n';
import { accountOf, checked, jmap, reloadMailboxes, type Mailbox, type SetResponse } from '@/jmap';
import { confirm, toast } from '@/ui';
import { expunge, offerPartialUndo } from './actions';
import { change } from './change';
import { placeOf } from './folders';
import { resultsAt } from './snapshot';

/** Calls `Mailbox/set`, and reads the folders again. */
export async function setFolders(accountId: string, changes: object) {
  const response = checked(await jmap<SetResponse>('Mailbox/set', { accountId, ...changes }));
  await reloadMailboxes(accountId);
  return response;
}

/** Mail that has arrived since `state` stays unread. */
export async function markAllRead(folder: Mailbox, state: string) {
  const ids = await resultsAt(state, { filter: { inMailbox: folder.id, notKeyword: '$seen' } });
  const unread = { keywords: {}, mailboxIds: {} };
  const options = { assumed: unread, onPartial: offerPartialUndo(ids.length) };
  const undo = await change(ids, () => ({ 'keywords/$seen': true }), options);
  toast(translate('wm-marked-read', { count: ids.length }), { undo });
}

/** Mail that has arrived since `state` is kept. */
export async function emptyFolder(folder: Mailbox, state: string) {
  const ids = await resultsAt(state, { filter: { inMailbox: folder.id } });
  const agreed = await confirm({
    title: translate('wm-empty-title', { folder: placeOf(folder) }),
    body: translate('wm-loses', { count: ids.length }),
    action: translate('wm-empty'),
    danger: true,
  });
  if (!agreed || !(await cancelBeforeDeleting(ids))) return;
  await change(ids, expunge(folder.id));
  toast(translate('deleted'));
}

export async function deleteFolder(folder: Mailbox): Promise<void> {
  const [count, account] = [folder.totalEmails, accountOf(folder.id)];
  const agreed = await confirm({
    title: translate('wm-delete-folder-title', { folder: placeOf(folder) }),
    body: translate('wm-loses', { count }),
    action: translate('delete'),
    danger: true,
  });
  if (!agreed || (count > 0 && !(await cancelBeforeDeleting(folder)))) return;
  // The user has not agreed to lose mail that arrived while the question was open.
  const current = (await reloadMailboxes(account)).find(({ id }) => id === folder.id);
  if (current && current.totalEmails > count) return deleteFolder(current);
  await setFolders(account, { destroy: [folder.id], onDestroyRemoveEmails: count > 0 });
  toast(translate('deleted'));
}
