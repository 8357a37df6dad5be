// Addresses as people type and paste them, and `mailto:` URLs (RFC 6068).

import type { Address } from '@/jmap';

const VALID =
  /^("[^"\r\n]+"|[^\s@<>()[\],;:"\\]+)@[^\s@<>()[\],;:"\\.]+(\.[^\s@<>()[\],;:"\\.]+)+$/;

/** Finds typing errors. The server decides whether an address exists. */
export const isValid = ({ email }: Address) => VALID.test(email);

export const isSame = (a: { email: string }, b: { email: string }) =>
  a.email.toLowerCase() === b.email.toLowerCase();

/** The addresses without repetitions, and without those in `others`. */
export const distinct = (list: Address[], others: { email: string }[] = []) =>
  list.filter(
    (one, index) =>
      list.findIndex((other) => isSame(one, other)) === index &&
      !others.some((other) => isSame(one, other)),
  );

export function formatAddress({ name, email }: Address) {
  if (!name) return email;
  return `${/[,;<>"@]/.test(name) ? `"${name.replace(/["\\]/g, '\\$&')}"` : name} <${email}>`;
}

/** Whether a separator would stand inside quotes or angle brackets after this text. */
export const isUnfinished = (text: string) => /["<]/.test(text.replace(/"[^"]*"|<[^>]*>/g, ''));

/** Splits at commas. Outlook does not quote those in a name, as in `Lee, Ann <ann@example.net>`. */
function entriesOf(line: string) {
  const [entries, words] = [[] as string[], [] as string[]];
  for (const piece of line.match(/(?:"(?:[^"\\]|\\.)*"|[^,])+/g) ?? []) {
    if (!/[@<]/.test(piece)) words.push(...(piece.trim() ? [piece] : []));
    else if (/^\s*[^\s"<][^<]*</.test(piece)) entries.push([...words.splice(0), piece].join(','));
    else entries.push(...words.splice(0), piece);
  }
  return [...entries, ...words];
}

/** Reads a list. What is no address becomes an invalid one, so that the user can correct it. */
export function parseAddresses(text: string): Address[] {
  // Outlook writes these forms in the header of a quote.
  const plain = text
    .replace(/\[mailto:([^\s[\]]+)\]/gi, '<$1>')
    .replace(/ ?<mailto:[^\s<>]+> ?>/gi, '>');
  const lines = plain.match(/(?:"(?:[^"\\]|\\.)*"|[^;\n\t])+/g) ?? [];
  return lines.flatMap(entriesOf).flatMap((raw): Address[] => {
    const entry = raw.trim();
    const open = entry.lastIndexOf('<');
    if (open >= 0 && entry.endsWith('>')) {
      const phrase = entry
        .slice(0, open)
        .trim()
        .replace(/^'(.*)'$/, '$1');
      const name = /^".*"$/.test(phrase) ? phrase.slice(1, -1).replace(/\\(.)/g, '$1') : phrase;
      return [{ name: name || null, email: entry.slice(open + 1, -1).trim() }];
    }
    const bare = (email: string) => ({ name: null, email: email.replace(/^mailto:/i, '') });
    const words = entry.split(/\s+/).map(bare);
    if (!entry) return [];
    return words.every(isValid) ? words : [bare(entry)];
  });
}

function decoded(text: string) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** Reads the fields that are safe to take from a link. A plus sign is not a space here. */
export function parseMailto(url: string) {
  const [, path, query] = /^(?:mailto:)?([^?#]*)\??([^#]*)/i.exec(url.trim()) ?? ['', '', ''];
  const pairs = query.split('&').map((pair) => pair.split(/=(.*)/s).map(decoded));
  const all = (name: string) =>
    pairs.filter(([key]) => key.toLowerCase() === name).map(([, value]) => value ?? '');
  return {
    to: distinct(parseAddresses([decoded(path), ...all('to')].join(','))),
    cc: distinct(parseAddresses(all('cc').join(','))),
    bcc: distinct(parseAddresses(all('bcc').join(','))),
    subject: (all('subject')[0] ?? '').replace(/[\r\n]+/g, ' '),
    body: (all('body')[0] ?? '').replace(/\r\n?/g, '\n'),
  };
}
