// The HTML of a draft: what may enter the editor, and the conversions to and from plain text.
//
// The editor is part of the page, whose policy rejects `style` attributes in markup and all remote
// images. HTML is therefore sanitized in a frame, and then copied element by element, with the
// styles set through the CSSOM. An image keeps its URL in `data-src`, and gets a `src` only if it is
// a part of the draft. A draft stores the HTML as it will be sent.

import { linksOf } from '@/features/mail/message/text';
import type { SanitizeOptions } from '@/features/mail/sanitize';
import { BLOCK, keepSpaces, toFragment } from './fragment';
import { marksOf } from './lists';
import { HELD_IMAGE } from './styles';

export { SIGNATURE_CLASS } from './fragment';

/** Renames the attributes in HTML that the browser has serialized. An empty name removes one. */
export function renameAttributes(html: string, names: Record<string, string>) {
  return html.replace(/<[a-z][a-z\d]*(?: [\w-]+="[^"]*")+>/g, (tag) =>
    tag.replace(/ ([\w-]+)(="[^"]*")/g, (whole, name: string, value: string) => {
      if (!Object.hasOwn(names, name)) return whole;
      return names[name] && ` ${names[name]}${value}`;
    }),
  );
}

/** Converts the editor's markup to what is sent. */
export const toOutgoing = (html: string) =>
  renameAttributes(html, {
    src: '',
    'data-src': 'src',
    'data-background': 'background',
  }).replaceAll(`${HELD_IMAGE}: url(&quot;`, 'background-image: url(&quot;');

/** Whether a recipient could load an image. A URL of this server needs the user's session. */
export const isSendable = (url: string) =>
  url !== '' && !url.startsWith(`${location.origin}/jmap/`);

/** Reduces any HTML to what the editor can hold. `embedded` gives the `cid:` URL of each part. */
export function cleanHtml(view: Window, html: string, embedded: SanitizeOptions['embedded']) {
  const [holder, found] = [document.createElement('div'), new Set<string | undefined>()];
  const resolve = (name: string) => {
    const url = embedded?.(name);
    found.add(url);
    return url;
  };
  const image = (url: string) =>
    (/^cid:/i.test(url) ? found.has(url) : isSendable(url)) ? url : undefined;
  holder.append(toFragment(view, html, image, resolve));
  return toOutgoing(holder.innerHTML);
}

const escapeHtml = (text: string) =>
  text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;');

const QUOTE_STYLE = 'margin: 0 0 0 2px; padding-left: 10px; border-left: 2px solid #b4bac8';
export const OPEN_QUOTE = `<blockquote type="cite" style="${QUOTE_STYLE}">`;
export const EMPTY_LINE = '<div><br></div>';
const QUOTE_DEPTH_MAX = 20;

const withLinks = (line: string) =>
  linksOf(line)
    .map(({ text, href }) =>
      href ? `<a href="${escapeHtml(href)}">${escapeHtml(text)}</a>` : escapeHtml(text),
    )
    .join('');

/** Converts plain text, whose levels of `>` become nested quotes. */
export function textToHtml(text: string, { links = false } = {}) {
  let [html, depth] = ['', 0];
  for (const line of text.split(/\r?\n/)) {
    const marks = new RegExp(`^(> ?){0,${QUOTE_DEPTH_MAX}}`).exec(line)?.[0] ?? '';
    const level = marks.replaceAll(' ', '').length;
    html +=
      level > depth ? OPEN_QUOTE.repeat(level - depth) : '</blockquote>'.repeat(depth - level);
    depth = level;
    const spaced = keepSpaces(line.slice(marks.length)).replace(/ $/, '\u00a0');
    const content = (links ? withLinks : escapeHtml)(spaced).replaceAll('\u00a0', '&nbsp;');
    html += content ? `<div>${content}</div>` : EMPTY_LINE;
  }
  return html + '</blockquote>'.repeat(depth);
}

export const quoteLine = (line: string) => (/^(>|$)/.test(line) ? `>${line}` : `> ${line}`);

const isHidden = ({ style }: HTMLElement) =>
  style.display === 'none' ||
  style.visibility === 'hidden' ||
  style.opacity === '0' ||
  (style.overflowY === 'hidden' && [style.height, style.maxHeight].includes('0px'));

const isList = (node: Node): node is HTMLOListElement => /^[OU]L$/.test(node.nodeName);

function linesOf(parent: Element, isPre: boolean): string[] {
  const marks = isList(parent) ? marksOf(parent) : undefined;
  const lines: string[] = [];
  let line = '';
  const end = (always: boolean) => {
    if (always || line.trim()) lines.push(isPre ? line : line.replace(/^ +| +$/g, ''));
    line = '';
  };
  const visit = (node: Node) => {
    const element = node as HTMLElement;
    const tag = node.nodeName;
    if (node.nodeType === Node.TEXT_NODE) {
      const text = node.nodeValue ?? '';
      for (const [index, piece] of (isPre ? text.split('\n') : [text]).entries()) {
        if (index > 0) end(true);
        line = isPre ? line + piece : (line + piece).replace(/[ \t\r\n]+/g, ' ');
      }
    } else if (node.nodeType !== Node.ELEMENT_NODE || isHidden(element)) {
      return;
    } else if (tag === 'BR') {
      end(true);
    } else if (tag === 'IMG') {
      if (element.getAttribute('alt')) line += `[${element.getAttribute('alt')}]`;
    } else if (BLOCK.test(tag) || (tag === 'SPAN' && element.style.display === 'block')) {
      end(false);
      const mark = marks?.get(node) ?? (tag === 'LI' ? '* ' : marks && isList(node) ? '   ' : '');
      for (const [index, inner] of blockLines(element, isPre).entries()) {
        lines.push((index === 0 ? mark : ' '.repeat(mark.length)) + inner);
      }
    } else {
      node.childNodes.forEach(visit);
      const target = tag === 'A' && element.getAttribute('href')?.replace(/^mailto:|\/$/g, '');
      const text = node.textContent?.trim().replace(/\/$/, '');
      if (target && text && !target.endsWith(text)) line += ` <${element.getAttribute('href')}>`;
      if (tag === 'TD' || tag === 'TH') line += ' ';
    }
  };
  parent.childNodes.forEach(visit);
  end(false);
  return lines;
}

/** A cell with a longer line is not aligned, since its row would wrap anyway. */
const COLUMN_MAX_CHARS = 40;

/** A table with more cells and lines is written like layout, as padding would multiply its size. */
const ALIGNED_CELLS_MAX = 2000;

/** Whether a table holds data. One without borders, or around another, is taken for layout. */
const isDataTable = (block: HTMLElement): block is HTMLTableElement =>
  block.nodeName === 'TABLE' &&
  Number(block.getAttribute('border')) > 0 &&
  !block.querySelector('table') &&
  block.querySelectorAll('td, th, br, div, p').length <= ALIGNED_CELLS_MAX;

/** Writes a table in aligned columns. */
function tableLines(table: HTMLTableElement) {
  const rows = [...table.rows]
    .filter((row) => !isHidden(row))
    .map(({ cells }) => [...cells].map((cell) => (isHidden(cell) ? [] : linesOf(cell, false))));
  const widths: number[] = [];
  for (const [column, lines] of rows.flatMap((cells) => [...cells.entries()])) {
    for (const { length } of lines) {
      if (length <= COLUMN_MAX_CHARS) widths[column] = Math.max(widths[column] ?? 0, length);
    }
  }
  const rowLines = (cells: string[][]) => {
    const height = cells.reduce((most, { length }) => Math.max(most, length), 0);
    return Array.from({ length: height }, (_, index) =>
      cells.map((lines, column) => (lines[index] ?? '').padEnd(widths[column] ?? 0)).join(' | '),
    );
  };
  const lines = rows.flatMap(rowLines).filter((line) => /[^\s|]/.test(line));
  return [
    ...(table.caption ? linesOf(table.caption, false) : []),
    ...lines.map((line) => line.trimEnd()),
  ];
}

function blockLines(block: HTMLElement, isPre: boolean): string[] {
  const tag = block.nodeName;
  if (isDataTable(block)) return tableLines(block);
  const lines = linesOf(block, isPre || tag === 'PRE');
  if (tag === 'BLOCKQUOTE') return lines.map(quoteLine);
  if (tag === 'HR') return ['-----'];
  if (/^(P|H\d)$/.test(tag) && block.nextElementSibling && lines.at(-1)) return [...lines, ''];
  return lines;
}

/** Parses the HTML of a draft into a document that loads nothing. */
export const parseBody = (view: Window, html: string) =>
  new (view as unknown as typeof globalThis).DOMParser().parseFromString(html, 'text/html').body;

/** Converts the HTML of a draft to plain text. */
export const htmlToText = (view: Window, html: string) =>
  linesOf(parseBody(view, html), false).join('\n').replaceAll('\u00a0', ' ');
