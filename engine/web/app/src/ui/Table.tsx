import { useT } from '@/i18n';
import { ArrowDown, ArrowUp, ChevronsUpDown } from 'lucide-react';
import type { ReactNode } from 'react';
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

/** A table. On a narrow screen each row is a card, headed by its first column. */
export function Table<R>(props: TableProps<R> & Controls<R>) {
  const { label, rows, rowKey, columns, rowActions, rowButton, selected = [], onSelect } = props;
  const t = useT();
  const name = (row: R) => ({ name: String((props.rowName ?? rowKey)(row)) });
  const all = selected.length === rows.length;
  const toggle = (row: R) => onSelect?.(rows.filter((r) => selected.includes(r) !== (r === row)));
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
            <tr key={rowKey(row)} className={selected.includes(row) ? 'selected' : undefined}>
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
                  className={`${index ? 'cell' : 'lead'} ${align ?? ''}`}
                  data-label={header}
                >
                  <div>{cell(row)}</div>
                </td>
              ))}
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
