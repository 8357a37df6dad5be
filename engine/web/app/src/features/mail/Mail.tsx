// The mail screen: folders, list and reading pane. Its state is in the query of the URL.

import { painted } from '@/api';
import { preloadable, useSearchParams } from '@/app';
import { HelpLink } from '@/app/HelpLink';
import { UserMenu } from '@/app/UserMenu';
import { Sections } from '@/app/WebmailLayout';
import {
  compose,
  getMailSettings,
  useMailSettings,
  useMailSettingsQuery,
} from '@/features/compose';
import { windowTitle } from '@/branding';
import { useT } from '@/i18n';
import { accountOf, bareId, getMailboxes, jmap, knownSession, onChange } from '@/jmap';
import { mailboxes, sharedAccounts, useMailboxes, type GetResponse, type Mailbox } from '@/jmap';
import { Empty, IconButton, Loaded, toast, useAria } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { MailOpen, Menu, Search, SlidersHorizontal, SquarePen, X } from 'lucide-react';
import { Suspense, useEffect, useLayoutEffect, useMemo, useState } from 'react';
import { invalidate } from './cache';
import { filterNamed, FILTERS } from './filters';
import { placeOf, treeOf } from './folders';
import { listFor, SORTS } from './list';
import { ListPane } from './ListPane';
import './mail.css';
import { mayIn } from './rights';
import { searchesOf, type Facts } from './searches';
import { clearSelection, placeCursor } from './selection';
import { useShortcuts } from './shortcuts';
import { Sidebar } from './Sidebar';
import { reloadSnoozes } from './snoozes';
import { paneStyle, Splitter } from './Splitter';
import { closeDialog, dialog, onScreen, useMedia, usePhone, useView } from './view';
import { ViewContext, type View } from './view';

const Reader = preloadable(async () => ({ default: (await import('./Reader')).Reader }));
const Dialogs = preloadable(() => import('./dialogs/Dialogs'));

/** The account of the open email, or else that of the folder. */
const accountIn = ({ email, folder }: View['params']) => accountOf(email || folder);

/** The folder that the URL names, or else the first one, which is the inbox if there is one. */
function folderIn(params: View['params'], folders: Mailbox[]) {
  const readable = folders.filter((one) => mayIn(one, 'mayReadItems'));
  return readable.find(({ id }) => id === params.folder) ?? treeOf(readable).at(0)?.folder;
}

/** The list that the query of the URL asks for. */
function queryOf(
  params: View['params'],
  folders: Mailbox[],
  settings: View['settings'],
  facts?: Facts,
) {
  const searches = params.q?.trim() ? searchesOf(params.q, settings, facts) : undefined;
  const search = searches?.[0];
  const folder = search ? undefined : folderIn(params, folders);
  const by = SORTS.find((name) => name === params.sort?.replace('-', ''));
  const isOutgoing = folder?.role === 'sent' || folder?.role === 'drafts';
  const property = by === 'from' && isOutgoing ? 'to' : (by ?? 'receivedAt');
  const shown = filterNamed(params.show);
  const query = {
    accountId: accountIn(params),
    filter: { inMailbox: folder?.id, ...(shown && FILTERS[shown]) },
    sort: [{ property, isAscending: by !== undefined && by === params.sort }],
    // A search lists the matching messages, and each draft is continued by itself.
    collapseThreads: settings.conversations && !search && folder?.role !== 'drafts',
  };
  const queries = searches?.map(({ accountId, filter }) => ({ ...query, accountId, filter }));
  return { queries: queries ?? [query], folder, search };
}

/** The user's addresses, which are read only for a search that names `me`. */
const useOwnAddresses = (enabled: boolean) =>
  useQuery({
    queryKey: ['own-addresses'],
    queryFn: async () =>
      (await jmap<GetResponse<{ email: string }>>('Identity/get')).list.map(({ email }) => email),
    enabled,
  });

function useViewOf(folders: Mailbox[], isPhone: boolean): View {
  const [[params, change], settings, t] = [useSearchParams(), useMailSettings(), useT()];
  // A filter that followed the clock would replace the list, and with it the selection.
  const now = useMemo(() => Date.now(), [params.q]);
  const own = useOwnAddresses(false).data;
  const [shared, allFolders] = [sharedAccounts.use(), mailboxes.use()];
  return useMemo(() => {
    const { queries, folder, search } = queryOf(params, folders, settings, { now, own });
    const account = accountIn(params);
    // A link may name only an email, and the account must outlast its closing.
    const place = account && !search && { folder: folderIn(params, folders)?.id ?? '' };
    const go: View['go'] = (changes, replace) =>
      change({ ...place, ...changes, ...(changes.email === '' && { alone: '' }) }, replace);
    return {
      ...{ account, folders, folder, search, settings, params, go },
      list: listFor(queries, folder?.id),
      openId: params.email ?? '',
      isSinglePane: isPhone || settings.layout === 'off' || Boolean(params.alone && params.email),
    };
  }, [folders, params, settings, isPhone, t, own, shared, params.q && allFolders]);
}

interface SearchBarProps {
  onFolders?: () => void;
  /** On a phone, the bar stays out of sight until it gets the focus. */
  phone?: { isShown: boolean; setShown: (isShown: boolean) => void };
}

function SearchBar({ onFolders, phone }: SearchBarProps) {
  const isShown = phone?.isShown ?? true;
  const [t, { account, params, go }] = [useT(), useView()];
  const label = t('wm-search');
  const [text, setText] = useState(params.q ?? '');
  useEffect(() => setText(params.q ?? ''), [params.q, params.folder]);
  const leave = (input: Element | null) => (input as HTMLElement | null)?.blur();
  return (
    <form
      className={`wm-search${isShown ? '' : ' sr-only'}`}
      onFocus={() => phone?.setShown(true)}
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        leave(document.activeElement);
        go({ q: text.trim(), email: '' });
      }}
    >
      {onFolders && isShown && (
        <IconButton small={false} icon={Menu} label={t('wm-folders')} onPress={onFolders} />
      )}
      <div className="input">
        <Search aria-hidden />
        <input
          aria-label={label}
          placeholder={label}
          enterKeyHint="search"
          autoCapitalize="none"
          value={text}
          onChange={({ target }) => setText(target.value)}
          onKeyDown={({ key, currentTarget }) => key === 'Escape' && leave(currentTarget)}
        />
        {(params.q || phone?.isShown) && (
          <IconButton
            icon={X}
            label={t('wm-search-end')}
            onPress={() => {
              leave(document.activeElement);
              phone?.setShown(false);
              setText('');
              go({ q: '', email: '' });
            }}
          />
        )}
        <IconButton
          icon={SlidersHorizontal}
          label={t('wm-search-form')}
          onPress={() => dialog.set({ kind: 'search' })}
        />
      </div>
      {onFolders && isShown && (
        <IconButton
          small={false}
          variant="primary"
          icon={SquarePen}
          label={t('wm-compose')}
          onPress={() => compose({ mode: 'new', account })}
        />
      )}
    </form>
  );
}

function Drawer({ isPhone, onClose }: { isPhone: boolean; onClose: () => void }) {
  const [t, Aria] = [useT(), useAria()];
  if (!Aria) return null;
  return (
    <Aria.ModalOverlay className="backdrop left" isOpen onOpenChange={onClose} isDismissable>
      <Aria.Modal>
        <Aria.Dialog className="wm-drawer" aria-label={t('wm-folders')}>
          <div className="row between">
            {isPhone ? <UserMenu /> : <h2>{t('wm-folders')}</h2>}
            <IconButton icon={X} label={t('close')} onPress={onClose} />
          </div>
          {isPhone && (
            <div className="wm-sections" onClick={onClose}>
              <Sections at="/webmail" />
              <HelpLink withText />
            </div>
          )}
          <div onClick={({ target }) => (target as Element).closest('a') && onClose()}>
            <Sidebar isDrawer />
          </div>
        </Aria.Dialog>
      </Aria.Modal>
    </Aria.ModalOverlay>
  );
}

/** Follows the changes that other clients, the server and the composer make. */
function useUpdates() {
  const [{ compose: url }, go] = useSearchParams();
  useEffect(() => {
    const readSnoozes = (account: string) => void reloadSnoozes(account).catch(() => undefined);
    const stops = [
      onChange(['Email', 'Thread'], invalidate, { shared: true }),
      onChange(['Snooze'], readSnoozes, { shared: true }),
    ];
    ['', ...(sharedAccounts.get()?.keys() ?? [])].forEach(readSnoozes);
    // Changes go unnoticed while another screen is shown.
    return () => [...stops, closeDialog, invalidate].forEach((stop) => stop());
  }, []);
  useEffect(() => {
    // What is typed just after a shortcut is meant for its dialog.
    const preload = () => void Dialogs.preload().catch(() => undefined);
    addEventListener('keydown', preload, { once: true });
    return () => removeEventListener('keydown', preload);
  }, []);
  useEffect(() => {
    if (!url) return;
    go({ compose: '' }, true);
    compose({ mode: 'mailto', url });
  }, [url]);
}

function Panes({ folders }: { folders: Mailbox[] }) {
  const [isPhone, isNarrow] = [usePhone(), useMedia('(max-width: 1080px)')];
  const [t, view, request] = [useT(), useViewOf(folders, isPhone), dialog.use()];
  const [isDrawerOpen, setDrawerOpen] = useState(false);
  const { folder, list, openId, isSinglePane, settings, search } = view;
  const [isSearching, setSearching] = useState(false);
  const phone = isPhone
    ? { isShown: isSearching || Boolean(search), setShown: setSearching }
    : undefined;
  const openDrawer = () => setDrawerOpen(true);
  const own = useOwnAddresses(Boolean(search?.namesMe));
  const layout = isSinglePane ? 'off' : settings.layout;
  useShortcuts(view);
  useLayoutEffect(() => {
    clearSelection();
    placeCursor(list, Math.max(0, list.indexOf(openId)));
    setSearching(false);
    return () => list.release();
  }, [list]);
  useLayoutEffect(() => {
    onScreen.view = view;
    return () => void (onScreen.view = undefined);
  }, [view]);
  const listPane = (
    <ListPane
      isWide={settings.layout !== 'right' && !isPhone}
      onFolders={phone && !phone.isShown ? openDrawer : undefined}
    />
  );
  const unread = folder?.unreadEmails ? `(${folder.unreadEmails}) ` : '';
  const title = windowTitle(`${unread}${folder ? placeOf(folder) : t('wm-results')}`);
  useEffect(() => void (document.title = title), [title]);
  return (
    <ViewContext value={view}>
      <div className="wm" style={paneStyle(settings.paneSizes)}>
        {!isNarrow && <Sidebar />}
        {isNarrow && isDrawerOpen && (
          <Drawer isPhone={isPhone} onClose={() => setDrawerOpen(false)} />
        )}
        <div className={`wm-panes ${layout}`}>
          {isSinglePane && openId && (
            <div className="sr-only" role="heading" aria-level={1}>
              {t('wm-reader')}
            </div>
          )}
          <div className="wm-list" inert={isSinglePane && Boolean(openId)}>
            <SearchBar onFolders={isNarrow ? openDrawer : undefined} phone={phone} />
            {search?.namesMe ? <Loaded query={own}>{() => listPane}</Loaded> : listPane}
            {!isSinglePane && <Splitter pane={layout === 'right' ? 'listWidth' : 'listHeight'} />}
          </div>
          {openId && (
            <Suspense>
              <Reader key={openId} isPhone={isPhone} />
            </Suspense>
          )}
          {!openId && !isSinglePane && (
            <div className="wm-reader idle">
              <Empty icon={MailOpen} title={t('wm-choose')}>
                {t('wm-choose-help')}
              </Empty>
            </div>
          )}
        </div>
      </div>
      <Suspense>{request && <Dialogs request={request} />}</Suspense>
    </ViewContext>
  );
}

/** Reads the folders, the settings and the first rows, which the first render then has. */
export async function prepare() {
  const params = Object.fromEntries(new URLSearchParams(location.search));
  const reader = params.email && Reader.preload();
  const [folders, settings] = await Promise.all([
    getMailboxes(accountIn(params)),
    getMailSettings(),
    reader,
  ]);
  const { queries, folder } = queryOf(params, folders, settings);
  if (folder) await listFor(queries, folder.id).readWindow();
}

/** The folders of the account that the URL names. If it is not shared, the user's own take over. */
function useFolders() {
  const [t, [params, change], shared] = [useT(), useSearchParams(), sharedAccounts.use()];
  const account = accountIn(params);
  const folders = useMailboxes()[account];
  const isClosed = (shared && !shared.has(account)) || (folders && !folderIn({}, folders));
  const isGone = Boolean(account && isClosed);
  const query = useQuery({
    queryKey: ['Mailbox/get', account],
    queryFn: () => getMailboxes(account),
    enabled: !isGone,
    gcTime: 0,
  });
  useEffect(() => {
    if (!isGone) return;
    // A colleague's link leads the owner to the same place.
    if (account === knownSession()?.accountId) {
      return change(
        { folder: bareId(params.folder ?? ''), email: bareId(params.email ?? '') },
        true,
      );
    }
    closeDialog();
    toast(t('wm-not-shared'), { tone: 'warning' });
    change({ folder: '', email: '', q: '', alone: '' }, true);
  }, [isGone]);
  return {
    ...query,
    data: isGone ? undefined : folders,
    error: !isGone && !folders && query.error,
  };
}

export default function Mail() {
  const [query, { isPending }] = [useFolders(), useMailSettingsQuery()];
  useUpdates();
  useEffect(
    () =>
      void painted()
        .then(Reader.preload)
        .catch(() => undefined),
    [],
  );
  return (
    <Loaded query={{ ...query, data: isPending ? undefined : query.data }}>
      {(all) => <Panes folders={all} />}
    </Loaded>
  );
}
