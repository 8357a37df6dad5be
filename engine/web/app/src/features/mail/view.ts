// What the parts of the mail screen share: the state in the URL and the open dialog.

import type { MailSettings, SavedSearch } from '@/features/compose';
import type { Subject } from '@/features/sharing/rights';
import type { Mailbox } from '@/jmap';
import { createStore } from '@/store';
import { createContext, useContext, useSyncExternalStore } from 'react';
import type { Summary } from './cache';
import type { List } from './list';
import type { Search } from './search';

export interface View {
  /**
   * The shared account that is shown, or '' for the user's own. The folders belong to it. The list of
   * a search has other accounts too; `accounts.ts` makes the view for their emails.
   */
  account: string;
  folders: Mailbox[];
  /** Undefined during a search. */
  folder?: Mailbox;
  search?: Search;
  list: List;
  settings: MailSettings;
  /** The email that is being read, or an empty string. */
  openId: string;
  /** Whether the reading pane replaces the list. */
  isSinglePane: boolean;
  params: Partial<Record<'folder' | 'q' | 'sort' | 'show' | 'email' | 'alone', string>>;
  /** Changes the query of the URL. */
  go: (changes: Record<string, string>, replace?: boolean) => void;
}

export const ViewContext = createContext<View | null>(null);
export const useView = () => useContext(ViewContext) as View;

/** The view that is shown, for an action that ends later than it began. */
export const onScreen: { view?: View } = {};

/** The email that was opened last. `View.openId` follows only when the screen has been rendered. */
export const openNow = () => new URLSearchParams(location.search).get('email') ?? '';

/** Whether the user has asked for another list, which has not been rendered yet. */
export function isOutdated({ params }: View) {
  const wanted = new URLSearchParams(location.search);
  return (['folder', 'q', 'show'] as const).some(
    (name) => (wanted.get(name) ?? '') !== (params[name] ?? ''),
  );
}

/** What an action applies to. */
export interface Target {
  /** The emails that are known, which decide whether an action sets a mark or removes it. */
  known: Summary[];
  /** Finds all of its emails. */
  ids: () => Promise<string[]>;
  /** If set, the emails that have left this folder meanwhile are not moved. */
  folderId?: string;
  /** Called just before its emails leave the folder. */
  leave: (ids: string[]) => void;
}

export type DialogRequest =
  | { kind: 'move' | 'copy' | 'labels' | 'snooze'; target: Target }
  | { kind: 'source' | 'why' | 'redirect'; emailId: string }
  | { kind: 'saved-search'; saved?: SavedSearch }
  | { kind: 'folder'; account: string; folder?: Mailbox; parentId?: string }
  | { kind: 'share'; subject: Subject; title: string }
  | { kind: 'search' | 'shortcuts' | 'go' };

export const dialog = createStore<DialogRequest | undefined>(undefined);
export const closeDialog = () => dialog.set(undefined);

export function useMedia(query: string) {
  const subscribe = (listener: () => void) => {
    const media = matchMedia(query);
    media.addEventListener('change', listener);
    return () => media.removeEventListener('change', listener);
  };
  return useSyncExternalStore(subscribe, () => matchMedia(query).matches);
}

export const usePhone = () => useMedia('(max-width: 760px)');
