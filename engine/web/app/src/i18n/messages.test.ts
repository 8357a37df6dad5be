import { FluentResource } from '@fluent/bundle';
import { expect, test } from 'vitest';
import scope from '../locales/owner-scope.json';
import { translator } from './messages';

const all = import.meta.glob<string>('/src/**/*.ftl', {
  query: '?raw',
  import: 'default',
  eager: true,
});
const languageOf = (name: string) => name.split(/[/.]/).at(-2)!;
const filesOf = (language: string) =>
  Object.fromEntries(Object.entries(all).filter(([name]) => languageOf(name) === language));
const LANGUAGES = [...new Set(Object.keys(all).map(languageOf))];
const english = filesOf('en');
const french = filesOf('fr');

const code = import.meta.glob<string>(['../**/*.{ts,tsx}', '!**/*.{d,test}.ts'], {
  query: '?raw',
  import: 'default',
  eager: true,
});

/** Each message with the names of the values that it uses. */
const messages = (files: Record<string, string>) =>
  Object.values(files).flatMap((source) =>
    new FluentResource(source).body.map(({ id, value }) => {
      const names = [...JSON.stringify(value).matchAll(/"type":"var","name":"([^"]+)"/g)];
      return { id, values: [...new Set(names.map((match) => match[1]))].sort() };
    }),
  );
const ids = (files: Record<string, string>) => messages(files).map(({ id }) => id);

test.each(LANGUAGES)('every message in %s parses and is defined once', (language) => {
  const files = filesOf(language);
  const written = Object.values(files).flatMap(
    (source) => source.match(/^[a-z][\w-]*(?= *=)/gim) ?? [],
  );
  const parsed = ids(files);
  expect(written.filter((id) => !parsed.includes(id))).toEqual([]);
  expect(parsed.filter((id, index) => parsed.indexOf(id) !== index)).toEqual([]);
});

test('English and French have the same messages', () => {
  expect(ids(french).sort()).toEqual(ids(english).sort());
});

const FOR_OWNERS = LANGUAGES.filter((language) => language !== 'en' && language !== 'fr');

test.each(FOR_OWNERS)('%s has exactly the messages that mailbox owners see', (language) => {
  const matches = (id: string, patterns: string[]) =>
    patterns.some((pattern) => new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(id));
  const rules: Record<string, { only?: string[]; except?: string[] }> = scope;
  const expected = Object.entries(rules).flatMap(([name, { only = ['*'], except = [] }]) =>
    ids({ name: all[`/src/${name}`] })
      .filter((id) => matches(id, only) && !matches(id, except))
      .map((id) => `/src/${name.replace(/en\.ftl$/, `${language}.ftl`)}: ${id}`),
  );
  const found = Object.entries(filesOf(language)).flatMap(([name, source]) =>
    ids({ source }).map((id) => `${name}: ${id}`),
  );
  expect(found.sort()).toEqual(expected.sort());
});

test('texts fall back one by one, each with the plural rules of its language', () => {
  const count = (word: string) => `{ $n ->\n [one] one ${word}\n *[other] many ${word}\n }`;
  const { t } = translator('ru', {
    english: [`a = ${count('en')}\nb = B\nc = C\nd = D`, 'd = Corrected'],
    own: [`b = ${count('ru')}\nc = Built in`, 'c = { $dropped }'],
  });
  const texts = ['a', 'b', 'c', 'd'].map((id) => t(id, { n: 21 }));
  expect(texts).toEqual(['many en', 'one ru', 'Built in', 'Corrected']);
});

test.each(LANGUAGES)('%s needs no value that the original does not', (language) => {
  const original = new Map(messages(english).map(({ id, values }) => [id, values]));
  const needsMore = messages(filesOf(language)).filter(({ id, values }) =>
    values.some((name) => !original.get(id)?.includes(name)),
  );
  expect(needsMore).toEqual([]);
});

test('every message that the code names exists', () => {
  const known = ids(english);
  const missing = Object.entries(code).flatMap(([file, source]) => {
    const found = (pattern: RegExp) => [...source.matchAll(pattern)].map((match) => match[1]);
    const named = [
      ...found(/\b(?:t|translate)\(\s*'([\w-]+)'/g),
      ...found(/\b(?:t|translate)\([^(),`]*\?\s*'([\w-]+)'/g),
      ...found(/\b(?:t|translate)\([^(),`]*:\s*'([\w-]+)'\s*[,)]/g),
      ...(file.endsWith('routes.tsx') ? found(/title: '([\w-]+)'/g) : []),
    ];
    // Of a computed name, only the beginning is known.
    const prefixes = found(/\b(?:t|translate)\(\s*`([\w-]+)\$/g);
    return [
      ...named.filter((id) => !known.includes(id)),
      ...prefixes.filter((prefix) => !known.some((id) => id.startsWith(prefix))),
    ].map((id) => `${file}: ${id}`);
  });
  expect(Object.keys(code).length).toBeGreaterThan(30);
  expect(missing).toEqual([]);
});
