import { expect, test } from 'vitest';
import { reinserted } from './filters';

test.each([
  ['ac', 'abc', 'b', 'abc'],
  ['d', 'abcd', 'ac', 'acd'],
  ['nc', 'abc', 'ab', 'nabc'],
  ['n', 'a', 'a', 'na'],
  ['', 'ab', 'ab', 'ab'],
])('the rows %s, which were %s, get %s back in its place', (ids, before, returning, expected) => {
  expect(reinserted([...ids], [...before], [...returning]).join('')).toBe(expected);
});
