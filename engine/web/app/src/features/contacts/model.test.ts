import type { Collection } from '@/dav/client';
import { serialize } from '@/dav/lines';
import { textOf } from '@/ui/download';
import { expect, test } from 'vitest';
import { cardsOf, parseCsv, toRows } from './csv';
import { duplicates, organize, toContact, type Contact } from './model';
import * as V from './vcard';

const readCards = (text: string) => cardsOf(parseCsv(text));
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

/** The lines of the card for pairs of a heading and a value. */
function imported(pairs: string) {
  const cells = pairs.split(/\s*\|\s*/).map((pair) => pair.split('='));
  const [one] = cardsOf([0, 1].map((row) => cells.map((pair) => pair[row])));
  return serialize(one)
    .split('\r\n')
    .filter((line) => !/^(BEGIN|END|VERSION|PRODID|UID|REV|FN|$)/.test(line))
    .sort();
}

test.each([
  [
    'Outlook in French',
    `Titre=Mme|Prénom=Zoé|Nom=Roy|Société =Acme|Titre=Juriste|Adresse de messagerie=z@example.net|
     Type de messagerie=SMTP|Nom complet de l'adresse de messagerie=Zoé (z@example.net)|
     Anniversaire=05/04/1985|Priorité=Normale|Privé=Faux`,
    'BDAY:1985-04-05 EMAIL:z@example.net N:Roy;Zoé;;Mme; ORG:Acme TITLE:Juriste',
  ],
  [
    'Thunderbird in French',
    `Prénom=Zoé|Nom de famille=Roy|Adresse électronique principale=z@example.net|
     Tél. professionnel=01|Portable=06|Adresse privée=Quai|Ville=Lyon|Pays/État=Rhône|
     Adresse professionnelle=|Ville=Nice`,
    `ADR;TYPE=HOME:;;Quai;Lyon;Rhône;; ADR;TYPE=WORK:;;;Nice;;; EMAIL:z@example.net N:Roy;Zoé;;;
     TEL;TYPE=CELL:06 TEL;TYPE=WORK:01`,
  ],
  [
    'Google',
    `First Name=Ann|Middle Name=May|Phonetic First Name=An|Labels=Club ::: * myContacts|
     Birthday=--04-25|Phone 1 - Label=Mobile|Phone 1 - Value=1 ::: 2`,
    `BDAY;X-APPLE-OMIT-YEAR=1604:1604-04-25 CATEGORIES:Club N:;Ann;May;; TEL;TYPE=CELL:1
     TEL;TYPE=CELL:2 X-PHONETIC-FIRST-NAME:An`,
  ],
  [
    'Outlook',
    `First Name=Ann|Title=Dr|Job Title=Vet|Business State=WA|Business Country/Region=USA|
     Categories=Club;Work|Birthday=4/25/1985|Anniversary=0/0/00|Company=Acme|Department=Lab`,
    'ADR;TYPE=WORK:;;;;WA;;USA BDAY:1985-04-25 CATEGORIES:Club,Work N:;Ann;;Dr; ORG:Acme;Lab TITLE:Vet',
  ],
  [
    'Thunderbird',
    'First Name=Ann|Birth Year=1985|Birth Month=4|Birth Day=25',
    'BDAY:1985-04-25 N:;Ann;;;',
  ],
])('each column of %s reaches its field', (_, pairs, lines) => {
  expect(imported(pairs)).toEqual(lines.split(/\s+/));
});

test('values that do not fit stay in the note, and a file needs no headings', () => {
  expect(imported('Name=Ann|Email=none|Birthday=31/02/1985|Birth Year=1985')).toContain(
    'NOTE:Email: none\\nBirthday: 31/02/1985\\nBirth Year: 1985',
  );
  expect(readCards('a@example.net\nb@example.net').map(V.displayName)).toEqual([
    'a@example.net',
    'b@example.net',
  ]);
  expect(readCards('')).toEqual([]);
});

test('UTF-16 is read in both byte orders, with or without a mark', async () => {
  const text = 'BEGIN:VCARD\r\nFN:Zoé 李';
  for (const marked of [text, `\ufeff${text}`]) {
    for (const shifts of [
      [0, 8],
      [8, 0],
    ]) {
      const bytes = [...marked].flatMap((sign) => shifts.map((by) => sign.charCodeAt(0) >> by));
      expect(await textOf(new File([new Uint8Array(bytes)], 'a.vcf'))).toBe(text);
    }
  }
});

test('a shared book has groups of its own, and its contacts are no duplicates', () => {
  const books = [
    { id: 'default' },
    { id: 'shared~7~default', owner: ['ann@example.org'] },
  ] as Collection[];
  const text = serialize(card('3.0', 'UID:a', 'FN:Bo', 'CATEGORIES:Club'));
  const cards = books.map(({ id }) => toContact({ href: id, etag: '', text }, id) as Contact);
  const { contacts, groups } = organize(books, cards);
  expect(
    groups.map(({ shared, members }) => [shared?.id, members.map(({ book }) => book)]),
  ).toEqual([
    [undefined, ['default']],
    [books[1].id, [books[1].id]],
  ]);
  expect(duplicates(contacts)).toEqual([]);
});
