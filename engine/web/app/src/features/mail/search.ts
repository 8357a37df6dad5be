// The language of the search box, and where its words occur in a text.

import { fold, LETTER } from '@/i18n';
import { batches } from './cache';
import type { Filter } from './list';

interface Term {
  /** Empty for a plain word or phrase. */
  key: string;
  value: string;
  isQuoted?: boolean;
  /** The term as it was written. */
  text: string;
}

/** What the meaning of a search depends on. */
export interface Context {
  /** Finds the ID of a folder. Null if only another account has it. */
  folder: (name: string) => string | null | undefined;
  /** Finds the keyword of a label. */
  label: (name: string) => string | undefined;
  /** Whether a name stands for the account that is searched. Undefined if it stands for none. */
  mailbox?: (name: string) => boolean | undefined;
  /** The addresses that `me` stands for. */
  own?: string[];
  /** The time from which ages are counted, in milliseconds since 1970. */
  now?: number;
}

const ADDRESS_KEYS = ['from', 'to', 'cc', 'bcc', 'with'];
export const OPERATORS = [
  ...[...ADDRESS_KEYS, 'subject', 'body', 'filename', 'list', 'msgid', 'in', 'label', 'is', 'has'],
  ...['mailbox', 'after', 'before', 'newer_than', 'older_than', 'larger', 'smaller'],
];
/** The names that other mail services use. */
const SYNONYMS = new Map(
  Object.entries({
    since: 'after',
    newer: 'after',
    older: 'before',
    size: 'larger',
    rfc822msgid: 'msgid',
  }),
);
/** Beginnings of subjects and links, which only look like operators. */
const NOT_OPERATORS = ['re', 'fw', 'fwd', 'tr', 'aw', 'mailto', 'tel'];
/** The server's limit for a list in a filter. */
const ADDRESSES_MAX = 256;
/** The most parentheses and negations around a term. */
const DEPTH_MAX = 12;
const HOURS = { h: 1, d: 24, w: 7 * 24, m: 30 * 24, y: 365 * 24 };
const STATES = new Map<string, Filter>([
  ['unread', { notKeyword: '$seen' }],
  ['read', { hasKeyword: '$seen' }],
  ['flagged', { hasKeyword: '$flagged' }],
  ['starred', { hasKeyword: '$flagged' }],
  ['unflagged', { notKeyword: '$flagged' }],
  ['unanswered', { notKeyword: '$answered' }],
  ['answered', { hasKeyword: '$answered' }],
  ['draft', { hasKeyword: '$draft' }],
]);

/** Stands for a search that is not understood, so that no action applies to a wider search. */
const NO_MATCH: Filter = { maxSize: 0 };

type Node = Term | { operator: 'AND' | 'OR' | 'NOT'; operands: Node[]; text: string };

/** The key of a term that stands for a misplaced operator or parenthesis. */
const SYNTAX = '?';

/** Returns the parts of a search that must all match. OR binds more tightly than a space. */
function parse(text: string): Node[] {
  let at = 0;
  const peek = (pattern: RegExp) => pattern.exec(text.slice(at));
  const take = (pattern: RegExp) => {
    const match = peek(pattern);
    at += match?.[0].length ?? 0;
    return match;
  };
  const since = (from: number) => text.slice(from, at).trim();
  const takeKey = () => {
    const [, written = '', next] = peek(/^([a-z][a-z\d_]+):(?!\/\/|:)(\S?)/i) ?? [];
    const name = SYNONYMS.get(written.toLowerCase()) ?? written.toLowerCase();
    const isKey = OPERATORS.includes(name) || (next && !NOT_OPERATORS.includes(name));
    return isKey && take(/^\w+:\s*/) ? name : undefined;
  };
  const operand = (outerKey: string, depth: number): Node => {
    take(/^\s*/);
    const from = at;
    if (depth > DEPTH_MAX) at = text.length;
    if (take(/^(-(?=[^\s)-])|NOT(?=[\s()]|$))/)) {
      return { operator: 'NOT', operands: [operand(outerKey, depth + 1)], text: since(from) };
    }
    if (take(/^(OR|AND)(?=[\s()]|$)/)) return { key: SYNTAX, value: '', text: since(from) };
    const key = takeKey() ?? outerKey;
    if (take(/^\(/)) {
      const operands = sequence(key, depth + 1);
      if (take(/^\s*\)/) && operands.length > 0)
        return { operator: 'AND', operands, text: since(from) };
      return { key: SYNTAX, value: '', text: since(from) };
    }
    // The keyboards of phones type curved quotes.
    const quoted = take(/^"([^"]*)"?|^[“„«]([^"“”»]*)["“”»]?/);
    const word = quoted ? (quoted[1] ?? quoted[2]) : take(depth > 0 ? /^[^\s)]+/ : /^\S+/)?.[0];
    const value = word?.trim() ?? '';
    return { key: value ? key : SYNTAX, value, isQuoted: Boolean(quoted), text: since(from) };
  };
  const sequence = (key: string, depth: number) => {
    const nodes: Node[] = [];
    while (!peek(depth > 0 ? /^\s*(\)|$)/ : /^\s*$/)) {
      if (nodes.length > 0) take(/^\s*AND(?=[\s(])/);
      const [from, operands] = [at, [operand(key, depth)]];
      while (take(/^\s*OR(?=[\s()]|$)/)) operands.push(operand(key, depth));
      nodes.push(
        operands.length > 1 ? { operator: 'OR', operands, text: since(from) } : operands[0],
      );
    }
    return nodes;
  };
  return sequence('', 0);
}

/** The parts that must all match, each with its text. Only a simple term has a key. */
export const parseTerms = (text: string) =>
  parse(text).map((node) => ('key' in node ? node : { key: '', value: '', text: node.text }));

export function formatTerm(key: string, value: string) {
  const text = value.replaceAll('"', '');
  return `${key}:${/[\s()“„«]/.test(text) ? `"${text}"` : text}`;
}

function timeAgo(age: string, now = Date.now()) {
  const match = /^(\d{1,4})([hdwmy])$/.exec(age.toLowerCase());
  if (!match) return undefined;
  const hours = Number(match[1]) * HOURS[match[2] as keyof typeof HOURS];
  return new Date(Math.max(0, now - hours * 3_600_000)).toISOString().replace(/\.\d+/, '');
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

const isMe = ({ key, value, isQuoted }: Term) =>
  ADDRESS_KEYS.includes(key) && !isQuoted && /^(me|moi)$/i.test(value);

function addressCondition(term: Term, phrase: string, own: string[] = []): Filter {
  const recipients = ['to', 'cc', 'bcc'];
  const fields = { to: recipients, with: ['from', ...recipients] }[term.key] ?? [term.key];
  const conditions = fields.flatMap((field): Filter[] =>
    isMe(term)
      ? [...batches(own, ADDRESSES_MAX)].map((some) => ({ [`${field}Addresses`]: some }))
      : [{ [field]: phrase }],
  );
  return conditions.length === 1 ? conditions[0] : { operator: 'OR', conditions };
}

/** Undefined if the key is unknown, or if the value makes no sense for it. */
function conditionOf(term: Term, context: Context): Filter | undefined {
  const { key, value } = term;
  const given = (name: string, found: unknown) => (found === undefined ? found : { [name]: found });
  const phrase = /\s/.test(value) ? `"${value.replaceAll('\\', '\\\\')}"` : value;
  if (ADDRESS_KEYS.includes(key)) return addressCondition(term, phrase, context.own);
  switch (key) {
    case '':
    case 'subject':
    case 'body':
      return { [key || 'text']: phrase };
    case 'filename':
      return { attachmentName: phrase.replace(/^\*(?=.)/, '') };
    case 'list':
      return { header: ['List-Id', phrase.replace('@', '.')] };
    case 'msgid':
      return { header: ['Message-ID', phrase] };
    case 'in': {
      const isJunk = /^spam$/i.test(value) && !context.folder(value);
      const id = context.folder(isJunk ? 'junk' : value);
      if (id === null) return NO_MATCH;
      return given('inMailbox', id) ?? (/^anywhere$/i.test(value) ? {} : undefined);
    }
    case 'mailbox': {
      const isThis = context.mailbox?.(value);
      return isThis === undefined ? undefined : isThis ? {} : NO_MATCH;
    }
    case 'label':
      return given('hasKeyword', context.label(value));
    case 'has':
      return /^attachments?$/i.test(value) ? { hasAttachment: true } : undefined;
    case 'is':
      return STATES.get(value.toLowerCase());
    case 'before':
    case 'after':
      return given(key, startOf(value) ?? timeAgo(value, context.now));
    case 'newer_than':
    case 'older_than':
      return given(key === 'newer_than' ? 'after' : 'before', timeAgo(value, context.now));
    case 'larger':
    case 'smaller':
      return given(key === 'larger' ? 'minSize' : 'maxSize', bytesOf(value));
    default:
      return undefined;
  }
}

export interface Search {
  filter: Filter;
  /** The texts to highlight. */
  words: string[];
  /** Whether the filter depends on `Context.own`. */
  namesMe: boolean;
  /** The first term that cannot be understood. The message `wm-invalid-REASON` explains it. */
  invalid?: { text: string; reason: string };
}

function reasonOf({ key }: Term) {
  if (key === SYNTAX) return 'syntax';
  return OPERATORS.includes(key) ? key.replace(/.*_than/, 'age') : 'operator';
}

export function parseSearch(text: string, context: Context): Search {
  const found: Omit<Search, 'filter'> = { words: [], namesMe: false };
  const filterOf = (node: Node, isNegated: boolean): Filter | undefined => {
    if ('operator' in node) {
      const { operator, operands } = node;
      const conditions = operands.map((one) => filterOf(one, isNegated !== (operator === 'NOT')));
      return operator === 'AND' && operands.length === 1 ? conditions[0] : { operator, conditions };
    }
    const condition = conditionOf(node, context);
    if (!condition) found.invalid ??= { text: node.text || text, reason: reasonOf(node) };
    if (!isNegated && ['', 'subject', 'body'].includes(node.key))
      found.words.push(fold(node.isQuoted ? node.value : node.value.replace(/(?<=[^*])\*+$/, '')));
    found.namesMe ||= isMe(node);
    return condition;
  };
  const conditions = parse(text).map((node) => filterOf(node, false));
  const isUsable = !found.invalid && (!found.namesMe || context.own);
  return { ...found, filter: { operator: 'AND', conditions: isUsable ? conditions : [NO_MATCH] } };
}

/** The ranges of a text in which folded words occur. */
export function matchesIn(text: string, words: string[]): [start: number, end: number][] {
  const all = fold(text);
  if (!words.some((word) => word && all.includes(word))) return [];
  // Folding changes lengths, so each folded unit remembers where it came from.
  const offsets: number[] = [];
  let [folded, offset] = ['', 0];
  for (const [letter] of text.matchAll(LETTER)) {
    folded += fold(letter);
    while (offsets.length < folded.length) offsets.push(offset);
    offset += letter.length;
  }
  offsets.push(offset);
  return words.filter(Boolean).flatMap((word) => {
    const found: [number, number][] = [];
    for (let at = folded.indexOf(word); at >= 0; at = folded.indexOf(word, at + word.length)) {
      // A match that ends within a letter, such as `o` in `œ`, covers all of it.
      let end = at + word.length;
      while (offsets[end] === offsets[end - 1]) end++;
      found.push([offsets[at], offsets[end]]);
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
