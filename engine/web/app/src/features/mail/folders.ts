// The folders as a tree, under their translated names.

import { translate } from '@/i18n';
import { accountOf, knownSession, sharedAccounts, type Mailbox } from '@/jmap';
import { AlarmClock, Archive, File, Folder, Inbox, Send, ShieldAlert, Trash2 } from 'lucide-react';
import { NotepadText } from 'lucide-react';

/** The stored name of the folder in which snoozed mail waits. */
export const SNOOZED = 'Snoozed';
/** The stored name of the folder of templates, which is also Thunderbird's. */
export const TEMPLATES = 'Templates';
const BY_NAME = new Map<string, Purpose>([
  [SNOOZED, 'snoozed'],
  [TEMPLATES, 'templates'],
]);

/** The folders with a purpose, in their order on the screen. */
const ICONS = {
  inbox: Inbox,
  snoozed: AlarmClock,
  drafts: File,
  templates: NotepadText,
  sent: Send,
  archive: Archive,
  junk: ShieldAlert,
  trash: Trash2,
};
type Purpose = keyof typeof ICONS;
const PURPOSES = Object.keys(ICONS);

export const purposeOf = (folder?: Mailbox): Purpose | undefined =>
  folder?.role ?? (folder && !folder.parentId ? BY_NAME.get(folder.name) : undefined);

export function iconOf(folder: Mailbox) {
  const purpose = purposeOf(folder);
  return purpose ? ICONS[purpose] : Folder;
}

export function nameOf(folder: Mailbox) {
  const purpose = purposeOf(folder);
  return purpose ? translate(`wm-folder-${purpose}`) : folder.name;
}

/** The address of an account. */
export const addressOf = (account: string) =>
  (account ? sharedAccounts.get()?.get(account)?.name : knownSession()?.username) ?? '';

/** The name of a folder, and that of its account if it is a shared one. */
export function placeOf(folder: Mailbox) {
  const account = accountOf(folder.id);
  return account ? `${nameOf(folder)} (${addressOf(account)})` : nameOf(folder);
}

/** The full name of a folder, as IMAP and the API have it. */
export function storedPath(folders: Mailbox[], { role, name, parentId }: Mailbox): string {
  const parent = folders.find(({ id }) => id === parentId);
  return parent ? `${storedPath(folders, parent)}/${name}` : role === 'inbox' ? 'INBOX' : name;
}

export interface Branch {
  folder: Mailbox;
  /** The names from the top level down, separated by slashes. */
  path: string;
  /** The IDs of the folders above it. */
  above: string[];
}

/** Lists the folders so that each is followed by those in it. */
export function treeOf(folders: Mailbox[]): Branch[] {
  const rank = (folder: Mailbox) => (PURPOSES.indexOf(purposeOf(folder) ?? '') + 99) % 99;
  const collator = new Intl.Collator(undefined, { numeric: true });
  const children = new Map<string | null, Mailbox[]>();
  const sorted = folders.toSorted(
    (a, b) => rank(a) - rank(b) || a.sortOrder - b.sortOrder || collator.compare(a.name, b.name),
  );
  const ids = new Set<string | null>(folders.map(({ id }) => id));
  for (const one of sorted) {
    // A folder can be shared without the one that contains it.
    const parentId = ids.has(one.parentId) ? one.parentId : null;
    children.set(parentId, [...(children.get(parentId) ?? []), one]);
  }
  const below = (id: string | null, prefix: string, above: string[]): Branch[] =>
    (children.get(id) ?? []).flatMap((folder) => {
      const path = prefix + nameOf(folder);
      return [{ folder, path, above }, ...below(folder.id, `${path}/`, [...above, folder.id])];
    });
  return below(null, '', []);
}
