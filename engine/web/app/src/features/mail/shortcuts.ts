// The keyboard. Shortcuts of one character can be switched off (WCAG 2.2 §2.1.4).

import { compose } from '@/features/compose';
import { reloadMailboxes } from '@/jmap';
import { useEffect, useRef } from 'react';
import { markRead, start, undoLast } from './actions';
import { emailOf, invalidate } from './cache';
import { commandsFor } from './commands';
import { shownMembers } from './conversation';
import { currentTarget, extendTo, toggleRow } from './targets';
import { cursor, dialog, NOTHING, selection, type View } from './view';

const PAGE_ROWS = 10;

export function refresh() {
  invalidate();
  return reloadMailboxes();
}

/** Opens a row, or continues its draft. */
export function openRow(view: View, index: number) {
  const id = view.list.idAt(index);
  cursor.set(index);
  if (!id) return;
  if (view.folder?.role === 'drafts') compose({ mode: 'draft', emailId: id });
  else view.go({ email: id }, Boolean(view.openId));
}

function moveCursor(view: View, wanted: number, extend = false) {
  const index = Math.max(0, Math.min(view.list.count - 1, wanted));
  if (extend) return extendTo(view.list, index);
  return view.openId ? openRow(view, index) : cursor.set(index);
}

const on = (name: keyof ReturnType<typeof commandsFor>) => (view: View) => {
  const target = currentTarget(view);
  const command = target && commandsFor(view, target)[name];
  return command && !command.hidden && command.onAction();
};

const seen = (isRead: boolean) => (view: View) => {
  const target = currentTarget(view);
  return target && markRead(view, target, isRead);
};

const answer = (mode: 'reply' | 'reply-all' | 'forward') => (view: View) => {
  const email = emailOf(view.openId || (view.list.idAt(cursor.get()) ?? ''));
  if (!email) return;
  const last = view.search
    ? email
    : shownMembers(view, email).findLast((one) => !one.keywords.$draft);
  compose({ mode, emailId: (last ?? email).id });
};

function back(view: View) {
  if (selection.get().isAll || selection.get().ids.size > 0) return selection.set(NOTHING);
  if (view.openId) view.go({ email: '' });
}

/** The keys, the message `wm-key-NAME` that describes them, and what they do. */
export const SHORTCUTS: [keys: string[], name: string, run: (view: View) => unknown][] = [
  [['j'], 'next', (view) => moveCursor(view, cursor.get() + 1)],
  [['k'], 'previous', (view) => moveCursor(view, cursor.get() - 1)],
  [['o'], 'open', (view) => openRow(view, cursor.get())],
  [['u', 'Escape'], 'back', back],
  [['x'], 'select', (view) => toggleRow(view.list, cursor.get())],
  [['*'], 'all', () => selection.set({ ...NOTHING, isAll: true })],
  [['g'], 'go', () => dialog.set({ kind: 'go' })],
  [['/'], 'search', () => document.querySelector<HTMLInputElement>('.wm-search input')?.select()],
  [['.'], 'refresh', refresh],
  [['c'], 'compose', () => compose({ mode: 'new' })],
  [['r'], 'reply', answer('reply')],
  [['a'], 'reply-all', answer('reply-all')],
  [['f'], 'forward', answer('forward')],
  [['e'], 'archive', on('archive')],
  [['#', 'Delete'], 'delete', on('remove')],
  [['!'], 'spam', on('spam')],
  [['v'], 'move', on('move')],
  [['l'], 'labels', on('labels')],
  [['b'], 'snooze', on('snooze')],
  [['s'], 'flag', on('flag')],
  [['I'], 'read', seen(true)],
  [['U'], 'unread', seen(false)],
  [['z'], 'undo', undoLast],
  [['?'], 'help', () => dialog.set({ kind: 'shortcuts' })],
];

/** What a key does while the list has the focus. */
function inList(view: View, { key, shiftKey, ctrlKey, metaKey }: KeyboardEvent) {
  if (ctrlKey || metaKey) {
    return key === 'a' ? () => selection.set({ ...NOTHING, isAll: true }) : undefined;
  }
  const steps = { ArrowDown: 1, ArrowUp: -1, PageDown: PAGE_ROWS, PageUp: -PAGE_ROWS };
  const step = { ...steps, Home: -Infinity, End: Infinity }[key];
  if (step) return () => moveCursor(view, cursor.get() + step, shiftKey);
  if (key === 'Enter') return () => openRow(view, cursor.get());
  return key === ' ' ? () => toggleRow(view.list, cursor.get()) : undefined;
}

const TYPING = 'input:not([type=checkbox]), textarea, select, [contenteditable]';
const OVERLAYS = '.backdrop, .popover';

export function useShortcuts(view: View) {
  const latest = useRef(view);
  useEffect(() => void (latest.current = view));
  useEffect(() => {
    const handle = (event: KeyboardEvent) => {
      const { key, ctrlKey, metaKey, altKey } = event;
      const target = event.target as HTMLElement;
      const isElsewhere = target.closest?.(`${TYPING}, [role=dialog], ${OVERLAYS}`);
      if (event.defaultPrevented || event.isComposing || isElsewhere) return;
      if (dialog.get() || document.querySelector(OVERLAYS)) return;
      // Some keyboards need AltGr or Option for `#`.
      const isPlain = !metaKey && (!ctrlKey || altKey) && (!altKey || key === '#');
      const isOn = isPlain && (key.length > 1 || latest.current.settings.shortcuts);
      const shortcut = isOn ? SHORTCUTS.find(([keys]) => keys.includes(key))?.[2] : undefined;
      const ofList = target.closest?.('.wm-rows') && inList(latest.current, event);
      const run = ofList || (shortcut && (() => shortcut(latest.current)));
      if (!run) return;
      event.preventDefault();
      start(run);
    };
    document.addEventListener('keydown', handle);
    return () => document.removeEventListener('keydown', handle);
  }, []);
}
