import { useT } from '@/i18n';
import { ArrowDown, ArrowUp, ChevronDown, ChevronsUpDown } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import { ActionMenu, type MenuAction } from './Menu';

export interface Column<R> {
  /** For a list that the server sorts, the value of `sort`. */
  id: string;
  header: string;
  cell: (row: R) => ReactNode;
  sortable?: boolean;
  /** For a list that the browser sorts and searches. */
  value?: (row: R) => string | number | null | undefined;
  align?: 'end';
  /**
   * In a `DataTable` on a phone, the second line of a row has two columns: those that are marked, or
   * else the one after the first, and the state or the next one.
   */
  brief?: boolean;
}

export interface Sorting {
  sort: string;
  order: 'asc' | 'desc';
}

export interface TableProps<R> {
  label: string;
  rows: readonly R[];
  rowKey: (row: R) => string | number;
  /** What the user calls a row, if that is not its key. */
  rowName?: (row: R) => string;
  columns: Column<R>[];
  rowActions?: (row: R) => MenuAction[];
  /** Takes the place of the menu, for rows that have only one action. */
  rowButton?: (row: R) => ReactNode;
}

interface Controls<R> {
  /** On a phone, a row has two lines until the user opens it. */
  compact?: boolean;
  sorting?: Partial<Sorting>;
  onSort?: (sorting: Sorting) => void;
  selected?: readonly R[];
  onSelect?: (rows: readonly R[]) => void;
}

function Header<R>({ column, sorting, onSort }: Controls<R> & { column: Column<R> }) {
  const { id, header, align } = column;
  if (!onSort || !column.sortable) return <th className={align}>{header}</th>;
  const order = sorting?.sort === id ? sorting.order : undefined;
  const Icon = order ? { asc: ArrowUp, desc: ArrowDown }[order] : ChevronsUpDown;
  return (
    <th className={`sortable ${align ?? ''}`} aria-sort={order && `${order}ending`}>
      <button
        type="button"
        onClick={() => onSort({ sort: id, order: order === 'asc' ? 'desc' : 'asc' })}
      >
        {header}
        <Icon aria-hidden />
      </button>
    </th>
  );
}

/** The columns of a compact row's second line. */
function briefOf<R>([, ...rest]: Column<R>[]) {
  const marked = rest.filter(({ brief }) => brief);
  const state = rest.slice(1).find(({ id }) => id === 'state' || id === 'status');
  return (marked.length > 0 ? marked : state ? [rest[0], state] : rest).slice(0, 2);
}

/** A table. On a narrow screen each row is a card, headed by its first column. */
export function Table<R>(props: TableProps<R> & Controls<R>) {
  const { label, rows, rowKey, columns, rowActions, rowButton, selected = [], onSelect } = props;
  const t = useT();
  const name = (row: R) => ({ name: String((props.rowName ?? rowKey)(row)) });
  const all = selected.length === rows.length;
  const toggle = (row: R) => onSelect?.(rows.filter((r) => selected.includes(r) !== (r === row)));
  const [opened, setOpened] = useState<string | number>();
  const brief = props.compact ? briefOf(columns) : [];
  const hasMore = props.compact && columns.length > 1;
  const rowClass = (row: R) =>
    `${selected.includes(row) ? 'selected' : ''} ${hasMore && rowKey(row) !== opened ? 'compact' : ''}`;
  const cellClass = (column: Column<R>) =>
    `cell ${brief.includes(column) ? `brief brief-${brief.indexOf(column) + 1}` : ''}`;
  return (
    <div className="table-frame" tabIndex={0} role="group" aria-label={label}>
      <table className="table" aria-label={label}>
        <thead>
          <tr>
            {onSelect && (
              <th className="select" data-label={t('select-all')}>
                <span className="sr-only">{t('selection')}</span>
                <input
                  type="checkbox"
                  aria-label={t('select-all')}
                  checked={all}
                  ref={(input) =>
                    void (input && (input.indeterminate = !all && selected.length > 0))
                  }
                  onChange={() => onSelect(all ? [] : rows)}
                />
              </th>
            )}
            {columns.map((column) => (
              <Header
                key={column.id}
                column={column}
                sorting={props.sorting}
                onSort={props.onSort}
              />
            ))}
            {(rowActions || rowButton) && (
              <th className="actions">
                <span className="sr-only">{t('actions')}</span>
              </th>
            )}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={rowKey(row)} className={rowClass(row)}>
              {onSelect && (
                <td className="select">
                  <input
                    type="checkbox"
                    aria-label={t('select-row', name(row))}
                    checked={selected.includes(row)}
                    onChange={() => toggle(row)}
                  />
                </td>
              )}
              {columns.map(({ id, header, cell, align }, index) => (
                <td
                  key={id}
                  className={`${index ? cellClass(columns[index]) : 'lead'} ${align ?? ''}`}
                  data-label={header}
                >
                  <div>{cell(row)}</div>
                </td>
              ))}
              {hasMore && (
                <td className="more">
                  <button
                    type="button"
                    className="button ghost small icon-only"
                    aria-label={t('row-more', name(row))}
                    aria-expanded={rowKey(row) === opened}
                    onClick={() => setOpened(rowKey(row) === opened ? undefined : rowKey(row))}
                  >
                    <ChevronDown aria-hidden />
                  </button>
                </td>
              )}
              {rowActions && (
                <td className="actions">
                  <ActionMenu label={t('actions-for', name(row))} items={rowActions(row)} />
                </td>
              )}
              {rowButton && <td className="actions">{rowButton(row)}</td>}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
