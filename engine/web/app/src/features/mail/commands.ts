// The actions on a target, as the toolbars and the shortcuts offer them.

import { compose } from '@/features/compose';
import { translate } from '@/i18n';
import { mailboxByRole } from '@/jmap';
import type { MenuAction } from '@/ui';
import { AlarmClock, Archive, Copy, Eraser, Flag, FolderInput, Inbox, Mail } from 'lucide-react';
import { MailOpen, Paperclip, ShieldAlert, ShieldCheck, Tag, Trash2 } from 'lucide-react';
import { archive, forgetReport, mark, markRead, moveTo, remove, report } from './actions';
import { purposeOf } from './folders';
import { dialog, type Target, type View } from './view';

export type Command = MenuAction & Required<Pick<MenuAction, 'icon'>>;

export function commandsFor(view: View, target: Target) {
  const { known } = target;
  const has = (keyword: string) => known.some(({ keywords }) => keywords[keyword]);
  const junk = view.folders.find(({ role }) => role === 'junk');
  const isJunk = known.length > 0 && known.every((one) => junk && one.mailboxIds[junk.id]);
  const [isUnread, isFlagged] = [known.some(({ keywords }) => !keywords.$seen), has('$flagged')];
  const place = purposeOf(view.folder);
  const ask = (kind: 'move' | 'copy' | 'labels' | 'snooze') => () => dialog.set({ kind, target });
  const command = (label: string, icon: Command['icon'], onAction: () => unknown, hidden = false) =>
    ({ label, icon, onAction, hidden }) satisfies Command;
  const toInbox = async () => moveTo(view, target, await mailboxByRole('inbox'));
  const forward = async () => compose({ mode: 'forward-attached', emailIds: await target.ids() });
  return {
    archive:
      place === 'archive' || place === 'trash' || place === 'snoozed'
        ? command(translate('wm-to-inbox'), Inbox, toInbox)
        : command(translate('wm-archive'), Archive, () => archive(view, target)),
    remove: command(translate(place === 'trash' ? 'wm-destroy' : 'delete'), Trash2, () =>
      remove(view, target),
    ),
    spam: isJunk
      ? command(translate('wm-not-spam'), ShieldCheck, () => report(view, target, false))
      : command(translate('wm-spam'), ShieldAlert, () => report(view, target, true)),
    read: isUnread
      ? command(translate('wm-mark-read'), MailOpen, () => markRead(view, target, true))
      : command(translate('wm-mark-unread'), Mail, () => markRead(view, target, false)),
    move: command(translate('wm-move'), FolderInput, ask('move')),
    snooze: command(translate('wm-snooze'), AlarmClock, ask('snooze'), isJunk),
    flag: command(translate(isFlagged ? 'wm-unflag' : 'wm-flag'), Flag, () =>
      mark(target, '$flagged', !isFlagged),
    ),
    labels: command(translate('wm-labels'), Tag, ask('labels')),
    copy: command(translate('wm-copy'), Copy, ask('copy')),
    forward: command(translate('wm-forward-attached'), Paperclip, forward),
    forget: command(
      translate('wm-forget'),
      Eraser,
      () => forgetReport(target),
      !has('$junk') && !has('$notjunk'),
    ),
  };
}
