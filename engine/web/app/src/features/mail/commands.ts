// The actions on a target, as the toolbars and the shortcuts offer them.

import { compose } from '@/features/compose';
import { translate } from '@/i18n';
import type { MailboxRole } from '@/jmap';
import type { MenuAction } from '@/ui';
import { AlarmClock, Archive, Copy, Eraser, Flag, FolderInput, Inbox, Mail } from 'lucide-react';
import { MailOpen, Paperclip, ShieldAlert, ShieldCheck, Tag, Trash2 } from 'lucide-react';
import { accountsOf, viewIn, viewOf } from './accounts';
import { archive, forgetReport, mark, markRead, moveToRole, remove, report } from './actions';
import { purposeOf } from './folders';
import { actsAsOwner, may, mayFileIn } from './rights';
import { dialog, type Target, type View } from './view';

type Command = MenuAction & Required<Pick<MenuAction, 'icon'>>;

export function commandsFor(shown: View, target: Target) {
  const [view, accounts] = [viewOf(shown, target), accountsOf(shown, target)];
  const [{ known }, isGuest] = [target, !accounts.every(actsAsOwner)];
  const lacks = (role: MailboxRole) => accounts.some((one) => !mayFileIn(viewIn(view, one), role));
  const [stays, keepsSeen, keepsKeywords] = (
    ['mayRemoveItems', 'maySetSeen', 'maySetKeywords'] as const
  ).map((right) => !may(view, right, known));
  const isFinal =
    purposeOf(view.folder) === 'trash' ||
    accounts.every((one) => !mayFileIn(viewIn(view, one), 'trash'));
  const has = (keyword: string) => known.some(({ keywords }) => keywords[keyword]);
  const junk = view.folders.find(({ role }) => role === 'junk');
  const isJunk = known.length > 0 && known.every((one) => junk && one.mailboxIds[junk.id]);
  const [isUnread, isFlagged] = [known.some(({ keywords }) => !keywords.$seen), has('$flagged')];
  const place = purposeOf(view.folder);
  const ask = (kind: 'move' | 'copy' | 'labels' | 'snooze') => () => dialog.set({ kind, target });
  const command = (label: string, icon: Command['icon'], onAction: () => unknown, hidden = false) =>
    ({ label, icon, onAction, hidden }) satisfies Command;
  const toInbox = () => moveToRole(view, target, 'inbox');
  const forward = async () => compose({ mode: 'forward-attached', emailIds: await target.ids() });
  return {
    archive:
      place === 'archive' || place === 'trash' || place === 'snoozed'
        ? command(translate('wm-to-inbox'), Inbox, toInbox, stays || lacks('inbox'))
        : command(
            translate('wm-archive'),
            Archive,
            () => archive(view, target),
            stays || lacks('archive'),
          ),
    remove: command(
      translate(isFinal ? 'wm-destroy' : 'delete'),
      Trash2,
      () => remove(view, target),
      stays,
    ),
    // A guest neither trains the filter nor snoozes.
    spam: isJunk
      ? command(translate('wm-not-spam'), ShieldCheck, () => report(view, target, false), isGuest)
      : command(translate('wm-spam'), ShieldAlert, () => report(view, target, true), isGuest),
    read: isUnread
      ? command(translate('wm-mark-read'), MailOpen, () => markRead(view, target, true), keepsSeen)
      : command(translate('wm-mark-unread'), Mail, () => markRead(view, target, false), keepsSeen),
    move: command(translate('wm-move'), FolderInput, ask('move'), stays),
    snooze: command(translate('wm-snooze'), AlarmClock, ask('snooze'), isJunk || isGuest),
    flag: command(
      translate(isFlagged ? 'wm-unflag' : 'wm-flag'),
      Flag,
      () => mark(target, '$flagged', !isFlagged),
      keepsKeywords,
    ),
    labels: command(translate('wm-labels'), Tag, ask('labels'), keepsKeywords),
    copy: command(translate('wm-copy'), Copy, ask('copy')),
    forward: command(translate('wm-forward-attached'), Paperclip, forward, accounts.length > 1),
    forget: command(
      translate('wm-forget'),
      Eraser,
      () => forgetReport(target),
      isGuest || (!has('$junk') && !has('$notjunk')),
    ),
  };
}
