// Reads the text of the help, such as `en.txt`. Empty lines separate its blocks:
//
//   # ID Title     begins the chapter of one kind of reader
//   ## ID Title    begins a section, whose ID is its anchor
//   1. Step        a list of steps, each of which begins a line
//   anything else  a paragraph
//
// In a paragraph or a step, {MESSAGE} is the label of a control, [ID] a link to a section, and
// `text` something to type.

export interface Section {
  id: string;
  title: string;
  /** A paragraph, or a list of steps. */
  blocks: (string | string[])[];
}

export interface Chapter {
  id: string;
  title: string;
  sections: Section[];
}

const unwrap = (text: string) => text.replace(/\n */g, ' ').trim();

/** Throws if a section is outside a chapter, or a text outside a section. */
export function parse(source: string): Chapter[] {
  const chapters: Chapter[] = [];
  for (const block of source
    .trim()
    .split(/\n{2,}/)
    .filter(Boolean)) {
    const [, level, id, title] = /^(##?) (\S+) (.+)$/.exec(block) ?? [];
    const sections = chapters.at(-1)?.sections;
    const blocks = sections?.at(-1)?.blocks;
    if (level === '#') chapters.push({ id, title, sections: [] });
    else if (level && sections) sections.push({ id, title, blocks: [] });
    else if (!blocks) throw new Error(`This text has no section: ${block}`);
    else if (block.startsWith('1. '))
      blocks.push(
        block
          .split(/^\d\. /m)
          .slice(1)
          .map(unwrap),
      );
    else blocks.push(unwrap(block));
  }
  return chapters;
}

/** Returns the chapters of the first source. Each title and section comes from the last that has it. */
export function merge(sources: string[]): Chapter[] {
  const all = sources.map(parse);
  const titles = new Map(all.flat().map(({ id, title }) => [id, title]));
  const written = all.flat().flatMap(({ sections }) => sections);
  const latest = new Map(written.map((section) => [section.id, section]));
  return all[0].map(({ id, title, sections }) => ({
    id,
    title: titles.get(id) ?? title,
    sections: sections.map((section) => latest.get(section.id) ?? section),
  }));
}

export interface Piece {
  kind: 'text' | 'label' | 'link' | 'code';
  value: string;
}

const KINDS: Record<string, Piece['kind']> = { '{': 'label', '[': 'link', '`': 'code' };

/** Splits a paragraph or a step at its marks. */
export const pieces = (text: string): Piece[] =>
  text
    .split(/(\{[\w-]+\}|\[[\w-]+\]|`[^`]+`)/)
    .map((part, index) =>
      index % 2
        ? { kind: KINDS[part[0]], value: part.slice(1, -1) }
        : { kind: 'text', value: part },
    );
