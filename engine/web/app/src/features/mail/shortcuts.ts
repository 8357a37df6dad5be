// The keyboard. Shortcuts of one character can be switched off (WCAG 2.2 §2.1.4).

import { compose } from '@/features/compose';
import { maySendFrom, reloadMailboxes } from '@/jmap';
import { questions } from '@/ui';
import { useEffect, useLayoutEffect, useRef } from 'react';
import { markRead, start, undoLast } from './actions';
import { emailOf, invalidate } from './cache';
import { commandsFor } from './commands';
import { shownMembers } from './conversation';
import { may } from './rights';
import { clearSelection, cursorId, cursorIndex, extendTo, indexFromCursor } from './selection';
import { placeCursor, selectAll, selectedCount, toggleRow } from './selection';
import { currentTarget } from './targets';
import { ignoreTyping, typeAhead } from './typeAhead';
import { closeDialog, dialog, onScreen, openNow, type View } from './view';

const PAGE_ROWS = 10;

export function refresh() {
  invalidate();
  return reloadMailboxes(onScreen.view?.account);
}

/** Opens a row, or continues its draft. With `isAlone`, the message takes the place of the list. */
export function openRow(view: View, index: number, isAlone = false) {
  if (index < 0) return;
  const id = view.list.idAt(index);
  placeCursor(view.list, index);
  // The next key would act on the open message, which the cursor has left.
  if (!id) return view.go({ email: '' }, true);
  const isContinued = view.folder?.role === 'drafts' && maySendFrom(view.account);
  if (isContinued) compose({ mode: 'draft', emailId: id });
  else view.go({ email: id, ...(isAlone && { alone: '1' }) }, Boolean(openNow()));
}

function moveCursor(view: View, rows: number, extend = false) {
  const index = indexFromCursor(view.list, rows);
  if (selectedCount(view.list) === 0) clearSelection();
  if (document.activeElement === document.body)
    document.querySelector<HTMLElement>('.wm-rows')?.focus();
  if (extend) return extendTo(view.list, index);
  return openNow() ? openRow(view, index) : placeCursor(view.list, index);
}

const isListHidden = (view: View) => view.isSinglePane && Boolean(openNow());

const on = (name: keyof ReturnType<typeof commandsFor>) => (view: View) => {
  const target = currentTarget(view);
  const command = target && commandsFor(view, target)[name];
  return command && !command.hidden && command.onAction();
};

const seen = (isRead: boolean) => (view: View) => {
  const target = currentTarget(view);
  return target && may(view, 'maySetSeen', target.known) && markRead(view, target, isRead);
};

type Answer = 'reply' | 'reply-all' | 'forward';

/** Answers the last message of an email's conversation. */
export function answerRow(view: View, emailId: string, mode: Answer) {
  const email = emailOf(emailId);
  if (!email) return compose({ mode, emailId });
  const last = view.search
    ? email
    : shownMembers(view, email).findLast((one) => !one.keywords.$draft);
  compose({ mode, emailId: (last ?? email).id });
}

const answer = (mode: Answer) => (view: View) => {
  const emailId = openNow() || cursorId(view.list);
  // The words that follow are still no shortcuts.
  return emailId ? answerRow(view, emailId, mode) : ignoreTyping();
};

function search(view: View) {
  if (isListHidden(view)) view.go({ email: '' });
  typeAhead(() => {
    const field = document.querySelector<HTMLInputElement>('.wm-search input');
    field?.focus();
    field?.select();
    return field === document.activeElement ? field : null;
  });
}

function back(view: View) {
  if (selectedCount(view.list) > 0 && !isListHidden(view)) return clearSelection();
  if (openNow()) view.go({ email: '' });
}

/** The keys, the message `wm-key-NAME` that describes them, and what they do. */
export const SHORTCUTS: [keys: string[], name: string, run: (view: View) => unknown][] = [
  [['j'], 'next', (view) => moveCursor(view, 1)],
  [['k'], 'previous', (view) => moveCursor(view, -1)],
  [['o'], 'open', (view) => openRow(view, cursorIndex(view.list))],
  [['O'], 'open-alone', (view) => openRow(view, cursorIndex(view.list), true)],
  [['u', 'Escape'], 'back', back],
  [['x'], 'select', (view) => isListHidden(view) || toggleRow(view.list, cursorIndex(view.list))],
  [['*'], 'all', (view) => isListHidden(view) || selectAll(view.list)],
  [['g'], 'go', () => dialog.set({ kind: 'go' })],
  [['/'], 'search', search],
  [['.'], 'refresh', refresh],
  [['c'], 'compose', ({ account }) => compose({ mode: 'new', account })],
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
    return key === 'a' ? () => selectAll(view.list) : undefined;
  }
  const steps = { ArrowDown: 1, ArrowUp: -1, PageDown: PAGE_ROWS, PageUp: -PAGE_ROWS };
  const step = { ...steps, Home: -Infinity, End: Infinity }[key];
  if (step) return () => moveCursor(view, step, shiftKey);
  if (key === 'Enter') return () => openRow(view, cursorIndex(view.list), shiftKey);
  return key === ' ' ? () => toggleRow(view.list, cursorIndex(view.list)) : undefined;
}

const REPEATING = /^([jk]$|Arrow|Page)/;
const TYPING = 'input:not([type=checkbox]), textarea, select, [contenteditable]';
const OVERLAYS = '.backdrop, .popover';

export function useShortcuts(view: View) {
  const latest = useRef(view);
  useEffect(() => void (latest.current = view));
  const request = dialog.use();
  useLayoutEffect(() => {
    const focused = () => document.activeElement?.closest('.dialog') && document.activeElement;
    return request && typeAhead(focused, closeDialog);
  }, [request]);
  useEffect(() => {
    const handle = (event: KeyboardEvent) => {
      const { key, ctrlKey, metaKey, altKey } = event;
      const target = event.target as HTMLElement;
      const isElsewhere = target.closest?.(`${TYPING}, [role=dialog], .composer, ${OVERLAYS}`);
      if (event.defaultPrevented || event.isComposing || isElsewhere) return;
      if (dialog.get() || questions.get().length > 0 || document.querySelector(OVERLAYS)) return;
      // Some keyboards need AltGr or Option for `#`.
      const isPlain = !metaKey && (!ctrlKey || altKey) && (!altKey || key === '#');
      const isOn = isPlain && (key.length > 1 || latest.current.settings.shortcuts);
      const shortcut = isOn ? SHORTCUTS.find(([keys]) => keys.includes(key))?.[2] : undefined;
      const ofList = target.closest?.('.wm-rows') && inList(latest.current, event);
      const run = ofList || (shortcut && (() => shortcut(latest.current)));
      if (!run) return;
      event.preventDefault();
      // A key that is held a moment too long must not act on the following messages.
      if (event.repeat && !REPEATING.test(key)) return;
      start(run);
    };
    document.addEventListener('keydown', handle);
    return () => document.removeEventListener('keydown', handle);
  }, []);
}
