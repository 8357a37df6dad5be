// Squire, adapted to a page whose policy rejects `style` attributes in markup, and to quoted layouts.

import Squire from 'squire-rte';
import { BLOCK, COLOR_CLASS, keepSpaces } from './fragment';
import { renameAttributes, toOutgoing } from './html';
import { clearCells, onTableKey } from './tableKeys';
import { cellOf } from './tables';

/** Marks a span that only gives its text a size. Squire gives it to such a span when it loads one. */
const SIZE_CLASS = 'size';
/** Mail programs differ in how they show a heading, so each has its own styles. */
export const HEADINGS = { h1: '24px', h2: '18px' };
export type Heading = keyof typeof HEADINGS;

const hasText = (node: Node) => /[^ \t\r\n]/.test(node.textContent ?? '');

/** Squire removes the last break of a block, also if it is a blank line. This gives it a spare one. */
function keepBlankLines(fragment: DocumentFragment) {
  for (const last of fragment.querySelectorAll(':is(div, p, li, blockquote) > br:last-child')) {
    const nodes = [...(last.parentNode?.childNodes ?? [])];
    const [before, end] = nodes.filter((one) => one instanceof Element || hasText(one)).slice(-2);
    if (end === last && (before.nodeName === 'BR' || BLOCK.test(before.nodeName)))
      last.after(last.cloneNode());
  }
}

/** Whether Squire would deform an element, by giving it a line for the cursor or further blocks. */
function isLayout(element: HTMLElement) {
  if (element.localName === 'table') return true;
  if (!/^(div|p|h\d)$/.test(element.localName)) return false;
  const isEmpty = !hasText(element) && !element.querySelector('br');
  return isEmpty || /flex|grid|table|none/.test(element.style.display);
}

const layoutsIn = (parent: ParentNode): Element[] =>
  [...parent.children].flatMap((one) => (isLayout(one as HTMLElement) ? one : layoutsIn(one)));

export class StrictSquire extends Squire {
  /** Squire undoes by parsing this markup again. */
  _getRawHTML() {
    return renameAttributes(super._getRawHTML(), { style: 'data-style', src: '' });
  }

  _setRawHTML(html: string) {
    // Squire's own method would put a line into every empty cell.
    this.getRoot().innerHTML = html;
    this._ignoreChange = true;
    return this.applyStyles();
  }

  private applyStyles() {
    for (const element of this.getRoot().querySelectorAll<HTMLElement>('[data-style]')) {
      element.style.cssText = element.dataset.style ?? '';
      delete element.dataset.style;
    }
    return this;
  }

  /** Replaces the content. The layouts are empty while Squire normalizes the text around them. */
  load(fragment: DocumentFragment) {
    const layouts = layoutsIn(fragment).map((layout) => {
      const range = new Range();
      range.selectNodeContents(layout);
      return { layout, content: range.extractContents() };
    });
    keepBlankLines(fragment);
    const config = this._config;
    this._config = { ...config, sanitizeToDOMFragment: () => fragment };
    this.setHTML('');
    this._config = config;
    for (const { layout, content } of layouts) layout.replaceChildren(content);
    [this._undoIndex, this._isInUndoState] = [-1, false];
    this.saveUndoState();
  }

  /** Squire would lose tabs, an indentation of one space, and a line break at the start. */
  insertPlainText(text: string, isPaste: boolean) {
    const lines = text.split(/\r?\n/).map((line, index) => keepSpaces(line, 0, index > 0));
    lines[0] ||= '\u200b';
    return super.insertPlainText(this.hasFormat('PRE') ? text : lines.join('\n'), isPaste);
  }

  /** Squire joins the first pasted block to the current line, which would renumber a list. */
  separateList(fragment: DocumentFragment) {
    const node = this.getSelection().startContainer;
    const line = (node instanceof Element ? node : node.parentElement)?.closest('div, p');
    const isList = /^[OU]L$/.test(fragment.firstChild?.nodeName ?? '');
    if (isList && line && hasText(line) && !this.hasFormat('LI'))
      fragment.prepend(this.createDefaultBlock());
  }

  /** Gives the selection a span of a class with a style, in place of any other of that class. */
  private setSpan(className: string, style: string | null) {
    const any = { tag: 'SPAN', attributes: { class: className } };
    const attributes = { ...any.attributes, 'data-style': style ?? '' };
    this.changeFormat(style ? { ...any, attributes } : null, any);
    return this.applyStyles();
  }

  setTextColor(color: string | null) {
    return this.setSpan(COLOR_CLASS, color && `color: ${color}`);
  }

  setFontSize(size: string | null) {
    return this.setSpan(SIZE_CLASS, size && `font-size: ${size}`);
  }

  /** Squire would add a class, which means nothing to the recipient. */
  setTextAlignment(alignment: string) {
    const align = (block: HTMLElement) => {
      block.removeAttribute('align');
      block.style.textAlign = alignment;
    };
    return this.forEachBlock(align, true).focus();
  }

  /** The lines that the selection touches. */
  selectedBlocks() {
    const blocks: HTMLElement[] = [];
    this.forEachBlock((block) => void blocks.push(block), false);
    return blocks;
  }

  /** Makes headings of the selected lines, or without a tag makes plain lines of the headings. */
  setHeading(tag?: Heading): Squire {
    const blocks = this.selectedBlocks().filter((block) => tag || /^H\d$/.test(block.nodeName));
    if (blocks.length === 0) return this.focus();
    this.saveUndoState();
    // A range does not follow the nodes that are moved.
    let { startContainer, endContainer } = this.getSelection();
    const { startOffset, endOffset } = this.getSelection();
    for (const block of blocks) {
      const line = document.createElement(tag ?? 'div');
      if (tag)
        line.style.cssText = `margin: 12px 0 6px; font-size: ${HEADINGS[tag]}; font-weight: bold`;
      line.style.textAlign = block.style.textAlign;
      if (block.dir) line.dir = block.dir;
      line.append(...block.childNodes);
      // An item of a list and a cell must stay what they are.
      if (/^(DIV|P|H\d)$/.test(block.nodeName) && !block.className) block.replaceWith(line);
      else block.append(line);
      if (startContainer === block) startContainer = line;
      if (endContainer === block) endContainer = line;
    }
    const range = new Range();
    range.setStart(startContainer, startOffset);
    range.setEnd(endContainer, endOffset);
    return this.select(range);
  }

  /** Selects a range after the content was changed from outside of Squire. */
  select(range: Range) {
    this._docWasChanged();
    this.focus().setSelection(range);
    this._updatePath(range, true);
    return this;
  }

  /** Puts the caret at the start or the end of an element's text. */
  placeCaret(element: Element, isAtEnd = false) {
    let node: Node = element;
    while (node.hasChildNodes()) node = (isAtEnd ? node.lastChild : node.firstChild) as Node;
    const range = new Range();
    if (node instanceof Text || node === element) range.selectNodeContents(node);
    else range.selectNode(node);
    range.collapse(!isAtEnd || node.nodeName === 'BR');
    return this.select(range);
  }

  /** The cell of a table in which the selection begins. */
  get cell() {
    return cellOf(this.getSelection().startContainer, this.getRoot());
  }

  /** A pasted cell may hold bare text, whereas the text of a root must be in lines. */
  private ensureLine(cell: HTMLElement) {
    if ([...cell.children].some(({ nodeName }) => BLOCK.test(nodeName))) return;
    const range = this.getSelection();
    this._saveRangeToBookmark(range);
    const line = document.createElement('div');
    line.append(...cell.childNodes);
    cell.append(line);
    this.select(this._getRangeAndRemoveBookmark() ?? range);
  }

  /** Runs a command that splits or joins blocks up to the root, with the cell of the selection as root. */
  private withinCell(command: () => unknown) {
    const [root, { cell }] = [this._root, this];
    if (cell?.contains(this.getSelection().endContainer)) {
      this.ensureLine(cell);
      // The command then finds the state saved, and does not record the cell as the whole text.
      this.saveUndoState();
      this._root = cell;
    }
    try {
      command();
    } finally {
      this._root = root;
    }
    return this;
  }

  modifyBlocks(modify: (fragment: DocumentFragment) => Node, range?: Range) {
    const { cell } = this;
    // A list or a quote cannot span cells.
    if (cell !== cellOf(this.getSelection().endContainer, this.getRoot())) return this;
    return this.withinCell(() => super.modifyBlocks(modify, range));
  }

  insertHTML(html: string, isPaste?: boolean) {
    clearCells(this);
    return this.withinCell(() => super.insertHTML(html, isPaste));
  }

  removeAllFormatting(range?: Range): Squire {
    this.withinCell(() => super.removeAllFormatting(range));
    return this.getSelection().collapsed ? this : this.setHeading();
  }

  handleEvent(event: Event) {
    if (!(event instanceof KeyboardEvent && event.type === 'keydown'))
      return super.handleEvent(event);
    onTableKey(this, event);
    const deletes = /^(Backspace|Delete)$/.test(event.key) && !event.isComposing;
    if (deletes && !event.defaultPrevented) this.withinCell(() => super.handleEvent(event));
    else super.handleEvent(event);
  }

  /** The content, as it is sent. */
  outgoing() {
    return toOutgoing(this.getRoot().innerHTML).replaceAll('\u200b', '');
  }
}
