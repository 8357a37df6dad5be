import { serialize } from '@/dav/lines';
import { expect, test } from 'vitest';
import { parseCsv, readCards, toRows } from './csv';
import * as V from './vcard';

const card = (version: string, ...lines: string[]) =>
  V.parseCards(['BEGIN:VCARD', `VERSION:${version}`, ...lines, 'END:VCARD', ''].join('\r\n'))[0];

test('an edit keeps the lines and the parts of a name that the form does not show', () => {
  const kept = ['item1.EMAIL;type=pref:a@example.net', 'item1.X-ABLabel:Club', 'X-PET;A="b:c":Tom'];
  const original = card('3.0', 'UID:a', 'FN:Ann Lee', 'N:Lee;Ann;May;Dr;', ...kept);
  const before = V.readFields(original);
  const text = serialize(V.edit(original, before, { ...before, family: 'Li' }));
  for (const line of [...kept, 'N:Li;Ann;May;Dr;']) expect(text).toContain(`${line}\r\n`);
});

test('version 2.1 is decoded', () => {
  const old = card('2.1', 'N;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:;Zo=C3=A9', 'TEL;CELL:123');
  expect(V.readFields(old)).toMatchObject({ given: 'Zoé', phones: [{ kind: 'cell' }] });
});

test('CSV may have semicolons, quotes and line breaks', () => {
  expect(parseCsv('a;b\r\n"x;""y""";"1\n2"\r\n')).toEqual([
    ['a', 'b'],
    ['x;"y"', '1\n2'],
  ]);
});

test('the columns of Outlook are read, and survive an export', () => {
  const cards = readCards('First Name,Mobile Phone,Home City,Spouse\nAnn,+33 1,Lyon,Bo');
  const again = readCards(
    toRows(cards)
      .map((row) => row.join(','))
      .join('\n'),
  );
  for (const [each] of [cards, again]) {
    expect(V.readFields(each)).toMatchObject({
      ...{ given: 'Ann', note: 'Spouse: Bo' },
      phones: [{ kind: 'cell', parts: ['+33 1'] }],
      addresses: [{ kind: 'home', parts: ['', 'Lyon', '', '', ''] }],
    });
  }
});

test('a birthday must exist', () => {
  expect(['--02-29', '1985-04-12', '1985-02-30', '4/12'].map(V.isBirthday)).toEqual([
    true,
    true,
    false,
    false,
  ]);
});
