// The tables of a message. Their styles are inline, because many mail programs drop style sheets.

type Cell = HTMLTableCellElement;

const NEW_TABLE = { rows: 3, columns: 3 };
const CELL_STYLE =
  'min-width: 60px; padding: 4px 8px; border: 1px solid #b4bac8; vertical-align: top';

/** The cell that holds a node. The cells of a quote are layout, which a reply may split. */
export function cellOf(node: Node, root: HTMLElement): Cell | undefined {
  const cell = (node instanceof Element ? node : node.parentElement)?.closest<Cell>('td, th');
  if (!cell || !root.contains(cell)) return undefined;
  const quote = cell.closest('blockquote');
  // The quote may itself be in one of the writer's cells.
  return quote ? cellOf(quote, root) : cell;
}

export const tableOf = (cell: Cell) => cell.closest('table') as HTMLTableElement;
const rowOf = (cell: Cell) => cell.parentElement as HTMLTableRowElement;
export const cellsOf = ({ rows }: HTMLTableElement) => [...rows].flatMap(({ cells }) => [...cells]);

/** Whether no cells are merged, so that rows and columns are what they seem. */
export const isGrid = (table: HTMLTableElement) =>
  cellsOf(table).every(({ colSpan, rowSpan }) => colSpan === 1 && rowSpan === 1);

/** Leaves one empty line in a cell. */
export function emptied(cell: Cell) {
  const line = document.createElement('div');
  line.append(document.createElement('br'));
  cell.replaceChildren(line);
  return cell;
}

export function createTable() {
  const table = document.createElement('table');
  // The attribute tells a table of data from one of layout, also for the plain text.
  table.setAttribute('border', '1');
  table.style.cssText = 'margin: 6px 0; border-collapse: collapse; border-color: #b4bac8';
  for (let index = 0; index < NEW_TABLE.rows; index++) {
    const row = table.insertRow();
    while (row.cells.length < NEW_TABLE.columns)
      emptied(row.insertCell()).style.cssText = CELL_STYLE;
  }
  return table;
}

function addRow(cell: Cell, side: 'before' | 'after') {
  const row = rowOf(cell).cloneNode(true) as HTMLTableRowElement;
  for (const one of row.cells) emptied(one);
  rowOf(cell)[side](row);
  return row.cells[0];
}

function addColumn(cell: Cell, side: 'before' | 'after') {
  const { cellIndex } = cell;
  for (const { cells } of tableOf(cell).rows) {
    cells[cellIndex]?.[side](emptied(cells[cellIndex].cloneNode() as Cell));
  }
  return rowOf(cell).cells[side === 'before' ? cellIndex : cellIndex + 1];
}

function removeTable(cell: Cell) {
  const line = emptied(cell).firstElementChild as Element;
  tableOf(cell).replaceWith(line);
  return line;
}

function removeRow(cell: Cell) {
  const [{ rows }, row] = [tableOf(cell), rowOf(cell)];
  const neighbour = rows[row.rowIndex + 1] ?? rows[row.rowIndex - 1];
  if (!neighbour) return removeTable(cell);
  row.remove();
  return neighbour.cells[0] ?? neighbour;
}

function removeColumn(cell: Cell) {
  const { cellIndex } = cell;
  const neighbour = cell.nextElementSibling ?? cell.previousElementSibling;
  if (!neighbour) return removeTable(cell);
  for (const { cells } of tableOf(cell).rows) cells[cellIndex]?.remove();
  return neighbour;
}

/** The changes to the table of a cell. Each returns the element that gets the caret. */
export const TABLE_EDITS = {
  'row-above': (cell: Cell) => addRow(cell, 'before'),
  'row-below': (cell: Cell) => addRow(cell, 'after'),
  'column-before': (cell: Cell) => addColumn(cell, 'before'),
  'column-after': (cell: Cell) => addColumn(cell, 'after'),
  'remove-row': removeRow,
  'remove-column': removeColumn,
  remove: removeTable,
};
