// The mail screen: folders, list and reading pane. Its state is in the query of the URL.

import { preloadable, useSearchParams } from '@/app';
import { compose, useMailSettings, useMailSettingsQuery } from '@/features/compose';
import { useT } from '@/i18n';
import { getMailboxes, onChange, useMailboxes, type Mailbox } from '@/jmap';
import { Empty, IconButton, Loaded, useAria } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { MailOpen, Menu, Search, SlidersHorizontal, SquarePen, X } from 'lucide-react';
import { Suspense, useEffect, useLayoutEffect, useMemo, useState } from 'react';
import { invalidate } from './cache';
import { nameOf, purposeOf, treeOf } from './folders';
import { listFor, SORTS } from './list';
import { ListPane } from './ListPane';
import './mail.css';
import { Reader } from './Reader';
import { fold, parseSearch } from './search';
import { useShortcuts } from './shortcuts';
import { Sidebar } from './Sidebar';
import { reloadSnoozes } from './snoozes';
import { closeDialog, cursor, dialog, NOTHING, selection, useMedia, useView } from './view';
import { ViewContext, type View } from './view';

const Dialogs = preloadable(() => import('./dialogs/Dialogs'));

function searchOf(text: string, folders: Mailbox[], { labels }: View['settings']) {
  const isCalled = (wanted: string, ...names: (string | undefined)[]) =>
    names.some((name) => name && fold(name) === fold(wanted));
  return parseSearch(text, {
    folder(name) {
      const tree = treeOf(folders);
      const exact = tree.find(({ folder, path }) => isCalled(name, path, purposeOf(folder)));
      return (exact ?? tree.find(({ folder }) => isCalled(name, folder.name)))?.folder.id;
    },
    label: (name) => labels.find((label) => isCalled(name, label.name, label.keyword))?.keyword,
  });
}

function useViewOf(folders: Mailbox[], isPhone: boolean): View {
  const [[params, go], settings, t] = [useSearchParams(), useMailSettings(), useT()];
  return useMemo(() => {
    const search = params.q?.trim() ? searchOf(params.q, folders, settings) : undefined;
    const named = folders.find(({ id }) => id === params.folder);
    const folder = search ? undefined : (named ?? folders.find(({ role }) => role === 'inbox'));
    const by = SORTS.find((name) => name === params.sort?.replace('-', ''));
    const isOutgoing = folder?.role === 'sent' || folder?.role === 'drafts';
    const property = by === 'from' && isOutgoing ? 'to' : (by ?? 'receivedAt');
    const query = {
      filter: search?.filter ?? { inMailbox: folder?.id },
      sort: [{ property, isAscending: by !== undefined && by === params.sort }],
      // A search lists the matching messages, and each draft is continued by itself.
      collapseThreads: settings.conversations && !search && folder?.role !== 'drafts',
    };
    return {
      ...{ folders, folder, search, settings, params, go },
      list: listFor(query, folder?.id),
      openId: params.email ?? '',
      isSinglePane: isPhone || settings.layout === 'off',
    };
  }, [folders, params, settings, isPhone, t]);
}

function SearchBar({ onFolders }: { onFolders?: () => void }) {
  const [t, { params, go }] = [useT(), useView()];
  const [text, setText] = useState(params.q ?? '');
  useEffect(() => setText(params.q ?? ''), [params.q, params.folder]);
  const leave = (input: Element | null) => (input as HTMLElement | null)?.blur();
  return (
    <form
      className="wm-search"
      role="search"
      onSubmit={(event) => {
        event.preventDefault();
        leave(document.activeElement);
        go({ q: text.trim(), email: '' });
      }}
    >
      {onFolders && (
        <IconButton small={false} icon={Menu} label={t('wm-folders')} onPress={onFolders} />
      )}
      <div className="input">
        <Search aria-hidden />
        <input
          aria-label={t('wm-search')}
          placeholder={t('wm-search')}
          enterKeyHint="search"
          autoCapitalize="none"
          value={text}
          onChange={({ target }) => setText(target.value)}
          onKeyDown={({ key, currentTarget }) => key === 'Escape' && leave(currentTarget)}
        />
        {params.q && (
          <IconButton
            icon={X}
            label={t('wm-search-end')}
            onPress={() => go({ q: '', email: '' })}
          />
        )}
        <IconButton
          icon={SlidersHorizontal}
          label={t('wm-search-form')}
          onPress={() => dialog.set({ kind: 'search' })}
        />
      </div>
      {onFolders && (
        <IconButton
          small={false}
          variant="primary"
          icon={SquarePen}
          label={t('wm-compose')}
          onPress={() => compose({ mode: 'new' })}
        />
      )}
    </form>
  );
}

function Drawer({ onClose }: { onClose: () => void }) {
  const [t, Aria] = [useT(), useAria()];
  if (!Aria) return null;
  return (
    <Aria.ModalOverlay className="backdrop left" isOpen onOpenChange={onClose} isDismissable>
      <Aria.Modal>
        <Aria.Dialog className="wm-drawer" aria-label={t('wm-folders')}>
          <div className="row between">
            <h2>{t('wm-folders')}</h2>
            <IconButton icon={X} label={t('close')} onPress={onClose} />
          </div>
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
    const readSnoozes = () => void reloadSnoozes().catch(() => undefined);
    const stops = [onChange(['Email', 'Thread'], invalidate), onChange(['Snooze'], readSnoozes)];
    invalidate();
    readSnoozes();
    return () => [...stops, closeDialog].forEach((stop) => stop());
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
  const [isPhone, isNarrow] = [useMedia('(max-width: 760px)'), useMedia('(max-width: 1080px)')];
  const [t, view, request] = [useT(), useViewOf(folders, isPhone), dialog.use()];
  const [isDrawerOpen, setDrawerOpen] = useState(false);
  const { folder, list, openId, isSinglePane, settings } = view;
  const layout = isSinglePane ? 'off' : settings.layout;
  useShortcuts(view);
  useLayoutEffect(() => {
    selection.set(NOTHING);
    cursor.set(0);
  }, [list]);
  const unread = folder?.unreadEmails ? `(${folder.unreadEmails}) ` : '';
  const title = `${unread}${folder ? nameOf(folder) : t('wm-results')} · Estafette`;
  useEffect(() => void (document.title = title), [title]);
  return (
    <ViewContext value={view}>
      <div className="wm">
        {!isNarrow && <Sidebar />}
        {isNarrow && isDrawerOpen && <Drawer onClose={() => setDrawerOpen(false)} />}
        <div className={`wm-panes ${layout}`}>
          <div className="wm-list" inert={isSinglePane && Boolean(openId)}>
            <SearchBar onFolders={isNarrow ? () => setDrawerOpen(true) : undefined} />
            <ListPane isWide={layout !== 'right' && !isPhone} />
          </div>
          {openId && <Reader key={openId} isPhone={isPhone} />}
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

export default function Mail() {
  const [folders, { isPending }] = [useMailboxes(), useMailSettingsQuery()];
  const query = useQuery({ queryKey: ['Mailbox/get'], queryFn: getMailboxes });
  useUpdates();
  return (
    <Loaded
      query={{ ...query, data: isPending ? undefined : folders, error: !folders && query.error }}
    >
      {(all) => <Panes folders={all} />}
    </Loaded>
  );
}
