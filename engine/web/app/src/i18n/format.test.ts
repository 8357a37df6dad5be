import { expect, test } from 'vitest';
import { createFormat } from './format';

test('the number in a size follows the language', () => {
  const sizes = [0, 1023, 1536, 5 * 1024 ** 3];
  const written = (language: string) =>
    sizes.map((size) => createFormat(language).size(size).replace(/\s/g, ' '));
  expect(written('en')).toEqual(['0 B', '1,023 B', '1.5 KB', '5 GB']);
  expect(written('fr')).toEqual(['0 B', '1 023 B', '1,5 KB', '5 GB']);
});

test('a time follows the time zone, and a day does not', () => {
  const format = createFormat('fr', 'America/Montreal');
  expect(format.date('2026-03-01T02:00:00Z')).toBe('28 févr. 2026');
  expect(format.date('2026-03-01')).toBe('1 mars 2026');
});
