import { expect, test } from 'vitest';
import { formatTerm, matchesIn, parseSearch, parseTerms } from './search';

const context = {
  folder: () => undefined,
  label: () => undefined,
  own: ['ann@example.org'],
  now: Date.UTC(2026, 2, 10),
};
const join =
  (operator: string) =>
  (...conditions: object[]) => ({ operator, conditions });
const [and, or, not] = ['AND', 'OR', 'NOT'].map(join);
const [a, b, c] = ['a', 'b', 'c'].map((text) => ({ text }));

test.each([
  ['a b OR c', [a, or(b, c)]],
  ['(a AND b) OR NOT c', [or(and(a, b), not(c))]],
  ['-from:(a OR "b c")', [not(or({ from: 'a' }, { from: '"b c"' }))]],
  ['a or "OR" ORDER', [a, { text: 'or' }, { text: 'OR' }, { text: 'ORDER' }]],
  ['From: me from:"me"', [{ fromAddresses: context.own }, { from: 'me' }]],
  ['filename:*.pdf newer_than:7d', [{ attachmentName: '.pdf' }, { after: '2026-03-03T00:00:00Z' }]],
  ['“a b” « c »', [{ text: '"a b"' }, c]],
  [formatTerm('subject', '(a)'), [{ subject: '(a)' }]],
])('%s is understood', (text, conditions) => {
  expect(parseSearch(text, context).filter).toEqual(and(...conditions));
});

test.each(['https://example.org/a_(b)', '10:30', 'Note:', 'std::io', ':)', '-'])(
  '%s is a word',
  (text) => {
    expect(parseSearch(text, context).filter).toEqual(and({ text }));
  },
);

test.each([
  ['a OR -form:b', 'operator'],
  ['constructor:a', 'operator'],
  ['-in:nowhere', 'in'],
  ['older_than:soon', 'age'],
  ...['a OR', 'OR a', '(a', '()', '""', 'from:', '('.repeat(50)].map((text) => [text, 'syntax']),
])('%s is reported, and matches nothing', (text, reason) => {
  expect(parseSearch(text, context)).toMatchObject({
    invalid: { reason },
    filter: and({ maxSize: 0 }),
  });
});

test('any text is parsed, and its parts keep their meaning', () => {
  const pieces = ['(', ')', '"', ' ', ' ', '-', 'OR', 'AND', 'NOT', 'a', 'from:', 'xy:', '«', 'me'];
  let seed = 1;
  const next = (below: number) => (seed = (seed * 48_271) % 2_147_483_647) % below;
  for (let round = 0; round < 5000; round++) {
    const text = Array.from({ length: next(12) }, () => pieces[next(pieces.length)]).join('');
    const { filter, invalid } = parseSearch(text, context);
    const again = parseTerms(text)
      .map((part) => part.text)
      .join(' ');
    if (!invalid) expect(parseSearch(again, context).filter, text).toEqual(filter);
  }
});

test('a highlight covers whole letters, whatever their form', () => {
  const text = 'L’Œu\u00advre du cafe\u0301, 사강';
  const marked = (search: string) =>
    matchesIn(text, parseSearch(search, context).words).map((range) => text.slice(...range));
  expect(marked("l'oeuvre café* 사가")).toEqual(['L’Œu\u00advre', 'cafe\u0301']);
  expect(marked("l'o")).toEqual(['L’Œ']);
});
