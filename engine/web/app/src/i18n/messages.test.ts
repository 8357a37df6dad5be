import { FluentResource } from '@fluent/bundle';
import { expect, test } from 'vitest';
import english from '../locales/en';
import french from '../locales/fr';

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

test.each([
  ['English', english],
  ['French', french],
])('every message in %s parses and is defined once', (_, files) => {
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

test('a translation needs no value that the original does not', () => {
  const original = new Map(messages(english).map(({ id, values }) => [id, values]));
  const needsMore = messages(french).filter(({ id, values }) =>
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
