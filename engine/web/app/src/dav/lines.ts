// The content lines of vCard (RFC 6350 §3) and iCalendar (RFC 5545 §3.1).
//
// A line that was read keeps its text and is written back as it came. Lines are never changed in
// place, so an edit cannot damage a property that it does not replace.

/** RFC 5545 §3.1, without the line break. */
const LINE_MAX_BYTES = 75;
/** Real objects nest three components deep. */
const DEPTH_MAX = 16;

export interface Line {
  /** The prefix that ties related lines together, such as `item1` in Apple's cards. */
  readonly group: string;
  /** In upper case. Empty if the text is not a content line. */
  readonly name: string;
  /** Each as written, such as `TYPE=work` or `CN="Lee, Ann"`. */
  readonly params: readonly string[];
  /** As written, with its escapes. */
  readonly value: string;
  readonly raw?: string;
}

export interface Component {
  name: string;
  lines: Line[];
  children: Component[];
}

type Params = Record<string, string | undefined>;

/** Splits at each separator that is outside double quotes, and stops at the first such `end`. */
function splitQuoted(text: string, separator: string, end?: string) {
  const parts: string[] = [];
  let [start, at, quoted] = [0, 0, false];
  for (; at < text.length && (quoted || text[at] !== end); at++) {
    if (text[at] === '"') quoted = !quoted;
    if (quoted || text[at] !== separator) continue;
    parts.push(text.slice(start, at));
    start = at + 1;
  }
  return { parts: [...parts, text.slice(start, at)], at };
}

function parseLine(text: string, raw: string): Line {
  const { parts, at } = splitQuoted(text, ';', ':');
  const match = at < text.length && /^(?:([\w-]+)\.)?([\w-]+)$/.exec(parts[0]);
  if (!match) return { group: '', name: '', params: [], value: text, raw };
  const [group, name] = [match[1] ?? '', match[2].toUpperCase()];
  return { group, name, params: parts.slice(1), value: text.slice(at + 1), raw };
}

function* unfold(text: string): Generator<Line> {
  const rows = text.replace(/^\ufeff/, '').split(/\r*\n|\r/);
  for (let at = 0; at < rows.length;) {
    const first = at;
    const pieces = [rows[at++]];
    // vCard 2.1 continues a quoted-printable value after "=", without indentation.
    const soft = /^[^:]*QUOTED-PRINTABLE/i.test(pieces[0]);
    for (; at < rows.length; at++) {
      const last = pieces.length - 1;
      if (soft && pieces[last].endsWith('=') && !/^END:/i.test(rows[at])) {
        pieces.splice(last, 1, pieces[last].slice(0, -1), rows[at]);
      } else if (/^[ \t]/.test(rows[at])) pieces.push(rows[at].slice(1));
      else break;
    }
    const joined = pieces.join('');
    if (joined.trim()) yield parseLine(joined, rows.slice(first, at).join('\r\n'));
  }
}

/** Reads the components of a text. One that is cut off is left out, as is text between them. */
export function parse(text: string): Component[] {
  const found: Component[] = [];
  const open: Component[] = [];
  for (const line of unfold(text)) {
    const name = () => line.value.trim().toUpperCase();
    if (line.name === 'BEGIN') {
      if (open.length >= DEPTH_MAX) return found;
      if (open[0]?.name === name() && open[0].lines.at(-1)?.name !== 'AGENT') open.length = 0;
      open.push({ name: name(), lines: [], children: [] });
    } else if (line.name !== 'END') open.at(-1)?.lines.push(line);
    else if (open.at(-1)?.name === name()) {
      const done = open.pop() as Component;
      (open.at(-1)?.children ?? found).push(done);
    }
  }
  return found;
}

function fold(text: string) {
  const rows = [''];
  let bytes = 0;
  for (const character of text) {
    const code = character.codePointAt(0) as number;
    const size = code < 0x80 ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
    if (bytes + size > LINE_MAX_BYTES) {
      rows.push(' ');
      bytes = 1;
    }
    rows[rows.length - 1] += character;
    bytes += size;
  }
  return rows.join('\r\n');
}

export const lineText = ({ group, name, params, value, raw }: Line) =>
  raw ?? fold(`${[group ? `${group}.${name}` : name, ...params].join(';')}:${value}`);

export function serialize({ name, lines, children }: Component): string {
  const own = lines.map((each) => `${lineText(each)}\r\n`).join('');
  return `BEGIN:${name}\r\n${own}${children.map(serialize).join('')}END:${name}\r\n`;
}

export const clone = ({ name, lines, children }: Component): Component => ({
  name,
  lines: [...lines],
  children: children.map(clone),
});

const withoutControls = (text: string) => text.replace(/[\0-\x08\n-\x1f\x7f]/g, '');

export const escapeText = (text: string) =>
  text.replace(/[\\;,]/g, '\\$&').replace(/\r\n?|\n/g, '\\n');

export const unescapeText = (value: string) =>
  value.replace(/\\([\\;,:"nN])/g, (_, next: string) => (/n/i.test(next) ? '\n' : next));

/** Splits a structured value or a list. The parts keep their escapes. */
export function splitValue(value: string, separator: ';' | ',') {
  const parts = [''];
  for (const [token] of value.matchAll(/\\.?|[;,]|[^\\;,]+/gs)) {
    if (token === separator) parts.push('');
    else parts[parts.length - 1] += token;
  }
  return parts;
}

const paramName = (text: string) => text.split('=', 1)[0].toUpperCase();
const CARETS: Record<string, string> = { '^^': '^', '^n': '\n', "^'": '"' };

/** All values of a parameter, which may be repeated or be a list (RFC 6868 for the escapes). */
export const paramValues = (line: Line, name: string) =>
  line.params
    .filter((each) => paramName(each) === name)
    .flatMap((each) => splitQuoted(each.slice(name.length + 1), ',').parts)
    .map((value) => value.replaceAll('"', '').replace(/\^[\^n']/g, (pair) => CARETS[pair]));

export const param = (line: Line | undefined, name: string) =>
  line ? paramValues(line, name).join(',') : '';

/** Returns a line with another value, or with other parameters. An empty parameter is removed. */
export function changed(old: Line, params: Params, value = old.value): Line {
  const added = Object.entries(params).flatMap(([name, text]) => {
    if (!text) return [];
    const escaped = text.replaceAll('^', '^^').replaceAll('"', "^'").replaceAll('\n', '^n');
    const safe = withoutControls(escaped);
    return `${name}=${(name === 'TYPE' ? /[;:]/ : /[;:,]/).test(safe) ? `"${safe}"` : safe}`;
  });
  const kept = old.params.filter((each) => !(paramName(each) in params));
  const { group, name } = old;
  return { group, name, params: [...kept, ...added], value: withoutControls(value) };
}

/** A new line. The value is taken as it is: pass text through `escapeText`. */
export const line = (name: string, value: string, params: Params = {}) =>
  changed({ group: '', name, params: [], value }, params);

export const all = (component: Component, name: string) =>
  component.lines.filter((each) => each.name === name);
export const first = (component: Component, name: string) =>
  component.lines.find((each) => each.name === name);
export const valueOf = (component: Component, name: string) =>
  first(component, name)?.value.trim() ?? '';
export const textOf = (component: Component, name: string) =>
  unescapeText(first(component, name)?.value ?? '');
export const childrenOf = (component: Component, name: string) =>
  component.children.filter((child) => child.name === name);

/** Replaces all lines of a name, at the place of the first. */
export function replace(component: Component, name: string, ...lines: Line[]) {
  const at = component.lines.findIndex((each) => each.name === name);
  component.lines = component.lines.filter((each) => each.name !== name);
  component.lines.splice(at < 0 ? component.lines.length : at, 0, ...lines);
}

export const setValue = (component: Component, name: string, value: string) =>
  replace(component, name, line(name, value));

/** Sets the first text property of a name, which an empty text removes. */
export function setText(component: Component, name: string, text: string) {
  const [old = line(name, ''), ...others] = all(component, name);
  // ALTREP points to another form of the old text, which clients would show instead.
  const now = text ? [changed(old, { ALTREP: '' }, escapeText(text))] : [];
  replace(component, name, ...now, ...others);
}

export { stamp } from './clock';

export const PRODUCT = '-//Estafette//Webmail//EN';

export const same = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

/** The members of `after` that differ from those of `before`. */
export const differences = <T extends object>(before: T, after: T) =>
  Object.fromEntries(
    Object.entries(after).filter(([key, value]) => !same(value, before[key as keyof T])),
  ) as Partial<T>;
