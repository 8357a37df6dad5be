// The settings of the webmail, which the server keeps in the object `MailSettings`.

import { checked, jmap, onChange, requestOnExit, type GetResponse, type SetResponse } from '@/jmap';
import { readOrKept, request } from '@/jmap';
import { createStore } from '@/store';
import { useEffect } from 'react';
import './labels.css';

export const LABEL_COLORS = [
  'red',
  'orange',
  'yellow',
  'green',
  'teal',
  'blue',
  'purple',
  'pink',
  'grey',
] as const;

export interface Label {
  keyword: string;
  name: string;
  /** One of `LABEL_COLORS`. The style sheet defines `--label-COLOR`. */
  color: string;
}

export interface SavedSearch {
  name: string;
  /** The text of the search box. */
  query: string;
}

export interface MailSettings {
  layout: 'right' | 'below' | 'off';
  conversations: boolean;
  /** Null if opening a message never marks it as read. */
  markReadSeconds: number | null;
  undoSeconds: number;
  /** For which mail remote images load unasked, besides that of `remoteContentSenders`. */
  remoteContent: 'ask' | 'contacts' | 'always';
  /** Addresses in lower case. */
  remoteContentSenders: string[];
  labels: Label[];
  savedSearches: SavedSearch[];
  /** In pixels. A pane that is missing has its default size. */
  paneSizes: Partial<Record<'folders' | 'listWidth' | 'listHeight', number>>;
  notifications: boolean;
  emptyTrashAtSignOut: boolean;
  composeHtml: boolean;
  /** Whether plain text is shown in a fixed-width font. */
  fixedWidth: boolean;
  /** Whether single letters act as shortcuts. */
  shortcuts: boolean;
  /** The IDs of the collapsed folders. */
  closedFolders: string[];
  /** Null until the user has chosen a view. */
  calendarView: string | null;
  /** The paths of the calendars whose events are not shown. */
  hiddenCalendars: string[];
}

const DEFAULTS: MailSettings = {
  layout: 'right',
  conversations: true,
  markReadSeconds: 0,
  undoSeconds: 10,
  remoteContent: 'ask',
  remoteContentSenders: [],
  labels: [],
  savedSearches: [],
  paneSizes: {},
  notifications: false,
  emptyTrashAtSignOut: false,
  composeHtml: true,
  fixedWidth: false,
  shortcuts: true,
  closedFolders: [],
  calendarView: null,
  hiddenCalendars: [],
};

const shown = createStore<{ data?: MailSettings; error?: unknown }>({});
let stored: MailSettings | undefined;
/** The changes that the server has not confirmed, oldest first. They are shown already. */
const pending = new Set<Partial<MailSettings>>();
/** Reads and writes take turns, so that an older response never replaces a newer one. */
let queue: Promise<unknown> = Promise.resolve();
let waitingRead: Promise<MailSettings> | undefined;

const publish = () => shown.set({ data: stored && Object.assign({}, stored, ...pending) });

function inTurn<T>(task: () => Promise<T>) {
  const result = queue.then(task);
  queue = result.catch(() => undefined);
  return result;
}

/** Reads the settings from the server. */
export function reloadMailSettings(): Promise<MailSettings> {
  return (waitingRead ??= inTurn(async () => {
    waitingRead = undefined;
    try {
      const results = await (stored ? request : readOrKept)([['MailSettings/get', {}]]);
      // An offline copy from an older release lacks the newer settings.
      stored = { ...DEFAULTS, ...results.get<GetResponse<MailSettings>>(0).list[0] };
      publish();
      return stored;
    } catch (error) {
      shown.set({ ...shown.get(), error });
      throw error;
    }
  }));
}

export const getMailSettings = async () => shown.get().data ?? reloadMailSettings();

/** Shows a change at once. If the server refuses it, it is taken back and the error is thrown. */
export function saveMailSettings(change: Partial<MailSettings>): Promise<void> {
  const patch = { ...change };
  pending.add(patch);
  publish();
  return inTurn(async () => {
    try {
      checked(await jmap<SetResponse>('MailSettings/set', { update: { singleton: patch } }));
      stored &&= { ...stored, ...patch };
    } finally {
      pending.delete(patch);
      publish();
    }
  });
}

/** The pause after which a series of clicks is saved. */
const PAUSE_MS = 1000;
let unsent: Partial<MailSettings> = {};

/** Shows a change at once, and saves it together with those that follow within a moment. */
export async function saveMailSettingsSoon(change: Partial<MailSettings>): Promise<void> {
  pending.delete(unsent);
  const patch = (unsent = { ...unsent, ...change });
  pending.add(patch);
  publish();
  await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  if (patch !== unsent) return;
  pending.delete(patch);
  unsent = {};
  await saveMailSettings(patch);
}

// A page that closes runs no more timers, and its requests are cancelled. A patch holds whole
// values, so the server may receive it twice.
globalThis.addEventListener?.('pagehide', () => {
  if (pending.size === 0) return;
  requestOnExit([['MailSettings/set', { update: { singleton: Object.assign({}, ...pending) } }]]);
});

const reload = () => void reloadMailSettings().catch(() => undefined);
let users = 0;
let unsubscribe: (() => void) | undefined;

export function useMailSettingsQuery() {
  useEffect(() => {
    if (users++ === 0) {
      reload();
      unsubscribe = onChange(['MailSettings'], reload);
    }
    return () => {
      if (--users === 0) unsubscribe?.();
    };
  }, []);
  const { data, error } = shown.use();
  return { data, error, isPending: !data && !error, refetch: reload };
}

/** The settings, kept current. The defaults stand in until they have been read. */
export const useMailSettings = () => useMailSettingsQuery().data ?? DEFAULTS;
