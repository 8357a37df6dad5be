// Contacts in CSV (RFC 4180). The columns of Outlook, Google and Thunderbird are recognized by their
// headings in English, and Outlook's in French. Values of other columns go into the note.

import type { Component } from '@/dav/lines';
import { simplify } from './model';
import * as V from './vcard';

/** The separator is the comma, semicolon or tab that the first line has most of. */
export function parseCsv(text: string): string[][] {
  const [head] = text.split(/[\r\n]/, 1);
  const [separator] = [',', ';', '\t'].sort((a, b) => head.split(b).length - head.split(a).length);
  const rows: string[][] = [];
  let [row, cell, quoted]: [string[], string, boolean] = [[], '', false];
  for (let index = 0; index < text.length; index++) {
    const sign = text[index];
    if (sign === '"' && quoted && text[index + 1] === '"') cell += text[index++];
    else if (sign === '"' && (quoted || cell === '')) quoted = !quoted;
    else if (quoted || !`${separator}\r\n`.includes(sign)) cell += sign;
    else {
      row.push(cell);
      cell = '';
      if (sign === separator) continue;
      rows.push(row);
      row = [];
    }
  }
  return [...rows, [...row, cell]].filter((cells) => cells.some((each) => each.trim()));
}

const TEXTS = {
  given: /^(first name|given name|prenom)$/,
  family: /^(last name|family name|surname|nom|nom de famille)$/,
  nickname: /^(nickname|surnom)$/,
  organization: /^(company|organi[sz]ation( name| 1 - name)?|societe)$/,
  title: /^(job title|organization (1 - )?title|profession)$/,
  note: /^notes?$/,
};
const FULL_NAME = /^(name|display name|full name)$/;
const ADDRESS_PARTS = [
  /street|^rue|^(home|work) address( 2)?$/,
  /city|^ville/,
  /state|region/,
  /postal code|zip|code postal/,
  /country|^pays/,
];
const LISTS: [V.List, RegExp][] = [
  ['emails', /e-?mail|messagerie/],
  ['phones', /phone|fax|mobile|telecopie/],
  ['links', /web ?(page|site)|page web/],
];
const KINDS = {
  fax: /fax|telecopie/,
  cell: /mobile|cell/,
  home: /home|domicile/,
  work: /work|business|bureau/,
};
/** Columns that describe another, repeat others, or hold Outlook's defaults. */
const IGNORED =
  /( type| label|formatted|display name)$|^(gender|priority|private|sensitivity|photo)$/;
const kindIn = (text: string) => V.entries(KINDS).find(([, form]) => form.test(text))?.[0] ?? '';

function toCard(headings: string[], row: string[]): Component {
  const fields = structuredClone(V.NO_FIELDS);
  const keys = headings.map((heading) => simplify(heading.trim()));
  const addresses = new Map<string, V.Entry>();
  const others: string[] = [];
  let name = '';
  keys.forEach((key, column) => {
    // An export puts an apostrophe before what a spreadsheet would take for a formula.
    const value = (row[column] ?? '').trim().replace(/^'(?=[=+\-@])/, '');
    if (!value || value === '0/0/00') return;
    const group = /^(.* \d+) - /.exec(key)?.[1];
    const label = keys.findIndex(
      (each) => each === `${group} - label` || each === `${group} - type`,
    );
    const kind = kindIn(simplify(row[label] ?? key));
    const text = V.entries(TEXTS).find(([, form]) => form.test(key))?.[0];
    const list = LISTS.find(([, form]) => form.test(key))?.[0];
    const part = ADDRESS_PARTS.findIndex((form) => form.test(key));
    if (text) fields[text] = value;
    else if (FULL_NAME.test(key)) name = value;
    else if (IGNORED.test(key)) return;
    else if (/^(birthday|anniversaire)$/.test(key) && V.isBirthday(value)) fields.birthday = value;
    else if (list)
      fields[list].push(...value.split(' ::: ').map((one) => ({ kind, parts: [one] })));
    else if (part >= 0) {
      const entry = addresses.get(group ?? kind) ?? { kind, parts: ['', '', '', '', ''] };
      addresses.set(group ?? kind, entry);
      entry.parts[part] = [entry.parts[part], value].filter(Boolean).join('\n');
    } else others.push(`${headings[column].trim()}: ${value}`);
  });
  if (!fields.given && !fields.family) fields.given = name;
  const note = [fields.note, ...others].filter(Boolean).join('\n');
  return V.edit(V.newCard(), V.NO_FIELDS, { ...fields, note, addresses: [...addresses.values()] });
}

/** The cards of a file in vCard or CSV. */
export function readCards(text: string): Component[] {
  if (/^BEGIN:VCARD/im.test(text)) return V.parseCards(text).map(V.complete);
  const [headings = [], ...rows] = parseCsv(text);
  return rows.map((row) => toCard(headings, row)).filter(V.displayName);
}

const HEADINGS = {
  given: 'First Name',
  family: 'Last Name',
  nickname: 'Nickname',
  organization: 'Organization Name',
  title: 'Organization Title',
  birthday: 'Birthday',
  note: 'Notes',
};
const GROUPS: [V.List, string, string[]][] = [
  ['emails', 'E-mail', ['Value']],
  ['phones', 'Phone', ['Value']],
  ['addresses', 'Address', ['Street', 'City', 'Region', 'Postal Code', 'Country']],
  ['links', 'Website', ['Value']],
];

/** A table with the columns of Google's export. */
export function toRows(cards: Component[]): string[][] {
  const all = cards.map(V.readFields);
  const columns = V.entries(HEADINGS).map(([key, heading]) => [
    heading,
    ...all.map((each) => each[key]),
  ]);
  for (const [list, name, parts] of GROUPS) {
    const most = all.reduce((count, each) => Math.max(count, each[list].length), 0);
    for (let n = 0; n < most; n++) {
      const cells = all.map((each) =>
        each[list][n] ? [each[list][n].kind, ...each[list][n].parts] : [],
      );
      ['Label', ...parts].forEach((part, index) =>
        columns.push([`${name} ${n + 1} - ${part}`, ...cells.map((each) => each[index] ?? '')]),
      );
    }
  }
  return columns[0].map((_, row) => columns.map((column) => column[row]));
}
