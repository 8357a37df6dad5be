// The folding of all searches. It equals that of the server, in `protocols/fold`, and both are
// tested against `tests/data/folding.tsv`.

const IGNORED =
  /[\xad\u034f\u061c\u0640\u200b-\u200f\u202a-\u202e\u2060-\u2069\ufe00-\ufe0f\ufeff]/g;
/** The marks of Latin, Greek, Hebrew and Arabic. Those of other scripts make other words. */
const ACCENTS =
  /[\u0300-\u0337\u0339-\u036f\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u064b-\u0652\u0670]/g;
const ACCENTED = /[\xc0-\u024f\u0370-\u03ff\u1e00-\u1fffёѐѝ]/g;
/** The letters that Unicode does not decompose. */
const SPELLED_OUT: Record<string, string> = {
  æ: 'ae',
  đ: 'd',
  ð: 'd',
  ħ: 'h',
  ł: 'l',
  ø: 'o',
  œ: 'oe',
  ŧ: 't',
  þ: 'th',
};

/** A character with those that can join it. A text can be folded in such pieces. */
export const LETTER = /[^][\p{M}\u1160-\u11ff\uff9e\uff9f]*/gu;

function plain(letter: string) {
  const [base] = letter.normalize('NFD');
  return SPELLED_OUT[base] ?? base;
}

/** The form in which a search compares a text: `L’Œuvre réunie` becomes `l'oeuvre reunie`. */
export const fold = (text: string) =>
  text
    .normalize('NFKD')
    .replace(IGNORED, '')
    .replace(/[‘’ʼ]/g, "'")
    .replace(/[“”„]/g, '"')
    .replaceAll('\u2010', '-')
    // Upper case merges the letters that have several lower-case forms.
    .toLowerCase()
    .toUpperCase()
    .toLowerCase()
    .replaceAll('ς', 'σ')
    // Composing keeps a search from finding a part of a letter, or of a Hangul syllable.
    .replace(/[^<=>]+/g, (letters) => letters.normalize('NFC'))
    .replace(ACCENTED, plain)
    .replace(ACCENTS, '');
