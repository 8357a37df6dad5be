// The list of a folder or of a search, with the bars above it.

import { Scheduled } from '@/features/compose';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Empty, IconButton, LoadError, Menu, MenuItem, MenuSection } from '@/ui';
import { Skeleton } from '@/ui';
import { useVirtualizer } from '@tanstack/react-virtual';
import { AlarmClock, ArrowDownUp, RefreshCw, Search, X } from 'lucide-react';
import { useCallback, useEffect, useRef } from 'react';
import { ActionBar } from './ActionBar';
import { start } from './actions';
import { prefetchBody } from './body';
import { emailOf, generation, loadEmails, version } from './cache';
import { emptyFolder } from './folderActions';
import { iconOf, nameOf } from './folders';
import { SORTS } from './list';
import { Row } from './Row';
import { formatTerm } from './search';
import { refresh } from './shortcuts';
import { dismissSnoozes, snoozes } from './snoozes';
import { selectionTarget } from './targets';
import { cursor, isSelected, NOTHING, selectedCount, selection, useView } from './view';

/** The heights of a row of one line and of three. mail.css reads them from `--row`. */
const ROW_REM = { wide: 2.375, narrow: 4.75 };
const OVERSCAN_ROWS = 8;
const RETURNED_MAX = 3;

function Rows({ isWide }: { isWide: boolean }) {
  const [t, { list, openId, isSinglePane }] = [useT(), useView()];
  const [chosen, wanted] = [selection.use(), cursor.use()];
  const scroller = useRef<HTMLDivElement>(null);
  const rem = parseFloat(getComputedStyle(document.documentElement).fontSize);
  const height = rem * (isWide ? ROW_REM.wide : ROW_REM.narrow);
  version.use();
  const virtualizer = useVirtualizer({
    count: list.count,
    getScrollElement: () => scroller.current,
    estimateSize: useCallback(() => height, [height]),
    overscan: OVERSCAN_ROWS,
  });
  const items = virtualizer.getVirtualItems();
  const [first, last] = [items[0]?.index ?? 0, items.at(-1)?.index ?? 0];
  const [current, openIndex] = [
    Math.min(wanted, list.count - 1),
    openId ? list.indexOf(openId) : -1,
  ];
  useEffect(() => list.show(first, last), [list, first, last]);
  useEffect(() => cursor.set(openIndex < 0 ? current : openIndex), [openIndex, list.count]);
  useEffect(() => virtualizer.scrollToIndex(current), [current]);
  const next = openIndex < 0 ? undefined : list.idAt(openIndex + 1);
  useEffect(() => void (next && prefetchBody(next)), [next]);
  useEffect(() => {
    // The focus would be lost with the reading pane, or with a button that has gone.
    const isLost = document.activeElement === document.body;
    if (isLost && !(openId && isSinglePane)) scroller.current?.focus({ preventScroll: true });
  }, [openId, chosen]);
  return (
    <div
      ref={scroller}
      className={`wm-rows ${isWide ? 'wide' : 'narrow'}`}
      style={{ '--row': `${height}px` } as object}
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
              key={id ?? index}
              {...{ id, index, top }}
              isSelected={id !== undefined && isSelected(chosen, id)}
              isOpen={index === openIndex}
              isCursor={index === current}
            />
          );
        })}
      </div>
    </div>
  );
}

function SortMenu() {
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
    </Menu>
  );
}

function Bar({ isWide }: { isWide: boolean }) {
  const [t, f, view, chosen] = [useT(), useFormat(), useView(), selection.use()];
  const { list, folder } = view;
  const count = selectedCount(chosen, list);
  const isWhole = count > 0 && count === list.count;
  const total =
    list.isLoaded && list.count > 0 && `${f.number(list.count)}${list.isCounted ? '' : '+'}`;
  return (
    <div className="wm-bar">
      <label className="wm-check">
        <input
          type="checkbox"
          aria-label={t('select-all')}
          ref={(box) => void (box && (box.indeterminate = count > 0 && !isWhole))}
          checked={isWhole}
          disabled={list.count === 0}
          onChange={() => selection.set({ ...NOTHING, isAll: count === 0 })}
        />
      </label>
      <div className="wm-heading">
        <h1 className={count > 0 ? 'sr-only' : undefined}>
          {folder ? nameOf(folder) : t('wm-results')}
        </h1>
        <span role="status" className={count > 0 ? undefined : 'muted'}>
          {count > 0 ? t('selected-count', { count }) : total}
        </span>
      </div>
      {count > 0 ? (
        <ActionBar
          target={selectionTarget(view)}
          buttons={isWide ? 8 : 5}
          worded={isWide ? 3 : 0}
        />
      ) : (
        <>
          {(folder?.role === 'trash' || folder?.role === 'junk') && list.count > 0 && (
            <Button small variant="ghost" onPress={() => emptyFolder(folder)}>
              {t('wm-empty')}
            </Button>
          )}
          <IconButton small={false} icon={RefreshCw} label={t('wm-refresh')} onPress={refresh} />
          <SortMenu />
        </>
      )}
    </div>
  );
}

/** Points out mail that is back from a snooze, because the list has it under its old date. */
function Returned() {
  const [t, { folder, go }, at] = [useT(), useView(), generation.use()];
  const awake = [...snoozes.use().values()].filter(({ isAwake }) => isAwake).map(({ id }) => id);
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

function Nothing() {
  const [t, { folder }] = [useT(), useView()];
  return folder ? (
    <Empty icon={iconOf(folder)} title={t('wm-folder-empty')}>
      {t(folder.role === 'inbox' ? 'wm-inbox-empty-help' : 'wm-folder-empty-help')}
    </Empty>
  ) : (
    <Empty icon={Search} title={t('no-match')}>
      {t('no-match-help')}
    </Empty>
  );
}

export function ListPane({ isWide }: { isWide: boolean }) {
  const [t, { list, folder, search }, at] = [useT(), useView(), generation.use()];
  version.use();
  const invalid = search?.invalid;
  useEffect(() => void (invalid || list.update()), [list, at, Boolean(invalid)]);
  if (invalid) {
    return (
      <>
        <h1 className="sr-only">{t('wm-results')}</h1>
        <Alert tone="warning" title={t('wm-invalid', { term: formatTerm(invalid) })}>
          {t(`wm-invalid-${invalid.key}`)}
        </Alert>
      </>
    );
  }
  return (
    <>
      <Bar isWide={isWide} />
      {folder?.role === 'inbox' && <Returned />}
      {(folder?.role === 'sent' || folder?.role === 'trash') && <Scheduled />}
      {Boolean(list.error) && <LoadError error={list.error} retry={() => list.update()} />}
      {!list.isLoaded && !list.error && <Skeleton />}
      {list.isLoaded && list.count === 0 && <Nothing />}
      {list.count > 0 && <Rows key={JSON.stringify([list.query, isWide])} isWide={isWide} />}
    </>
  );
}
