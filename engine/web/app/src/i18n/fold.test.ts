import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { fold } from './fold';

const vectors = readFileSync(
  new URL('../../../../../tests/data/folding.tsv', import.meta.url),
  'utf8',
);

test('the pages fold as the server does', () => {
  const lines = vectors.split('\n').filter((line) => line && !line.startsWith('#'));
  for (const [text, expected] of lines.map((line) => line.split('\t'))) {
    expect(fold(text), text).toBe(expected);
  }
});
