// The keys in and beside a table. Squire takes cells for paragraphs, and would join them.

import type { StrictSquire } from './squire';
import { cellOf, cellsOf, emptied, tableOf } from './tables';

/** Whether a line has no content before or after the caret. */
function isAtEdge(line: Element, caret: Range, isBackward: boolean) {
  const rest = new Range();
  rest.selectNodeContents(line);
  if (isBackward) rest.setEnd(caret.startContainer, caret.startOffset);
  else rest.setStart(caret.endContainer, caret.endOffset);
  return !/[^\u200b]/.test(rest.toString()) && !rest.cloneContents().querySelector('img');
}

/** Empties the cells of a selection that spans several. Returns whether it does. */
export function clearCells(editor: StrictSquire) {
  const range = editor.getSelection();
  const [first, last] = [editor.cell, cellOf(range.endContainer, editor.getRoot())];
  if (!first || !last || first === last || tableOf(first) !== tableOf(last)) return false;
  const cells = cellsOf(tableOf(first));
  editor.saveUndoState();
  for (const cell of cells.slice(cells.indexOf(first), cells.indexOf(last) + 1)) emptied(cell);
  editor.placeCaret(first);
  return true;
}

/** Lets Backspace or Delete beside a table move the caret into it. Returns whether it has. */
function enterTable(editor: StrictSquire, isBackward: boolean) {
  const [caret, { cell }] = [editor.getSelection(), editor];
  if (!caret.collapsed || cell) return false;
  const [line] = editor.selectedBlocks();
  const beside = isBackward ? line?.previousElementSibling : line?.nextElementSibling;
  if (!(beside instanceof HTMLTableElement) || !isAtEdge(line, caret, isBackward)) return false;
  const target = cellsOf(beside).at(isBackward ? -1 : 0);
  if (!target || !cellOf(target, editor.getRoot())) return false;
  // The last line stays, because nothing could be written below the table without it.
  const isSpare = line.nextElementSibling && !line.textContent && !line.querySelector('img');
  editor.saveUndoState();
  if (isSpare) line.remove();
  editor.placeCaret(target, isBackward);
  return true;
}

/** Moves to the next or previous cell. At the ends of the table, Tab leaves the editor as usual. */
function moveByTab(editor: StrictSquire, step: number) {
  const { cell } = editor;
  const cells = cell ? cellsOf(tableOf(cell)) : [];
  const next = cell && cells[cells.indexOf(cell) + step];
  if (next) editor.placeCaret(next, true);
  return Boolean(next);
}

/** Runs before Squire's own handling, which leaves a prevented key alone. */
export function onTableKey(editor: StrictSquire, event: KeyboardEvent) {
  const { key, shiftKey, ctrlKey, metaKey, altKey, isComposing } = event;
  if (isComposing) return;
  if (key === 'Backspace' || key === 'Delete') {
    const isBackward = key === 'Backspace';
    if (clearCells(editor) || enterTable(editor, isBackward)) event.preventDefault();
  } else if (key === 'Tab' && !ctrlKey && !metaKey && !altKey) {
    if (moveByTab(editor, shiftKey ? -1 : 1)) event.preventDefault();
  } else if (!ctrlKey && !metaKey && (key === 'Enter' || key.length === 1)) {
    clearCells(editor);
  }
}
