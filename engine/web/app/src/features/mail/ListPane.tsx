// The list of a folder or of a search, with the bars above it.

import { ApiError, painted } from '@/api';
import { compose, Scheduled } from '@/features/compose';
import { useFormat, useT } from '@/i18n';
import { accountOf, maySendFrom } from '@/jmap';
import { Alert, Button, Empty, IconButton, LoadError, Menu, MenuItem, MenuSection } from '@/ui';
import { Skeleton } from '@/ui';
import { useVirtualizer } from '@tanstack/react-virtual';
import { AlarmClock, ArrowDownUp, BookmarkPlus, MenuIcon, RefreshCw } from 'lucide-react';
import { ListFilter, LoaderCircle, Search, SquarePen, Users, X } from 'lucide-react';
import { useCallback, useEffect, useLayoutEffect, useRef, useState, type RefObject } from 'react';
import type { MouseEvent } from 'react';
import { ActionBar } from './ActionBar';
import { start } from './actions';
import { emailOf, generation, loadEmails, version } from './cache';
import { FilterMenu, FilterNotice } from './FilterMenu';
import { emptyFolder } from './folderActions';
import { addressOf, iconOf, nameOf } from './folders';
import { SORTS, type List } from './list';
import { RetentionNote } from './RetentionNote';
import { mayIn } from './rights';
import { Row } from './Row';
import { requestOf, RowMenu, type RowMenuRequest } from './RowMenu';
import { OPERATORS } from './search';
import { clearSelection, cursor, cursorIndex, followCursor, isSelected } from './selection';
import { placeCursor, selectAll, selectedCount, selection } from './selection';
import { refresh } from './shortcuts';
import { dismissSnoozes, snoozes } from './snoozes';
import { selectionTarget } from './targets';
import { dialog, openNow, useView } from './view';

/** The heights of a row of one line and of three. mail.css reads them from `--row`. */
const ROW_REM = { wide: 2.375, narrow: 4.75 };
const OVERSCAN_ROWS = 8;
const RETURNED_MAX = 3;

/** Keeps the visible rows of a scrolled list in place when rows above them come and go. */
function useScrollAnchor(list: List, scroller: RefObject<HTMLElement | null>, height: number) {
  const before = useRef({ top: 0, index: 0, ids: [] as string[] });
  const note = () => {
    const top = scroller.current?.scrollTop ?? 0;
    const index = Math.floor(top / height);
    before.current = {
      top,
      index,
      ids: top > 0 && list.idAt(index) ? list.between(index, index + OVERSCAN_ROWS) : [],
    };
  };
  useLayoutEffect(() => {
    const { top, index, ids } = before.current;
    const kept = ids.findIndex((id) => list.idAt(list.indexOf(id)) === id);
    const moved = kept < 0 ? 0 : list.indexOf(ids[kept]) - index;
    if (moved !== 0 && scroller.current) {
      // A scroll is reported only with the next frame, so `top` can be out of date. It still counts
      // if the browser has merely pulled the position back to the end of a shorter list.
      const { scrollTop, scrollHeight, clientHeight } = scroller.current;
      const isAtEnd = Math.ceil(scrollTop) >= scrollHeight - clientHeight;
      const from = isAtEnd ? Math.max(top, scrollTop) : scrollTop;
      if (from > 0) scroller.current.scrollTo({ top: from + moved * height });
    }
    if (top > 0) note();
  }, [version.get()]);
  return note;
}

function Rows({ isWide, onMenu }: { isWide: boolean; onMenu: (event: MouseEvent) => void }) {
  const [t, { list, openId, isSinglePane }] = [useT(), useView()];
  const [chosen, wanted] = [selection.use(), cursor.use()];
  const scroller = useRef<HTMLDivElement>(null);
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const height = rem * (isWide ? ROW_REM.wide : ROW_REM.narrow);
  version.use();
  // The rows that are out of sight do not delay the first paint.
  const [overscan, setOverscan] = useState(0);
  useEffect(() => void painted().then(() => setOverscan(OVERSCAN_ROWS)), []);
  const virtualizer = useVirtualizer({
    count: list.count,
    getScrollElement: () => scroller.current,
    estimateSize: useCallback(() => height, [height]),
    overscan,
  });
  const items = virtualizer.getVirtualItems();
  const [first, last] = [items[0]?.index ?? 0, items.at(-1)?.index ?? 0];
  const [current, openIndex] = [cursorIndex(list), list.indexOf(openId)];
  const onScroll = useScrollAnchor(list, scroller, height);
  useEffect(() => list.show(first, last), [list, first, last]);
  useLayoutEffect(() => followCursor(list));
  useLayoutEffect(() => {
    if (openIndex >= 0) list.hold(openId);
    // The user has seen the replies that joined the open conversation.
    if (openIndex >= 0 && openId === openNow()) placeCursor(list, openIndex, current !== openIndex);
  }, [openId, list.idAt(openIndex)]);
  useEffect(() => {
    // Scrolling forces a layout, even if the list is at its top already.
    if (current > 0 || (current === 0 && virtualizer.scrollOffset))
      virtualizer.scrollToIndex(current);
  }, [wanted.moves]);
  useEffect(() => {
    // A touch screen shows no cursor until a key moves it.
    if (matchMedia('(pointer: coarse)').matches) return;
    // The focus would be lost with the reading pane, or with a button that has gone.
    const isLost = document.activeElement === document.body;
    if (isLost && !(openId && isSinglePane)) scroller.current?.focus({ preventScroll: true });
  }, [openId, chosen]);
  return (
    <div
      ref={scroller}
      className={`wm-rows ${isWide ? 'wide' : 'narrow'}`}
      style={{ '--row': `${height}px` } as object}
      onScroll={onScroll}
      onContextMenu={onMenu}
      role="grid"
      tabIndex={0}
      aria-label={t('wm-messages')}
      aria-multiselectable
      aria-rowcount={list.isCounted ? list.count : -1}
      aria-activedescendant={
        current >= first && current <= last && items.length > 0 ? `wm-row-${current}` : undefined
      }
    >
      <div role="rowgroup" style={{ height: virtualizer.getTotalSize() }}>
        {items.map(({ index, start: top }) => {
          const id = list.idAt(index);
          return (
            <Row
              key={id ? list.keyOf(id) : index}
              {...{ id, index, top }}
              isSelected={id !== undefined && isSelected(list, id)}
              isOpen={index === openIndex}
              isCursor={index === current}
            />
          );
        })}
      </div>
    </div>
  );
}

function RowsWithMenu({ isWide }: { isWide: boolean }) {
  const view = useView();
  const [menu, setMenu] = useState<RowMenuRequest>();
  const open = (event: MouseEvent) => {
    const request = requestOf(view, event);
    if (request) event.preventDefault();
    setMenu(request);
  };
  return (
    <>
      <Rows isWide={isWide} onMenu={open} />
      {menu && <RowMenu request={menu} onClose={() => setMenu(undefined)} />}
    </>
  );
}

function SortMenu({ hasRefresh }: { hasRefresh: boolean }) {
  const [t, { list, go }] = [useT(), useView()];
  const [{ property, isAscending }] = list.query.sort;
  const by = property === 'to' ? 'from' : property;
  const sort = (name: string, up: boolean) =>
    go({ sort: name === 'receivedAt' && !up ? '' : `${up ? '' : '-'}${name}` });
  return (
    <Menu
      className="button ghost icon-only"
      label={t('wm-sort')}
      trigger={<ArrowDownUp aria-hidden />}
    >
      <MenuSection title={t('wm-sort')} selected={by}>
        {SORTS.map((id) => (
          <MenuItem
            key={id}
            id={id}
            label={t(`wm-sort-${id}`)}
            onAction={() => sort(id, id === 'from' || id === 'subject')}
          />
        ))}
      </MenuSection>
      <MenuSection selected={isAscending ? 'up' : 'down'}>
        <MenuItem id="up" label={t('wm-sort-up')} onAction={() => sort(by, true)} />
        <MenuItem id="down" label={t('wm-sort-down')} onAction={() => sort(by, false)} />
      </MenuSection>
      {hasRefresh && (
        <MenuSection>
          <MenuItem icon={RefreshCw} label={t('wm-refresh')} onAction={refresh} />
        </MenuSection>
      )}
    </Menu>
  );
}

interface Props {
  isWide: boolean;
  /** Is given on a phone, where this bar also leads to the folders, the search and the composer. */
  onFolders?: () => void;
}

function Bar({ isWide, onFolders }: Props) {
  const [t, f, view] = [useT(), useFormat(), useView()];
  const { account, list, folder, search, settings, params } = view;
  const isBin = folder?.role === 'trash' || folder?.role === 'junk';
  const { steps } = selection.use();
  const count = selectedCount(list);
  const saved = settings.savedSearches.find(({ query }) => query === params.q);
  const isWhole = count > 0 && count === list.count;
  // On a phone the checkbox appears only with a selection, so it must be able to extend one.
  const clears = onFolders ? isWhole || steps[0]?.kind === 'all' : count > 0;
  const total =
    list.isLoaded && list.count > 0 && `${f.number(list.count)}${list.isCounted ? '' : '+'}`;
  return (
    <div className="wm-bar">
      {onFolders && count === 0 && (
        <IconButton small={false} icon={MenuIcon} label={t('wm-folders')} onPress={onFolders} />
      )}
      {(!onFolders || count > 0) && (
        <label className="wm-check">
          <input
            type="checkbox"
            aria-label={t('select-all')}
            ref={(box) => void (box && (box.indeterminate = count > 0 && !isWhole))}
            checked={isWhole}
            disabled={list.count === 0}
            onChange={() => (clears ? clearSelection() : start(() => selectAll(list)))}
          />
        </label>
      )}
      <div className="wm-heading">
        <h1 className={count > 0 ? 'sr-only' : undefined}>
          {folder ? nameOf(folder) : (saved?.name ?? t('wm-results'))}
        </h1>
        <span role="status" className={count > 0 ? undefined : 'muted'}>
          {count > 0 ? t('selected-count', { count }) : total}
        </span>
      </div>
      {steps.some(({ missing }) => missing) && (
        <LoaderCircle className="spin" role="img" aria-label={t('loading')} />
      )}
      {count > 0 ? (
        <ActionBar
          target={selectionTarget(view)}
          buttons={isWide ? 8 : 5}
          worded={isWide ? 3 : 0}
        />
      ) : (
        <>
          {isBin && !list.isFiltered && mayIn(folder, 'mayRemoveItems') && list.count > 0 && (
            <Button small variant="ghost" onPress={() => emptyFolder(folder, list.queryState)}>
              {t('wm-empty')}
            </Button>
          )}
          {search && !saved && (
            <IconButton
              small={false}
              icon={BookmarkPlus}
              label={t('wm-search-save')}
              onPress={() => dialog.set({ kind: 'saved-search' })}
            />
          )}
          {onFolders ? (
            <IconButton
              small={false}
              icon={Search}
              label={t('search')}
              onPress={() => document.querySelector<HTMLElement>('.wm-search input')?.focus()}
            />
          ) : (
            <IconButton small={false} icon={RefreshCw} label={t('wm-refresh')} onPress={refresh} />
          )}
          {folder && <FilterMenu />}
          <SortMenu hasRefresh={Boolean(onFolders)} />
          {onFolders && (
            <IconButton
              small={false}
              variant="primary"
              icon={SquarePen}
              label={t('wm-compose')}
              onPress={() => compose({ mode: 'new', account })}
            />
          )}
        </>
      )}
    </div>
  );
}

/** Points out mail that is back from a snooze, because the list has it under its old date. */
function Returned() {
  const [t, { account, folder, go }, at] = [useT(), useView(), generation.use()];
  const awake = [...snoozes.use().values()]
    .filter(({ id, isAwake }) => isAwake && accountOf(id) === account)
    .map(({ id }) => id);
  useEffect(() => void loadEmails(awake, false).catch(() => undefined), [awake.join(), at]);
  const emails = awake.flatMap((id) => emailOf(id) ?? []);
  const waiting = emails.filter(
    (one) => folder && one.mailboxIds[folder.id] && !one.keywords.$seen,
  );
  const byThread = new Map(waiting.map((one) => [one.threadId, one]));
  return [...byThread.values()].slice(0, RETURNED_MAX).map(({ id, threadId, subject }) => {
    const ids = waiting.filter((one) => one.threadId === threadId).map((one) => one.id);
    return (
      <div key={id} className="wm-returned">
        <AlarmClock aria-hidden />
        <button type="button" onClick={() => go({ email: id })}>
          {t('wm-returned', { subject: subject || t('mail-no-subject') })}
        </button>
        <IconButton
          icon={X}
          label={t('dismiss')}
          onPress={() => start(() => dismissSnoozes(ids))}
        />
      </div>
    );
  });
}

/** Says whose mail the screen shows. */
export function Owner() {
  const [t, { account, folder }] = [useT(), useView()];
  const changes = ['mayAddItems', 'mayRemoveItems', 'maySetSeen', 'maySetKeywords'] as const;
  const isReadOnly = folder && !changes.some((right) => mayIn(folder, right));
  return (
    <p className="wm-owner">
      <Users aria-hidden />
      <span>
        {t(isReadOnly ? 'wm-shared-read-only' : 'wm-shared-by', { address: addressOf(account) })}
      </span>
    </p>
  );
}

/** A search fails as a whole if one message that it must read is unavailable. */
const explained = (error: unknown) =>
  error instanceof ApiError && error.code === 'jmap-messageUnavailable'
    ? new ApiError(error.status, { code: 'search-unavailable' })
    : error;

function Nothing() {
  const [t, { folder, list }] = [useT(), useView()];
  if (list.isFiltered) return <Empty icon={ListFilter} title={t('wm-filter-empty')} />;
  return folder ? (
    <Empty icon={iconOf(folder)} title={t('wm-folder-empty')}>
      {folder.role === 'inbox'
        ? t('wm-inbox-empty-help')
        : mayIn(folder, 'mayAddItems') && t('wm-folder-empty-help')}
    </Empty>
  ) : (
    <Empty icon={Search} title={t('no-match')}>
      {t('wm-no-match-help')}
    </Empty>
  );
}

export function ListPane({ isWide, onFolders }: Props) {
  const [t, { account, list, folder, search }, at] = [useT(), useView(), generation.use()];
  version.use();
  const [invalid, failed] = [search?.invalid, list.merge?.failed ?? []];
  useEffect(() => void (invalid || list.update()), [list, at, Boolean(invalid)]);
  if (invalid) {
    return (
      <>
        <h1 className="sr-only">{t('wm-results')}</h1>
        <Alert tone="warning" title={t('wm-invalid', { term: invalid.text })}>
          {t(`wm-invalid-${invalid.reason}`, {
            operators: OPERATORS.map((key) => `${key}:`).join(' '),
          })}
        </Alert>
      </>
    );
  }
  return (
    <>
      <Bar isWide={isWide} onFolders={onFolders} />
      {account && folder && <Owner />}
      {failed.length > 0 && (
        <Alert tone="warning">
          {t('wm-search-incomplete', { addresses: failed.map(addressOf).join(', ') })}
        </Alert>
      )}
      {list.isFiltered && <FilterNotice />}
      {folder?.role === 'inbox' && <Returned />}
      {(folder?.role === 'sent' || folder?.role === 'trash') && maySendFrom(account) && (
        <Scheduled key={account} account={account} />
      )}
      {Boolean(list.error) && (
        <LoadError error={explained(list.error)} retry={() => list.update()} />
      )}
      {!list.isLoaded && !list.error && <Skeleton />}
      {list.isLoaded && list.count === 0 && <Nothing />}
      {list.count > 0 && (
        <RowsWithMenu key={JSON.stringify([list.query, isWide])} isWide={isWide} />
      )}
      {/* Below the rows, which then do not move when it arrives. */}
      {folder && list.isLoaded && <RetentionNote />}
    </>
  );
}
