// What the parts of the mail screen share: the state in the URL, the selection and the open dialog.

import type { MailSettings } from '@/features/compose';
import type { Mailbox } from '@/jmap';
import { createStore } from '@/store';
import { createContext, useContext, useSyncExternalStore } from 'react';
import type { Summary } from './cache';
import type { List } from './list';
import type { Search } from './search';

export interface View {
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
  params: Partial<Record<'folder' | 'q' | 'sort' | 'email', string>>;
  /** Changes the query of the URL. */
  go: (changes: Record<string, string>, replace?: boolean) => void;
}

export const ViewContext = createContext<View | null>(null);
export const useView = () => useContext(ViewContext) as View;

export interface Selection {
  /** With `isAll`, the rows that are left out. */
  ids: ReadonlySet<string>;
  isAll: boolean;
  /** The row from which Shift extends. */
  anchor?: number;
}

export const NOTHING: Selection = { ids: new Set(), isAll: false };
export const selection = createStore(NOTHING);
export const isSelected = ({ ids, isAll }: Selection, id: string) => ids.has(id) !== isAll;
export const selectedCount = ({ ids, isAll }: Selection, list: List) =>
  isAll ? Math.max(0, list.count - ids.size) : ids.size;
/** The index of the row that the keyboard acts on. */
export const cursor = createStore(0);

/** What an action applies to. */
export interface Target {
  /** The emails that are known, which decide whether an action sets a mark or removes it. */
  known: Summary[];
  /** Finds all of its emails. */
  ids: () => Promise<string[]>;
  /** Called just before its emails leave the folder. */
  leave: () => void;
}

export type DialogRequest =
  | { kind: 'move' | 'copy' | 'labels' | 'snooze'; target: Target }
  | { kind: 'source' | 'why'; emailId: string }
  | { kind: 'folder'; folder?: Mailbox; parentId?: string }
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
