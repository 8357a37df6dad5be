// What the user can do with a folder.

import { translate } from '@/i18n';
import { checked, jmap, reloadMailboxes, type Mailbox, type SetResponse } from '@/jmap';
import { confirm, toast } from '@/ui';
import { expunge, offerPartialUndo } from './actions';
import { change } from './change';
import { nameOf } from './folders';
import { queryIds } from './list';

/** Calls `Mailbox/set`, and reads the folders again. */
export async function setFolders(changes: object) {
  const response = checked(await jmap<SetResponse>('Mailbox/set', changes));
  await reloadMailboxes();
  return response;
}

export async function markAllRead(folder: Mailbox) {
  const ids = await queryIds({ filter: { inMailbox: folder.id, notKeyword: '$seen' } });
  const unread = { keywords: {}, mailboxIds: {} };
  const options = { assumed: unread, onPartial: offerPartialUndo(ids.length) };
  const undo = await change(ids, () => ({ 'keywords/$seen': true }), options);
  toast(translate('wm-marked-read', { count: ids.length }), { undo });
}

export async function emptyFolder(folder: Mailbox) {
  // Mail that arrives while the question is open is kept.
  const ids = await queryIds({ filter: { inMailbox: folder.id } });
  const agreed = await confirm({
    title: translate('wm-empty-title', { folder: nameOf(folder) }),
    body: translate('wm-loses', { count: ids.length }),
    action: translate('wm-empty'),
    danger: true,
  });
  if (!agreed) return;
  await change(ids, expunge(folder.id));
  toast(translate('deleted'));
}

export async function deleteFolder(folder: Mailbox) {
  const count = folder.totalEmails;
  const agreed = await confirm({
    title: translate('wm-delete-folder-title', { folder: nameOf(folder) }),
    body: translate('wm-loses', { count }),
    action: translate('delete'),
    danger: true,
  });
  if (!agreed) return;
  await setFolders({ destroy: [folder.id], onDestroyRemoveEmails: count > 0 });
  toast(translate('deleted'));
}
