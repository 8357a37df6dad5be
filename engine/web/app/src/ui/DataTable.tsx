// A list whose search, filters, order and page are in the URL.

import type { ListPage } from '@/api';
import { useSearchParams } from '@/app/url';
import { fold, useFormat, useT } from '@/i18n';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { ChevronLeft, ChevronRight, ListFilter, SearchX, type LucideIcon } from 'lucide-react';
import { useRef, useState, type ReactNode } from 'react';
import { runBulk } from './bulk';
import { Button } from './Button';
import { FilterControl, SearchBox, type Filter } from './filters';
import { confirm, type ConfirmOptions } from './overlays';
import { useReadOnly } from './readOnly';
import { Empty, LoadError, Skeleton } from './states';
import { Table, type Column, type Sorting, type TableProps } from './Table';

const PAGE_ROWS = 50;

export interface ListQuery {
  search?: string;
  sort?: string;
  order?: 'asc' | 'desc';
  after?: string;
  limit: number;
}

export interface BulkAction<R> {
  label: string;
  icon?: LucideIcon;
  danger?: boolean;
  hidden?: boolean;
  /** Narrows the selection to the rows that the action applies to. */
  only?: (rows: R[]) => R[];
  confirm?: (rows: R[]) => ConfirmOptions;
  /** Runs for each selected row. */
  each?: (row: R) => unknown;
  undo?: (row: R) => unknown;
  /** Runs once, instead of `each`. */
  all?: (rows: R[]) => unknown;
}

interface DataTableProps<R> extends Omit<TableProps<R>, 'rows'> {
  /** With `deps`, identifies what `load` reads. */
  id?: string;
  deps?: unknown[];
  load?: (query: ListQuery, filters: Record<string, string | undefined>) => Promise<ListPage<R>>;
  /** Instead of `load`: a short list, which the browser searches, sorts and pages. */
  rows?: readonly R[];
  defaultSort?: Sorting;
  /** The placeholder of the search field, or false for none. */
  search?: string | false;
  filters?: Filter[];
  bulk?: BulkAction<R>[];
  toolbar?: ReactNode;
  empty?: ReactNode;
  /** Sets the URL parameters of a second table apart. */
  prefix?: string;
  pageSize?: number;
  refetchInterval?: number;
}

/** Answers a query from a list in memory. The cursor is an offset. */
export function pageOf<R>(
  rows: readonly R[],
  columns: Column<R>[],
  query: ListQuery,
  name?: (row: R) => string,
): ListPage<R> {
  const wanted = fold(query.search ?? '');
  const texts = (row: R) => [name?.(row), ...columns.map((column) => column.value?.(row))];
  const found = rows.filter((row) => fold(texts(row).join('\n')).includes(wanted));
  const value = columns.find((column) => column.id === query.sort)?.value;
  const collator = new Intl.Collator(undefined, { numeric: true });
  if (value) {
    found.sort((first, second) => {
      const [a, b] = [value(first) ?? '', value(second) ?? ''];
      const order =
        typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(`${a}`, `${b}`);
      return query.order === 'desc' ? -order : order;
    });
  }
  const start = Number(query.after) || 0;
  const end = start + query.limit;
  return {
    items: found.slice(start, end),
    next: end < found.length ? `${end}` : null,
    total: found.length,
  };
}

function BulkBar<R>(props: {
  actions: BulkAction<R>[];
  rows: readonly R[];
  selected: R[];
  name: (row: R) => string;
  onSelect: (rows: readonly R[]) => void;
}) {
  const { rows, selected, onSelect } = props;
  const t = useT();
  const run = async (action: BulkAction<R>) => {
    const chosen = action.only?.(selected) ?? selected;
    if (chosen.length === 0) return;
    if (action.confirm && !(await confirm(action.confirm(chosen)))) return;
    if (action.each)
      onSelect(await runBulk(chosen, props.name, action.each, { undo: action.undo }));
    else await action.all?.(chosen);
  };
  return (
    <div className="bulk-bar row" role="group" aria-label={t('selection')}>
      <strong role="status">{t('selected-count', { count: selected.length })}</strong>
      <Button
        variant="ghost"
        small
        onPress={() => onSelect(rows.filter((row) => !selected.includes(row)))}
      >
        {t('select-invert')}
      </Button>
      <span className="spacer" />
      {props.actions.map((action) => (
        <Button
          key={action.label}
          small
          icon={action.icon}
          variant={action.danger ? 'danger' : 'secondary'}
          onPress={() => run(action)}
        >
          {action.label}
        </Button>
      ))}
    </div>
  );
}

function Pager(props: { page: ListPage<unknown>; after?: string; go: (after: string) => void }) {
  const { page, after = '', go } = props;
  const [t, f] = [useT(), useFormat()];
  // Cursors only lead forward. After a reload, the way back leads to the first page.
  const previous = useRef(new Map<string, string>()).current;
  const forward = () => {
    previous.set(page.next ?? '', after);
    go(page.next ?? '');
  };
  const count = page.items.length;
  const paged = Boolean(after || page.next);
  return (
    <div className="pager row between">
      <span className="muted">
        {paged && page.total != null
          ? t('used-of', { used: f.number(count), total: f.number(page.total) })
          : t('row-count', { count })}
      </span>
      {paged && (
        <div className="row">
          <Button
            small
            reads
            icon={ChevronLeft}
            disabled={!after}
            onPress={() => go(previous.get(after) ?? '')}
          >
            {t(!after || previous.has(after) ? 'page-previous' : 'page-first')}
          </Button>
          <Button small reads icon={ChevronRight} disabled={!page.next} onPress={forward}>
            {t('page-next')}
          </Button>
        </div>
      )}
    </div>
  );
}

export function DataTable<R>(props: DataTableProps<R>) {
  const { load, rowKey, filters = [], prefix = '', defaultSort, refetchInterval } = props;
  const t = useT();
  const [params, changeParams] = useSearchParams();
  const [keys, setKeys] = useState<unknown[]>([]);
  // A phone shows the filters and the sort buttons only on request.
  const [isUnfolded, setUnfolded] = useState(false);
  const param = (name: string) => params[prefix + name] || undefined;
  const change = (changes: Record<string, string>, replace?: boolean) => {
    const entries = Object.entries({ after: '', ...changes });
    changeParams(
      Object.fromEntries(entries.map(([name, value]) => [prefix + name, value])),
      replace,
    );
    setKeys([]);
  };
  const columns = props.columns.map((column) => ({
    sortable: !load && Boolean(column.value),
    ...column,
  }));
  const sorting: Partial<Sorting> | undefined = columns.some(
    (c) => c.sortable && c.id === param('sort'),
  )
    ? { sort: param('sort'), order: param('order') === 'desc' ? 'desc' : 'asc' }
    : defaultSort;
  const query = {
    search: param('search'),
    ...sorting,
    after: param('after'),
    limit: props.pageSize ?? PAGE_ROWS,
  };
  const chosen = Object.fromEntries(filters.map(({ id }) => [id, param(id)]));
  const result = useQuery({
    queryKey: ['table', props.id ?? props.label, props.deps, query, chosen],
    queryFn: () => load?.(query, chosen) ?? { items: [] },
    enabled: Boolean(load),
    placeholderData: keepPreviousData,
    refetchInterval,
  });
  const name = props.rowName ?? ((row: R) => String(rowKey(row)));
  const page = load ? result.data : props.rows && pageOf(props.rows, columns, query, name);
  const rows = page?.items ?? [];
  const selected = rows.filter((row) => keys.includes(rowKey(row)));
  const select = (picked: readonly R[]) => setKeys(picked.map(rowKey));
  const isReadOnly = useReadOnly();
  const bulk = props.bulk?.filter((action) => !action.hidden && !isReadOnly) ?? [];
  const narrowed = Boolean(query.search || query.after || Object.values(chosen).some(Boolean));
  const isEmpty = page && rows.length === 0 && !page.next;
  const searchable = props.search !== false && (narrowed || !isEmpty || result.isPlaceholderData);
  const clear = () =>
    change(Object.fromEntries(['search', ...Object.keys(chosen)].map((id) => [id, ''])));
  const hasToolbar = Boolean(searchable || filters.length > 0 || props.toolbar);
  const isFolded = hasToolbar && (filters.length > 0 || columns.some(({ sortable }) => sortable));
  return (
    <div
      className={`data-table${isFolded && !isUnfolded ? ' folded' : ''}`}
      aria-busy={result.isPlaceholderData}
    >
      {hasToolbar && (
        <div className="toolbar row">
          {searchable && (
            <SearchBox
              label={props.search || t('list-narrow')}
              icon={ListFilter}
              value={query.search ?? ''}
              onChange={(search) => change({ search }, true)}
            />
          )}
          {isFolded && (
            <button
              type="button"
              className="button secondary unfold"
              aria-expanded={isUnfolded}
              onClick={() => setUnfolded(!isUnfolded)}
            >
              {t('list-options', { count: Object.values(chosen).filter(Boolean).length })}
            </button>
          )}
          {filters.map((filter) => (
            <FilterControl
              key={filter.id}
              filter={filter}
              value={chosen[filter.id] ?? ''}
              onChange={(value) => change({ [filter.id]: value }, !filter.options)}
            />
          ))}
          {props.toolbar && <span className="spacer" />}
          {props.toolbar}
        </div>
      )}
      {result.error && <LoadError error={result.error} retry={() => result.refetch()} />}
      {!page && !result.error && <Skeleton />}
      {isEmpty && !narrowed && (props.empty ?? <Empty title={t('list-empty')} />)}
      {isEmpty && narrowed && (
        <Empty
          icon={SearchX}
          title={t('no-match')}
          action={
            <Button reads onPress={clear}>
              {t('show-all')}
            </Button>
          }
        >
          {t('no-match-help')}
        </Empty>
      )}
      {rows.length > 0 && (
        <Table
          {...{ ...props, rows, columns, sorting, selected }}
          compact
          onSort={({ sort, order }) => change({ sort, order })}
          onSelect={bulk.length > 0 ? select : undefined}
        />
      )}
      {selected.length > 0 && (
        <BulkBar {...{ rows, selected, name }} actions={bulk} onSelect={select} />
      )}
      {page && !isEmpty && (
        <Pager page={page} after={query.after} go={(after) => change({ after })} />
      )}
    </div>
  );
}
