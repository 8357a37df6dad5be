// Lists of addresses, usernames and patterns as people type and paste them.

const SEPARATORS = /[\s,;]+/;
/** A quoted display name. A quoted local part is followed by `@`. */
const QUOTED = /"(?:[^"\\]|\\.)*"(?!@)/g;
/** Tells `marie` in `marie, Front Desk <…>` from the half of a name in `Lee, Ann <…>`. */
const LOCAL_PART = /^[a-z0-9._+-]+$/;

const wordsOf = (text: string) => text.split(SEPARATORS).filter(Boolean);

/** The entries in the text before `<`, which ends with a display name. */
function beforeName(text: string) {
  const pieces = text.split(/[,;]/).map((piece) => piece.trim());
  return pieces.flatMap((piece, index) =>
    index < pieces.length - 1 && LOCAL_PART.test(piece)
      ? [piece]
      : wordsOf(piece).filter((word) => word.includes('@')),
  );
}

/** The entries of a text, without display names. */
export function entriesIn(text: string): string[] {
  if (!/<.*>/s.test(text)) return wordsOf(text);
  const parts = text.replace(QUOTED, ' ').split(/<([^<>]*)>/);
  const entries = parts.flatMap((part, index) => {
    if (index % 2 === 1) return wordsOf(part.replace(/^mailto:/i, ''));
    return index === parts.length - 1 ? wordsOf(part) : beforeName(part);
  });
  return [...new Set(entries)];
}

/**
 * Splits the text of an input into the finished entries and the rest, which is still being typed.
 * With `hasNames`, a space does not end a text without `@`, because that may be a person's name.
 */
export function splitTyped(text: string, hasNames: boolean): [entries: string[], rest: string] {
  if (/["<]/.test(text)) return /<[^<>]*>[^<"]*$/.test(text) ? [entriesIn(text), ''] : [[], text];
  if (hasNames && !/[@,;]/.test(text)) return [[], text.trimStart()];
  const words = text.split(SEPARATORS);
  const rest = words.pop() ?? '';
  return [words.filter(Boolean), rest];
}
