// Copies and moves emails to another account (RFC 8621 §4.7), where they get new IDs.
//
// Invariant: an email leaves its folder only after the server has confirmed its copy.

import { translate } from '@/i18n';
import { accountOf, bareId, checked, copyBetween, mailboxes, qualifiedId } from '@/jmap';
import { reloadMailboxes, type Mailbox, type SetResponse } from '@/jmap';
import { toast } from '@/ui';
import { expunge } from './actions';
import { batches, invalidate, type Meta } from './cache';
import { change, readMeta } from './change';
import { placeOf } from './folders';
import { mayIn } from './rights';
import type { Target } from './view';

/** The server copies the content of each. */
const COPIES_PER_CALL = 50;

/** The keywords that the user may set in the folders of an email. The server refuses others. */
function allowedKeywords({ keywords, mailboxIds }: Meta, account: string) {
  const folders = (mailboxes.get()[account] ?? []).filter(({ id }) => mailboxIds[id]);
  const isAllowed = ([keyword]: [string, unknown]) =>
    folders.every((one) => mayIn(one, keyword === '$seen' ? 'maySetSeen' : 'maySetKeywords'));
  return Object.fromEntries(Object.entries(keywords).filter(isAllowed));
}

/** Copies emails into the folders that their `mailboxIds` name. `made` gets the new ID of each. */
async function copyAll(emails: Meta[], account: string, made: Map<string, string>) {
  try {
    for (const batch of batches(emails, COPIES_PER_CALL)) {
      const creations = batch.map((email) => {
        const [{ id, mailboxIds }, keywords] = [email, allowedKeywords(email, account)];
        const folders = Object.keys(mailboxIds).map((one) => [bareId(one), true]);
        return [id, { id: bareId(id), keywords, mailboxIds: Object.fromEntries(folders) }];
      });
      const [from, args] = [accountOf(batch[0].id), { create: Object.fromEntries(creations) }];
      const response = await copyBetween<SetResponse>('Email/copy', from, account, args);
      for (const [id, copy] of Object.entries(response.created ?? {}))
        made.set(id, qualifiedId(account, copy.id));
      checked(response);
    }
  } finally {
    invalidate();
    void reloadMailboxes(account).catch(() => undefined);
  }
}

/** Removes the originals of copies. Returns the function that brings them back. */
async function removeOriginals(emails: Meta[], copies: Map<string, string>, folderId?: string) {
  const edit = (email: Meta) =>
    expunge(folderId && email.mailboxIds[folderId] ? folderId : undefined)(email);
  const restore = await change([...copies.keys()], expunge(folderId));
  const destroyed = emails.filter((one) => copies.has(one.id) && edit(one) === 'destroy');
  const back = destroyed.map((one) => ({ ...one, id: copies.get(one.id) ?? '' }));
  return async () => {
    await restore();
    await copyAll(back, accountOf(emails[0].id), new Map());
  };
}

/** Whether emails can return to their folders. */
function mayReturn(emails: Meta[]) {
  const folders = mailboxes.get()[accountOf(emails[0].id)] ?? [];
  const held = folders.filter(({ id }) => emails.some(({ mailboxIds }) => mailboxIds[id]));
  return held.every((folder) => mayIn(folder, 'mayAddItems'));
}

/** With `move`, the emails then leave the folder `fromId`, or without it all their folders. */
export async function transfer(target: Target, to: Mailbox, move?: { fromId?: string }) {
  const isIn = (folderId?: string) => (one: Meta) => !folderId || one.mailboxIds[folderId];
  // An email that a link has opened need not be in the open folder.
  const fromId = target.known.every(isIn(move?.fromId)) ? move?.fromId : undefined;
  const emails = (await readMeta(await target.ids())).filter(isIn(fromId));
  if (emails.length === 0) return;
  const copies = new Map<string, string>();
  const wanted = emails.map((one): Meta => ({ ...one, mailboxIds: { [to.id]: true } }));
  try {
    await copyAll(wanted, accountOf(to.id), copies);
  } finally {
    // The part that was copied is also moved, so that another attempt makes no second copies.
    if (copies.size > 0) {
      if (move) target.leave([...copies.keys()]);
      const restore = move && (await removeOriginals(emails, copies, fromId));
      const undo = async () => {
        await restore?.();
        await change([...copies.values()], expunge(to.id));
      };
      const mayUndo = mayIn(to, 'mayRemoveItems') && (!move || mayReturn(emails));
      const values = { count: copies.size, folder: placeOf(to) };
      toast(translate(move ? 'wm-moved' : 'wm-copied', values), mayUndo ? { undo } : {});
    }
  }
}
