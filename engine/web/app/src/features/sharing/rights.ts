// The levels of access that the pages offer, and the letters of RFC 4314 that they stand for.

export type Subject =
  { kind: 'mail' } | { kind: 'folder' | 'calendar' | 'address-book'; name: string };
type Kind = Subject['kind'];

export const LEVELS = { read: 'lr', write: 'lrswikxte', send: 'lrswipkxte' };
export type Level = keyof typeof LEVELS;

/** The letters that have an effect. Any others are only stored. */
const EFFECTIVE: Record<Kind, string> = {
  mail: 'lrswipkxtea',
  folder: 'lrswikxtea',
  calendar: 'riwta',
  'address-book': 'riwta',
};

export const levelsOf = (kind: Kind): Level[] =>
  kind === 'mail' ? ['read', 'write', 'send'] : ['read', 'write'];

/** The letters of a grant that have an effect, in their usual order. */
export const lettersOf = (kind: Kind, rights: string) =>
  [...EFFECTIVE[kind]].filter((letter) => rights.includes(letter));

/** Undefined if no level allows exactly what the rights allow. */
export const levelOf = (kind: Kind, rights: string) =>
  levelsOf(kind).find(
    (level) => lettersOf(kind, LEVELS[level]).join() === lettersOf(kind, rights).join(),
  );
