import { expect, test } from 'vitest';
import { toCsv } from './download';

test('CSV quotes what needs it, and holds no formula', () => {
  expect(
    toCsv([
      ['a,b', 'say "hi"', null, -1],
      ['=1+1', 'two\nlines'],
    ]),
  ).toBe(`"a,b","say ""hi""",,-1\r\n'=1+1,"two\nlines"\r\n`);
});
