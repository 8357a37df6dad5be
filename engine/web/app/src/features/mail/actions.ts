// What the user can do with emails. Each action shows at once, and offers Undo where it can.

import { cancelBeforeDeleting, isAnyPending } from '@/features/compose';
import { translate } from '@/i18n';
import { accountOf, ensureMailbox, JmapError, mailboxByRole, type Mailbox } from '@/jmap';
import type { MailboxRole } from '@/jmap';
import { attempt, confirm, toast, toasts } from '@/ui';
import { byAccount, partsOf, viewIn } from './accounts';
import { emailOf, keywordPath, type Meta, type Patch } from './cache';
import { change, moved, type Edit } from './change';
import { nameOf, SNOOZED } from './folders';
import { actsAsOwner, mayFileIn } from './rights';
import { setSnoozes } from './snoozes';
import { openNow, type Target, type View } from './view';

/**
 * Returns a callback that offers to undo the part of a change to `total` emails that has succeeded.
 * The offer withdraws no other one, because the user may have acted again in the meantime.
 */
export const offerPartialUndo = (total: number) => (count: number, undo: () => Promise<unknown>) =>
  toast(translate('wm-partly-changed', { count, total }), { undo });

/** Shows what was done while the server is still asked. A refusal withdraws the toast. */
async function announce(ids: string[], edit: Edit, text: string) {
  const done = change(ids, edit, { onPartial: offerPartialUndo(ids.length) });
  const undo = async () => (await done)();
  const withdraw = (which: unknown) => toasts.set(toasts.get().filter((one) => one.undo !== which));
  if (lastUndo) withdraw(lastUndo);
  lastUndo = undo;
  toast(text, { undo });
  await done.catch((error: unknown) => {
    withdraw(undo);
    throw error;
  });
}

let lastUndo: (() => Promise<unknown>) | undefined;

/** Undoes the latest action, while its toast is shown. */
export async function undoLast() {
  const shown = toasts.get().find((one) => lastUndo && one.undo === lastUndo);
  if (!shown) return;
  toasts.set(toasts.get().filter((one) => one !== shown));
  await shown.undo?.();
  toast(translate('undone'));
}

const hasLeft = ({ known, folderId }: Target) =>
  folderId &&
  known.length > 0 &&
  known.every(({ id }) => emailOf(id) && !emailOf(id)?.mailboxIds[folderId]);

async function file(view: View, target: Target, ids: string[], to: Mailbox, more: Patch = {}) {
  if (ids.length === 0) return;
  if (to.id === view.folder?.id && target.known.every((one) => one.mailboxIds[to.id])) return;
  const mayBePending = to.role === 'trash' && (view.folder?.role === 'sent' || isAnyPending(ids));
  if (mayBePending && !(await cancelBeforeDeleting(ids))) return;
  // A key that was pressed again while a long selection was read must not replace the offer to undo.
  if (hasLeft(target)) return;
  target.leave(ids);
  const text = translate('wm-moved', { count: ids.length, folder: nameOf(to) });
  const edit: Edit = (email) =>
    target.folderId && !email.mailboxIds[target.folderId]
      ? {}
      : { ...moved(email, view.folder?.id, to.id), ...more };
  await announce(ids, edit, text);
}

export async function moveTo(view: View, target: Target, to: Mailbox, more?: Patch) {
  for (const [account, part] of await partsOf(target)) {
    if (accountOf(to.id) === account) await file(view, part, await part.ids(), to, more);
    else await (await import('./transfer')).transfer(part, to, { fromId: view.folder?.id });
  }
}

export async function copyTo(target: Target, to: Mailbox) {
  for (const [account, part] of await partsOf(target)) {
    const ids = await part.ids();
    const text = translate('wm-copied', { count: ids.length, folder: nameOf(to) });
    if (accountOf(to.id) !== account) await (await import('./transfer')).transfer(part, to);
    else await announce(ids, () => ({ [`mailboxIds/${to.id}`]: true }), text);
  }
}

/** Moves each email to the folder with a role in its own account. One Undo takes all back. */
export async function moveToRole(view: View, target: Target, role: MailboxRole) {
  const ids = await target.ids();
  const groups = byAccount(ids);
  const folders = await Promise.all([...groups.keys()].map((one) => mailboxByRole(role, one)));
  if (folders.length < 2) return folders[0] && file(view, target, ids, folders[0]);
  for (const own of groups.values()) {
    if (role === 'trash' && isAnyPending(own) && !(await cancelBeforeDeleting(own))) return;
  }
  target.leave(ids);
  const idIn = Object.fromEntries(folders.map(({ id }) => [accountOf(id), id]));
  const text = translate('wm-moved', { count: ids.length, folder: nameOf(folders[0]) });
  await announce(ids, (email) => moved(email, undefined, idIn[accountOf(email.id)]), text);
}

export const archive = (view: View, target: Target) => moveToRole(view, target, 'archive');

/** Removes emails from a folder. Those that are in no other folder are destroyed. */
export const expunge =
  (folderId?: string): Edit =>
  ({ mailboxIds }) => {
    if (!folderId) return 'destroy';
    if (!mailboxIds[folderId]) return {};
    return Object.keys(mailboxIds).length > 1 ? { [`mailboxIds/${folderId}`]: null } : 'destroy';
  };

async function destroy(target: Target, ids: string[], folderId?: string, isFull = false) {
  const own = translate(isFull ? 'wm-destroy-full' : 'wm-destroy-body');
  const agreed = await confirm({
    title: translate('wm-destroy-title', { count: ids.length }),
    body: accountOf(ids[0]) ? translate('wm-destroy-shared') : own,
    action: translate('wm-destroy'),
    danger: true,
  });
  if (!agreed || (isAnyPending(ids) && !(await cancelBeforeDeleting(ids)))) return;
  target.leave(ids);
  await change(ids, expunge(folderId));
  toast(translate('deleted'));
}

/** Moves to the Trash. Deletes for good what is there already, or if the Trash is not shared. */
export async function remove(view: View, target: Target) {
  const parts = [...(await partsOf(target))];
  const isMovable = ([account, { known }]: [string, Target]) => {
    const own = viewIn(view, account);
    const trashId = own.folders.find(({ role }) => role === 'trash')?.id ?? '';
    const areTrashed = known.length > 0 && known.every(({ mailboxIds }) => mailboxIds[trashId]);
    return mayFileIn(own, 'trash') && !areTrashed;
  };
  if (parts.length > 1 && parts.every(isMovable)) return moveToRole(view, target, 'trash');
  for (const [account, part] of parts) await removeInAccount(viewIn(view, account), part);
}

async function removeInAccount(view: View, target: Target) {
  const [trash, ids] = await Promise.all([
    mayFileIn(view, 'trash') && mailboxByRole('trash', view.account),
    target.ids(),
  ]);
  if (ids.length === 0) return;
  const isInFolder = target.known.every((one) => view.folder && one.mailboxIds[view.folder.id]);
  const folderId = isInFolder ? view.folder?.id : undefined;
  if (!trash) return destroy(target, ids, folderId);
  const isTrashed = (email: Meta) => Object.keys(email.mailboxIds).join() === trash.id;
  const areTrashed = target.known.length === ids.length && target.known.every(isTrashed);
  const isInTrash =
    view.folder?.id === trash.id && target.known.every((one) => one.mailboxIds[trash.id]);
  if (isInTrash || areTrashed) return destroy(target, ids, trash.id);
  await file(view, target, ids, trash).catch((error: unknown) => {
    if (!(error instanceof JmapError && error.type === 'overQuota')) throw error;
    return destroy(target, ids, folderId, true);
  });
}

const ownedParts = async (target: Target) =>
  [...(await partsOf(target))].filter(([account]) => actsAsOwner(account));

/** The server's filter learns from the move and from the keywords (RFC 9051 §2.3.2). */
export async function report(view: View, target: Target, isSpam: boolean) {
  const marks: Patch = { 'keywords/$junk': isSpam || null, 'keywords/$notjunk': !isSpam || null };
  for (const [account, part] of await ownedParts(target)) {
    await moveTo(view, part, await mailboxByRole(isSpam ? 'junk' : 'inbox', account), marks);
  }
}

export async function forgetReport(target: Target) {
  const marks = { 'keywords/$junk': null, 'keywords/$notjunk': null };
  await announce(await target.ids(), () => marks, translate('wm-forgotten'));
}

export const mark = async (target: Target, keyword: string, isSet: boolean) =>
  change(await target.ids(), () => ({ [keywordPath(keyword)]: isSet || null }));

/** Marks as read or unread. An open conversation is closed, or it would be read again. */
export function markRead(view: View, target: Target, isRead: boolean) {
  if (!isRead && target.known.some(({ id }) => id === openNow())) view.go({ email: '' }, true);
  return mark(target, '$seen', isRead);
}

export async function snooze(view: View, target: Target, until: Date) {
  for (const [account, part] of await ownedParts(target)) {
    const [folder, ids] = await Promise.all([ensureMailbox(SNOOZED, null, account), part.ids()]);
    // The times are stored first, so that no email waits without one.
    await setSnoozes(ids, folder.id, until);
    await file(view, part, ids, folder);
  }
}

/** For an action whose caller does not wait: its error becomes a toast. */
export const start = (action: () => unknown) => void attempt(action);
