// The language of the search box, and where its words occur in a text.

import type { Filter } from './list';

export interface Term {
  /** Empty for a plain word or phrase. */
  key: string;
  value: string;
  isNegated: boolean;
}

export interface Names {
  /** Finds the ID of a folder. */
  folder: (name: string) => string | undefined;
  /** Finds the keyword of a label. */
  label: (name: string) => string | undefined;
}

const TEXT_KEYS = ['from', 'to', 'cc', 'subject', 'body'];
const KEYS = [...TEXT_KEYS, 'in', 'has', 'is', 'label', 'before', 'after', 'larger', 'smaller'];
const STATES = new Map<string, Filter>([
  ['unread', { notKeyword: '$seen' }],
  ['read', { hasKeyword: '$seen' }],
  ['flagged', { hasKeyword: '$flagged' }],
  ['answered', { hasKeyword: '$answered' }],
  ['draft', { hasKeyword: '$draft' }],
]);

/** Stands for a term that is not understood, so that no action applies to a wider search. */
const NO_MATCH: Filter = { maxSize: 0 };

/** Lower case without accents. */
export const fold = (text: string) => text.normalize('NFD').replace(/\p{M}/gu, '').toLowerCase();

export function parseTerms(text: string): Term[] {
  return [...text.matchAll(/(-?)(?:([a-z]+):)?(?:"([^"]*)"?|(\S+))/gi)].flatMap((match) => {
    const [, minus, written = '', quoted, bare] = match;
    const key = KEYS.find((known) => known === written.toLowerCase()) ?? '';
    const value = `${written && !key ? `${written}:` : ''}${quoted ?? bare}`.trim();
    return value ? [{ key, value, isNegated: minus === '-' }] : [];
  });
}

export function formatTerm({ key, value, isNegated }: Term) {
  const text = value.replaceAll('"', '');
  return `${isNegated ? '-' : ''}${key && `${key}:`}${/\s/.test(text) ? `"${text}"` : text}`;
}

function startOf(day: string) {
  const [year, month, date] =
    /^(\d{4})[-/](\d\d?)[-/](\d\d?)$/.exec(day)?.slice(1).map(Number) ?? [];
  const start = new Date(year, month - 1, date);
  return start.getMonth() === month - 1 ? start.toISOString().replace('.000', '') : undefined;
}

function bytesOf(size: string) {
  const match = /^(\d{1,6}(?:[.,]\d+)?)([kmg]?)[bo]?$/i.exec(size);
  if (!match) return undefined;
  const power = ['', 'k', 'm', 'g'].indexOf(match[2].toLowerCase());
  return Math.round(Number(match[1].replace(',', '.')) * 1024 ** power);
}

/** Undefined if the value makes no sense for its key. */
function conditionOf({ key, value }: Term, names: Names): Filter | undefined {
  const given = (name: string, found: unknown) => (found === undefined ? found : { [name]: found });
  const phrase = /\s/.test(value) ? `"${value}"` : value;
  switch (key) {
    case '':
      return { text: phrase };
    case 'to':
      return { operator: 'OR', conditions: [{ to: phrase }, { cc: phrase }, { bcc: phrase }] };
    case 'in':
      return given('inMailbox', names.folder(value));
    case 'label':
      return given('hasKeyword', names.label(value));
    case 'has':
      return /^attachments?$/i.test(value) ? { hasAttachment: true } : undefined;
    case 'is':
      return STATES.get(value.toLowerCase());
    case 'before':
    case 'after':
      return given(key, startOf(value));
    case 'larger':
    case 'smaller':
      return given(key === 'larger' ? 'minSize' : 'maxSize', bytesOf(value));
    default:
      return { [key]: phrase };
  }
}

export interface Search {
  filter: Filter;
  /** The texts to highlight. */
  words: string[];
  /** The first term that cannot be understood. */
  invalid?: Term;
}

export function parseSearch(text: string, names: Names): Search {
  const terms = parseTerms(text);
  const conditions = terms.map((term) => {
    const condition = conditionOf(term, names);
    return condition && term.isNegated ? { operator: 'NOT', conditions: [condition] } : condition;
  });
  const isShown = ({ key, isNegated }: Term) => !isNegated && ['', 'subject', 'body'].includes(key);
  return {
    filter: { operator: 'AND', conditions: conditions.map((one) => one ?? NO_MATCH) },
    words: terms.filter(isShown).map(({ value }) => fold(value)),
    invalid: terms.find((_, index) => !conditions[index]),
  };
}

/** The ranges of a text in which folded words occur. */
export function matchesIn(text: string, words: string[]): [start: number, end: number][] {
  const all = fold(text);
  if (!words.some((word) => word && all.includes(word))) return [];
  // Folding changes lengths, so each folded unit remembers where it came from.
  const offsets: number[] = [];
  let [folded, offset] = ['', 0];
  for (const character of text) {
    folded += fold(character);
    while (offsets.length < folded.length) offsets.push(offset);
    offset += character.length;
  }
  offsets.push(offset);
  return words.filter(Boolean).flatMap((word) => {
    const found: [number, number][] = [];
    for (let at = folded.indexOf(word); at >= 0; at = folded.indexOf(word, at + word.length)) {
      found.push([offsets[at], offsets[at + word.length]]);
    }
    return found;
  });
}

/** Marks the words in an element without changing it. Returns what removes the marks. */
export function highlight(root: HTMLElement, words: string[]) {
  const view = root.ownerDocument.defaultView;
  if (words.length === 0 || !view?.CSS.highlights) return undefined;
  const registry = view.CSS.highlights as unknown as Map<string, Set<Range>>;
  const marks = registry.get('match') ?? (new view.Highlight() as unknown as Set<Range>);
  registry.set('match', marks);
  const walker = root.ownerDocument.createTreeWalker(root, NodeFilter.SHOW_TEXT);
  const ranges: Range[] = [];
  for (let node = walker.nextNode(); node; node = walker.nextNode()) {
    for (const [start, end] of matchesIn(node.nodeValue ?? '', words)) {
      const range = root.ownerDocument.createRange();
      range.setStart(node, start);
      range.setEnd(node, end);
      ranges.push(range);
      marks.add(range);
    }
  }
  return () => ranges.forEach((range) => marks.delete(range));
}
