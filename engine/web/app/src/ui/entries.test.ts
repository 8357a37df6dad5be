import { expect, test } from 'vitest';
import { entriesIn, splitTyped } from './entries';

test.each([
  ['Front Desk <desk@a.test>', ['desk@a.test']],
  ['"Lee, Ann" <ann@a.test>, bob@a.test', ['ann@a.test', 'bob@a.test']],
  ['Lee, Ann <ann@a.test>; Roe, Bob <bob@a.test>', ['ann@a.test', 'bob@a.test']],
  ['Ann <ann@a.test> Bob <bob@a.test>', ['ann@a.test', 'bob@a.test']],
  ['marie, joe@a.test, Front Desk <desk@a.test>', ['marie', 'joe@a.test', 'desk@a.test']],
  ['"ann@a.test" <ann@a.test>', ['ann@a.test']],
  ['shop0001 marie;*@b.test', ['shop0001', 'marie', '*@b.test']],
])('the entries of %s', (text, entries) => {
  expect(entriesIn(text)).toEqual(entries);
});

test.each([
  ['Marie Du', [], 'Marie Du'],
  ['"Lee, Ann" <ann@', [], '"Lee, Ann" <ann@'],
  ['Front Desk <desk@a.test>', ['desk@a.test'], ''],
  ['marie,', ['marie'], ''],
  ['ann@a.test bo', ['ann@a.test'], 'bo'],
])('typing %s', (text, entries, rest) => {
  expect(splitTyped(text, true)).toEqual([entries, rest]);
});

test('a space ends an entry of a list without completion', () => {
  expect(splitTyped('urgent ', false)).toEqual([['urgent'], '']);
});
