// The HTML of a draft: what may enter the editor, and the conversions to and from plain text.
//
// The editor is part of the page, whose policy rejects `style` attributes in markup and all remote
// images. HTML is therefore sanitized in a frame, and then copied element by element, with the
// styles set through the CSSOM. An image keeps its URL in `data-src`, and gets a `src` only if it is
// a part of the draft. A draft stores the HTML as it will be sent.

import { sanitize } from '@/features/mail/sanitize';

export const SIGNATURE_CLASS = 'estafette-signature';

const words = (text: string) => new Set(text.split(' '));
const TAGS = words(
  'a abbr address b bdi bdo big blockquote br caption cite code col colgroup dd del dfn div dl dt ' +
    'h1 h2 h3 h4 h5 h6 hr i img kbd li ol p pre q s samp small span sub sup table tbody td tfoot ' +
    'th thead tr u ul var wbr',
);
const DROPPED = words('style title head script input button select textarea canvas map');
/** The editor would rename some of these itself, and copy their attributes in a forbidden way. */
const RENAMED: Record<string, string> = {
  ...{ strong: 'b', em: 'i', ins: 'u', strike: 's', tt: 'code' },
  ...{ font: 'span', mark: 'span', label: 'span', time: 'span', nobr: 'span' },
};
const ATTRIBUTES = words(
  'align alt bgcolor border cellpadding cellspacing colspan dir height href lang rowspan span ' +
    'start title type valign width',
);
/** Nothing here takes content out of its place, or loads anything. */
const PROPERTY =
  /^(color|background-color|font-.*|text-(align|decoration.*|indent|transform|wrap-mode)|line-height|(letter|word)-spacing|white-space.*|word-break|overflow-(wrap|x|y)|direction|vertical-align|display|float|clear|(min-|max-)?(width|height)|(margin|padding)-.*|border-(?!image).*|list-style-(type|position)|table-layout)$/;
/** A negative length would lay a quote over the user's own words. */
const REFUSED_VALUE = /(url|var|calc|min|max|clamp)\(|(^|\s)-[\d.]/i;
const FONT_SIZES = [10, 10, 13, 16, 18, 24, 32, 48];
/** The most rules of a message's style sheets that are copied onto its elements. */
const RULES_MAX = 500;
const BLOCK = /^(ADDRESS|BLOCKQUOTE|CAPTION|D[DLT]|DIV|H[1-6R]|LI|[OU]L|P|PRE|TABLE|TR)$/;

/** Decides the URL under which an image is sent, or drops the image. */
export type ImageSource = (url: string) => string | undefined;

/** Copies the rules of style sheets onto the elements, since a quote cannot keep its own sheets. */
function inlineSheets(view: Window, root: HTMLElement) {
  const realm = view as unknown as typeof globalThis;
  const sheet = new realm.CSSStyleSheet();
  sheet.replaceSync(Array.from(root.querySelectorAll('style'), (one) => one.textContent).join(''));
  const rules = [...sheet.cssRules].filter((rule) => rule instanceof realm.CSSStyleRule);
  // Earlier declarations lose, so each rule is put in front of the later ones.
  for (const { selectorText, style } of rules.slice(0, RULES_MAX).reverse()) {
    try {
      for (const element of root.querySelectorAll<HTMLElement>(selectorText)) {
        element.style.cssText = style.cssText + element.style.cssText;
      }
    } catch {
      // A selector with a namespace is valid only in its sheet.
    }
  }
}

function copyStyle(from: HTMLElement, to: HTMLElement) {
  if (from.localName === 'center') to.style.textAlign = 'center';
  if (from.localName === 'font') {
    const [color, face, size] = ['color', 'face', 'size'].map((name) => from.getAttribute(name));
    if (color) to.style.color = /^[\da-f]{6}$/i.test(color) ? `#${color}` : color;
    if (face) to.style.fontFamily = face;
    const step = parseInt(size ?? '') + (/^[+-]/.test(size ?? '') ? 3 : 0);
    if (FONT_SIZES[step]) to.style.fontSize = `${FONT_SIZES[step]}px`;
  }
  for (const name of from.style) {
    const value = from.style.getPropertyValue(name);
    if (PROPERTY.test(name) && value && !REFUSED_VALUE.test(value)) {
      to.style.setProperty(name, value);
    }
  }
}

function copyChildren(from: Node, to: Node, image: ImageSource) {
  for (const child of from.childNodes) {
    if (child.nodeType === Node.TEXT_NODE) {
      to.appendChild(document.createTextNode(child.nodeValue ?? ''));
    }
    const source = child as HTMLElement;
    if (child.nodeType !== Node.ELEMENT_NODE || DROPPED.has(source.localName)) continue;
    const name = source.localName;
    const url = name === 'img' ? image(source.getAttribute('src') ?? '') : undefined;
    if (name === 'img' && !url) continue;
    const copy = document.createElement(TAGS.has(name) ? name : (RENAMED[name] ?? 'div'));
    for (const attribute of source.attributes) {
      if (ATTRIBUTES.has(attribute.name)) copy.setAttribute(attribute.name, attribute.value);
    }
    if (url) {
      copy.dataset.src = url;
      if (!copy.hasAttribute('alt')) copy.setAttribute('alt', '');
    }
    if (source.className === SIGNATURE_CLASS) copy.className = SIGNATURE_CLASS;
    copyStyle(source, copy);
    copyChildren(source, to.appendChild(copy), image);
  }
}

/** Makes content for the editor from any HTML. `view` is the window from `inertWindow`. */
export function toFragment(view: Window, html: string, image: ImageSource): DocumentFragment {
  const { root } = sanitize(view, html, { remote: true, keepCid: true });
  inlineSheets(view, root);
  const fragment = document.createDocumentFragment();
  copyChildren(root.querySelector('body') ?? root, fragment, image);
  return fragment;
}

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
export const toOutgoing = (html: string) => renameAttributes(html, { src: '', 'data-src': 'src' });

/** Reduces any HTML to what the editor can hold. */
export function cleanHtml(view: Window, html: string) {
  const holder = document.createElement('div');
  holder.append(toFragment(view, html, (url) => url || undefined));
  return toOutgoing(holder.innerHTML);
}

export const escapeHtml = (text: string) =>
  text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;');

const QUOTE_STYLE = 'margin: 0 0 0 2px; padding-left: 10px; border-left: 2px solid #b4bac8';
export const OPEN_QUOTE = `<blockquote type="cite" style="${QUOTE_STYLE}">`;
export const EMPTY_LINE = '<div><br></div>';
const QUOTE_DEPTH_MAX = 20;

/** Converts plain text, whose levels of `>` become nested quotes. */
export function textToHtml(text: string) {
  let [html, depth] = ['', 0];
  for (const line of text.split(/\r?\n/)) {
    const marks = new RegExp(`^(> ?){0,${QUOTE_DEPTH_MAX}}`).exec(line)?.[0] ?? '';
    const level = marks.replaceAll(' ', '').length;
    html +=
      level > depth ? OPEN_QUOTE.repeat(level - depth) : '</blockquote>'.repeat(depth - level);
    depth = level;
    const content = escapeHtml(line.slice(marks.length)).replace(/^ | (?= |$)/g, '&nbsp;');
    html += content ? `<div>${content}</div>` : EMPTY_LINE;
  }
  return html + '</blockquote>'.repeat(depth);
}

export const quoteLine = (line: string) => (/^(>|$)/.test(line) ? `>${line}` : `> ${line}`);

function linesOf(parent: Element, isPre: boolean): string[] {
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
    } else if (node.nodeType !== Node.ELEMENT_NODE || element.style?.display === 'none') {
      return;
    } else if (tag === 'BR') {
      end(true);
    } else if (tag === 'IMG') {
      if (element.getAttribute('alt')) line += `[${element.getAttribute('alt')}]`;
    } else if (BLOCK.test(tag)) {
      end(false);
      for (const inner of blockLines(element, isPre)) lines.push(inner);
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

function blockLines(block: HTMLElement, isPre: boolean): string[] {
  const tag = block.nodeName;
  const lines = linesOf(block, isPre || tag === 'PRE');
  if (tag === 'BLOCKQUOTE') return lines.map(quoteLine);
  if (tag === 'HR') return ['-----'];
  if (/^(P|H\d)$/.test(tag) && block.nextElementSibling && lines.at(-1)) return [...lines, ''];
  if (tag !== 'LI') return lines;
  const list = block.parentElement;
  const mark = list?.nodeName === 'OL' ? `${[...list.children].indexOf(block) + 1}. ` : '* ';
  return lines.map((line, index) => (index === 0 ? mark : ' '.repeat(mark.length)) + line);
}

/** Parses the HTML of a draft into a document that loads nothing. */
export const parseBody = (view: Window, html: string) =>
  new (view as unknown as typeof globalThis).DOMParser().parseFromString(html, 'text/html').body;

/** Converts the HTML of a draft to plain text. */
export const htmlToText = (view: Window, html: string) =>
  linesOf(parseBody(view, html), false).join('\n').replaceAll('\u00a0', ' ');
