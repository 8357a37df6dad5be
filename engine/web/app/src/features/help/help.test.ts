import { FluentResource } from '@fluent/bundle';
import { expect, test } from 'vitest';
import builtIn from 'virtual:texts';
import { sectionOf, SECTIONS } from './sections';
import { merge, parse, pieces, type Piece, type Section } from './text';

// The routes are read as text, because their modules need a browser.
const routes = import.meta.glob<string>('../*/routes.tsx', {
  query: '?raw',
  import: 'default',
  eager: true,
});
const LANGUAGES = await Promise.all(
  Object.entries(builtIn).map(async ([name, sets]) => {
    const { own, english } = (await sets.help()).default;
    return { name, source: own || english, messages: (await sets.all()).default };
  }),
);
const { english } = (await builtIn.en.help()).default;
/** The chapters that every language has. French has all. */
const FOR_OWNERS = ['for-owners', 'for-webmail'];

const sectionsOf = (source: string) => parse(source).flatMap(({ sections }) => sections);
const marked = ({ blocks }: Section, kind: Piece['kind']) =>
  blocks
    .flat()
    .flatMap(pieces)
    .filter((piece) => piece.kind === kind)
    .map(({ value }) => value);

test('the table has every screen, and no other', () => {
  const paths = Object.entries(routes).flatMap(([file, source]) => {
    expect(source, `${file} computes a path`).not.toMatch(/\bpath(,|: [^'])/);
    return [...source.matchAll(/\bpath: '([^']+)'/g)].map((match) => match[1]);
  });
  const listed = new Set([...SECTIONS.keys()].map((key) => key.split('?')[0]));
  expect(paths.length).toBeGreaterThan(50);
  expect([...listed].sort()).toEqual(paths.filter((path) => path !== '/help').sort());
});

test('a tab without a section of its own has that of its screen', () => {
  expect(sectionOf('/accounts/$account/security', 'apps')).toBe('app-passwords');
  expect(sectionOf('/accounts/$account/security', 'other')).toBe('security');
  expect(sectionOf('constructor', '')).toBeUndefined();
});

test('English has each section that is named, once', () => {
  const sections = sectionsOf(english);
  const ids = sections.filter(({ blocks }) => blocks.length > 0).map(({ id }) => id);
  const named = [...SECTIONS.values(), ...sections.flatMap((section) => marked(section, 'link'))];
  expect(named.filter((id) => !ids.includes(id))).toEqual([]);
  expect(ids.filter((id, index) => ids.indexOf(id) !== index)).toEqual([]);
});

test.each(LANGUAGES)('each label in $name is a message without values', ({ source, messages }) => {
  const plain = Object.values(messages)
    .flatMap((file) => new FluentResource(file).body)
    .filter(({ value }) => typeof value === 'string')
    .map(({ id }) => id);
  const sections = sectionsOf(source);
  const labels = sections.flatMap((section) => marked(section, 'label'));
  expect(labels.filter((id) => !plain.includes(id))).toEqual([]);
  // A mistyped mark would be shown as it is.
  const texts = sections.flatMap((section) => marked(section, 'text'));
  expect(texts.filter((text) => /[{}[\]`#]/.test(text))).toEqual([]);
});

test.each(LANGUAGES)('$name has the English sections, labels and links', ({ name, source }) => {
  const isComplete = name === 'en' || name === 'fr';
  const expected = parse(english).filter(({ id }) => isComplete || FOR_OWNERS.includes(id));
  const outline = (chapters: typeof expected) =>
    chapters
      .flatMap(({ sections }) => sections)
      .map((section) => ({
        id: section.id,
        blocks: section.blocks.length,
        labels: marked(section, 'label').sort(),
        links: marked(section, 'link').sort(),
      }));
  expect(outline(parse(source))).toEqual(outline(expected));
});

test('a section that a translation lacks stays English', () => {
  const merged = merge([
    '# a A\n\n## b B\n\nOne.\n\n## c C\n\nTwo.',
    '',
    '# a Z\n\n## c Y\n\nTwee.',
  ]);
  expect(merged[0].title).toBe('Z');
  expect(merged[0].sections.map(({ blocks }) => blocks)).toEqual([['One.'], ['Twee.']]);
});

test('wrapped lines are joined, and a text needs a section', () => {
  const source = '# a All\n\n## b Both\n\nOne\nline.\n\n1. First\n   step.\n2. Second.\n';
  expect(sectionsOf(source)).toEqual([
    { id: 'b', title: 'Both', blocks: ['One line.', ['First step.', 'Second.']] },
  ]);
  expect(() => parse('# a All\n\nStray.')).toThrow('Stray.');
});
