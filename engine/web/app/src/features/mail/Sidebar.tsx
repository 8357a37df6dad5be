// The user's folders and labels, the folders that others share, and the quota.

import { path, useAccess, useNavigate } from '@/app';
import { compose, saveMailSettingsSoon, type SavedSearch } from '@/features/compose';
import type { Subject } from '@/features/sharing/rights';
import { useFormat, useT, type Translate } from '@/i18n';
import { accountOf, jmap, mailboxes, onChange, sharedAccounts } from '@/jmap';
import type { GetResponse, Mailbox } from '@/jmap';
import { ActionMenu, Button, IconButton, Link, Meter, type MenuAction } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { ChevronDown, ChevronRight, Eraser, Eye, EyeOff, Flag, FolderPlus } from 'lucide-react';
import {
  Keyboard,
  MailOpen,
  Pencil,
  Search,
  Settings,
  SquarePen,
  Trash2,
  Users,
} from 'lucide-react';
import { useEffect, useRef, useState, type DragEvent, type ReactNode } from 'react';
import { copyTo, moveTo, start } from './actions';
import { deleteFolder, emptyFolder, markAllRead, setFolders } from './folderActions';
import { addressOf, iconOf, nameOf, placeOf, purposeOf, storedPath } from './folders';
import { treeOf, type Branch } from './folders';
import { Dot } from './Labels';
import { actsAsOwner, may, mayCreateTopLevel, mayIn, takesMail } from './rights';
import { DRAG_TYPE, dragged } from './Row';
import { removeSearch } from './savedSearches';
import { formatTerm } from './search';
import { readState } from './snapshot';
import { Splitter } from './Splitter';
import { dialog, useView } from './view';

/** From this share of the quota on, the user is warned. */
const NEARLY_FULL = 0.9;
const INDENT_PX = 14;
const INDENTS_MAX = 6;

export const folderUrl = ({ id, role }: Mailbox) =>
  role === 'inbox' && !accountOf(id) ? '/webmail' : `/webmail?folder=${id}`;

/** The items that share a folder of the user's own, and at the inbox also the whole mailbox. */
function sharingItems(t: Translate, folder: Mailbox): MenuAction[] {
  const share = (subject: Subject, title: string) => dialog.set({ kind: 'share', subject, title });
  const shareFolder = () =>
    share({ kind: 'folder', name: storedPath(mailboxes.get()[''] ?? [], folder) }, nameOf(folder));
  return [
    { label: t('wm-share'), icon: Users, onAction: shareFolder },
    {
      label: t('wm-share-all'),
      icon: Users,
      hidden: folder.role !== 'inbox',
      onAction: () => share({ kind: 'mail' }, addressOf('')),
    },
  ];
}

function FolderMenu({ folder }: { folder: Mailbox }) {
  const [t, { list }, account] = [useT(), useView(), accountOf(folder.id)];
  // The actions spare the mail that arrives while the menu is open.
  const state = useRef(Promise.resolve(''));
  const noteState = () => {
    const isShown = list.folderId === folder.id && list.isLoaded;
    state.current = isShown ? Promise.resolve(list.queryState) : readState(account);
    void state.current.catch(() => undefined);
  };
  const { id, isSubscribed, unreadEmails, totalEmails } = folder;
  const isFixed = Boolean(purposeOf(folder));
  const items: MenuAction[] = [
    {
      label: t('wm-mark-all-read'),
      icon: MailOpen,
      hidden: !mayIn(folder, 'maySetSeen') || !mayIn(folder, 'mayReadItems'),
      disabled: unreadEmails === 0,
      onAction: async () => markAllRead(folder, await state.current),
    },
    {
      label: t('wm-new-subfolder'),
      icon: FolderPlus,
      hidden: !mayIn(folder, 'mayCreateChild'),
      onAction: () => dialog.set({ kind: 'folder', account, parentId: id }),
    },
    {
      label: t('wm-rename'),
      icon: Pencil,
      hidden: isFixed || !mayIn(folder, 'mayRename'),
      onAction: () => dialog.set({ kind: 'folder', account, folder }),
    },
    ...(account ? [] : sharingItems(t, folder)),
    {
      label: t(isSubscribed ? 'wm-hide-folder' : 'wm-subscribe'),
      icon: isSubscribed ? EyeOff : Eye,
      hidden: isFixed || Boolean(account),
      onAction: () => setFolders(account, { update: { [id]: { isSubscribed: !isSubscribed } } }),
    },
    {
      label: t('wm-empty'),
      icon: Eraser,
      danger: true,
      hidden: !mayIn(folder, 'mayRemoveItems') || !mayIn(folder, 'mayReadItems'),
      disabled: totalEmails === 0,
      onAction: async () => emptyFolder(folder, await state.current),
    },
    {
      label: t('delete'),
      icon: Trash2,
      danger: true,
      hidden: isFixed || !mayIn(folder, 'mayDelete'),
      onAction: () => deleteFolder(folder),
    },
  ];
  return (
    <ActionMenu
      label={t('actions-for', { name: placeOf(folder) })}
      items={items}
      onOpen={noteState}
    />
  );
}

function Count({ count, isUnread }: { count: number; isUnread: boolean }) {
  const [t, f] = [useT(), useFormat()];
  if (count === 0) return null;
  return (
    <span className="wm-unread">
      {f.number(count)}
      {isUnread && <span className="sr-only"> {t('wm-unread')}</span>}
    </span>
  );
}

/** `isOpen` is undefined for a folder that has none in it. */
function FolderItem(props: Branch & { isOpen?: boolean; onToggle: () => void }) {
  const { folder, above, isOpen, onToggle } = props;
  const [t, view] = [useT(), useView()];
  const [isOver, setOver] = useState(false);
  const [Icon, name, isCurrent] = [iconOf(folder), nameOf(folder), folder.id === view.folder?.id];
  const count = folder.role === 'drafts' ? folder.totalEmails : folder.unreadEmails;
  const isHidden = !folder.isSubscribed && !purposeOf(folder) && !accountOf(folder.id);
  const copies = ({ ctrlKey, altKey }: DragEvent) =>
    ctrlKey || altKey || !may(view, 'mayRemoveItems', dragged.target?.known ?? []);
  const hover = (event: DragEvent) => {
    if (isCurrent || !takesMail(folder) || !event.dataTransfer.types.includes(DRAG_TYPE)) return;
    event.preventDefault();
    event.dataTransfer.dropEffect = copies(event) ? 'copy' : 'move';
    setOver(true);
  };
  const drop = (event: DragEvent) => {
    const [{ target }, isCopy] = [dragged, copies(event)];
    event.preventDefault();
    setOver(false);
    // A row that is dragged from another window must not move the previous target of this one.
    if (event.dataTransfer.getData(DRAG_TYPE) !== dragged.token) return;
    if (target) start(() => (isCopy ? copyTo(target, folder) : moveTo(view, target, folder)));
  };
  return (
    <li
      className={`wm-folder${isOver ? ' over' : ''}${isCurrent ? ' current' : ''}`}
      style={{ paddingLeft: Math.min(above.length, INDENTS_MAX) * INDENT_PX }}
      onDragOver={hover}
      onDragLeave={() => setOver(false)}
      onDrop={drop}
    >
      {mayIn(folder, 'mayReadItems') ? (
        <Link
          to={folderUrl(folder)}
          aria-current={isCurrent ? 'page' : undefined}
          draggable={false}
        >
          <Icon aria-hidden />
          <bdi className={isHidden ? 'muted' : undefined}>{name}</bdi>
          <Count count={count} isUnread={folder.role !== 'drafts'} />
        </Link>
      ) : (
        <div className="muted">
          <Icon aria-hidden />
          <bdi>{name}</bdi>
        </div>
      )}
      <FolderMenu folder={folder} />
      {isOpen !== undefined && (
        <button
          type="button"
          className="wm-twisty"
          aria-expanded={isOpen}
          aria-label={t('wm-subfolders', { name })}
          onClick={onToggle}
        >
          {isOpen ? <ChevronDown aria-hidden /> : <ChevronRight aria-hidden />}
        </button>
      )}
    </li>
  );
}

/** Collapses or expands a folder, or a shared account. */
function toggle(closed: string[], id: string) {
  const next = closed.includes(id) ? closed.filter((other) => other !== id) : [...closed, id];
  const [all, shared] = [mailboxes.get(), sharedAccounts.get()];
  const exists = (each: string) =>
    all[accountOf(each)]?.some((folder) => folder.id === each) ?? shared?.has(accountOf(each));
  // What has been deleted or revoked leaves the list, so that it does not grow for ever.
  const closedFolders = next.filter((each) => shared?.has(each) || exists(each));
  start(() => saveMailSettingsSoon({ closedFolders }));
}

function Tree({ branches }: { branches: Branch[] }) {
  const closed = useView().settings.closedFolders;
  const parents = new Set(branches.map(({ folder }) => folder.parentId));
  return (
    <ul>
      {branches
        .filter(({ above }) => !above.some((id) => closed.includes(id)))
        .map((branch) => {
          const { id } = branch.folder;
          const isOpen = parents.has(id) ? !closed.includes(id) : undefined;
          return (
            <FolderItem key={id} {...branch} isOpen={isOpen} onToggle={() => toggle(closed, id)} />
          );
        })}
    </ul>
  );
}

function SharedAccount(props: { account: string; name: string; folders: Mailbox[] }) {
  const { account, name, folders } = props;
  const [t, closed] = [useT(), useView().settings.closedFolders];
  const isOpen = !closed.includes(account);
  const counted = folders.filter((one) => [undefined, 'inbox'].includes(purposeOf(one)));
  const unread = counted.reduce((sum, one) => sum + one.unreadEmails, 0);
  const create = {
    label: t('wm-new-folder'),
    icon: FolderPlus,
    hidden: !mayCreateTopLevel(account),
    onAction: () => dialog.set({ kind: 'folder', account }),
  };
  const navigate = useNavigate();
  const settings = {
    label: t('wm-team-settings'),
    icon: Settings,
    hidden: !actsAsOwner(account),
    onAction: () => navigate(`/webmail/settings?team=${account}`),
  };
  return (
    <div className="wm-shared" role="group" aria-label={name}>
      <div className="wm-folder">
        <button
          type="button"
          className="wm-account"
          title={name}
          aria-expanded={isOpen}
          onClick={() => toggle(closed, account)}
        >
          {isOpen ? <ChevronDown aria-hidden /> : <ChevronRight aria-hidden />}
          <bdi>{name}</bdi>
          {!isOpen && <Count count={unread} isUnread />}
        </button>
        <ActionMenu label={t('actions-for', { name })} items={[create, settings]} />
      </div>
      {isOpen && <Tree branches={treeOf(folders)} />}
    </div>
  );
}

function SharedAccounts() {
  const [shared, all] = [sharedAccounts.use(), mailboxes.use()];
  return [...(shared ?? [])].map(([account, { name }]) => {
    const folders = all[account] ?? [];
    return folders.length > 0 && <SharedAccount key={account} {...{ account, name, folders }} />;
  });
}

function Folders() {
  const [t, view] = [useT(), useView()];
  const [showsAll, setShowsAll] = useState(false);
  const tree = treeOf(mailboxes.use()[''] ?? []);
  const wanted = tree.filter(
    ({ folder }) => folder.isSubscribed || purposeOf(folder) || folder.id === view.folder?.id,
  );
  const kept = new Set(wanted.flatMap(({ folder, above }) => [folder.id, ...above]));
  const listed = tree.filter(({ folder }) => showsAll || kept.has(folder.id));
  return (
    <>
      <Tree branches={listed} />
      <Button
        small
        variant="ghost"
        icon={FolderPlus}
        onPress={() => dialog.set({ kind: 'folder', account: '' })}
      >
        {t('wm-new-folder')}
      </Button>
      {kept.size < tree.length && (
        <Button
          small
          variant="ghost"
          icon={showsAll ? EyeOff : Eye}
          onPress={() => setShowsAll(!showsAll)}
        >
          {showsAll ? t('wm-hide-others') : t('wm-show-others', { count: tree.length - kept.size })}
        </Button>
      )}
    </>
  );
}

function SearchMenu({ saved }: { saved: SavedSearch }) {
  const t = useT();
  const items: MenuAction[] = [
    { label: t('edit'), icon: Pencil, onAction: () => dialog.set({ kind: 'saved-search', saved }) },
    { label: t('remove'), icon: Trash2, onAction: () => removeSearch(saved) },
  ];
  return <ActionMenu label={t('actions-for', { name: saved.name })} items={items} />;
}

function Searches() {
  const [t, { settings, params }] = [useT(), useView()];
  const current = params.q;
  const entries: (SavedSearch & { icon: ReactNode; menu?: ReactNode })[] = [
    { query: 'is:flagged', name: t('wm-flagged'), icon: <Flag aria-hidden /> },
    ...settings.labels.map(({ name, color }) => ({
      query: formatTerm('label', name),
      name,
      icon: <Dot color={color} />,
    })),
    ...settings.savedSearches.map((saved) => ({
      ...saved,
      icon: <Search aria-hidden />,
      menu: <SearchMenu key={saved.name} saved={saved} />,
    })),
  ];
  return (
    <ul className="wm-searches">
      {entries.map(({ query, name, icon, menu }, index) => (
        <li key={index} className={`wm-folder${current === query ? ' current' : ''}`}>
          <Link
            to={`/webmail?q=${encodeURIComponent(query)}`}
            aria-current={current === query ? 'page' : undefined}
          >
            {icon}
            <bdi>{name}</bdi>
          </Link>
          {menu}
        </li>
      ))}
    </ul>
  );
}

function Quota() {
  const [t, f, { account }] = [useT(), useFormat(), useAccess()];
  const { data, refetch } = useQuery({
    queryKey: ['Quota/get'],
    queryFn: () => jmap<GetResponse<{ used: number; hardLimit: number }>>('Quota/get'),
  });
  useEffect(() => onChange(['Quota'], () => void refetch()), []);
  if (!data?.list[0]) return null;
  const [{ used, hardLimit }] = data.list;
  const text = t('used-of', { used: f.size(used), total: f.size(hardLimit) });
  return (
    <Link className="wm-quota" to={path`/accounts/${account}/storage`}>
      <Meter label={t('own-storage')} value={used} max={hardLimit} text={text} hideLabel />
      {used >= NEARLY_FULL * hardLimit && (
        <strong>{t(used >= hardLimit ? 'wm-full' : 'wm-nearly-full')}</strong>
      )}
    </Link>
  );
}

export function Sidebar({ isDrawer }: { isDrawer?: boolean }) {
  const [t, { account }] = [useT(), useView()];
  return (
    <div className="wm-sidebar">
      {!isDrawer && (
        <Button
          variant="primary"
          icon={SquarePen}
          onPress={() => compose({ mode: 'new', account })}
        >
          {t('wm-compose')}
        </Button>
      )}
      <nav aria-label={t('wm-folders')}>
        <Folders />
        <Searches />
        <SharedAccounts />
      </nav>
      <div className="wm-sidebar-foot">
        <Quota />
        <IconButton
          icon={Keyboard}
          label={t('wm-shortcuts')}
          onPress={() => dialog.set({ kind: 'shortcuts' })}
        />
      </div>
      {!isDrawer && <Splitter pane="folders" />}
    </div>
  );
}
