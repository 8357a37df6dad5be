import { expect, test } from 'vitest';
import { qualified, route } from './ids';

test('a request goes to the account of its IDs, which loses their marks', () => {
  const patch = { 'mailboxIds/A7_F1': null, 'keywords/A7_F1': true };
  const draft = { mailboxIds: { A7_F2: true }, attachments: [{ blobId: 'A7_B3-1' }] };
  const args = { update: { A7_M5: patch }, create: { draft }, ifInState: 'A7_12' };
  const { account, calls } = route([
    ['Email/set', args],
    ['Email/get', { ids: ['#draft', 'A7_M5'] }],
  ]);
  expect(account).toBe('A7');
  expect(calls.map(([, sent]) => sent)).toEqual([
    {
      update: { M5: { 'mailboxIds/F1': null, 'keywords/A7_F1': true } },
      create: { draft: { mailboxIds: { F2: true }, attachments: [{ blobId: 'B3-1' }] } },
      ifInState: '12',
    },
    { ids: ['#draft', 'M5'] },
  ]);
});

test('a text that looks like an ID does not choose the account', () => {
  const filter = { operator: 'AND', conditions: [{ text: 'A7_M5' }] };
  expect(route([['Email/query', { filter }]]).account).toBe('');
  expect(route([['Email/query', { filter, accountId: 'A8' }]]).account).toBe('A8');
});

test.each([
  { destroy: ['A7_M5', 'M5'] },
  { destroy: ['A7_M5', 'A8_M5'] },
  { update: { M5: { 'mailboxIds/A7_F1': true } } },
  { create: { draft: { mailboxIds: { A7_F2: true }, attachments: [{ blobId: 'U1' }] } } },
  { accountId: '', destroy: ['A7_M5'] },
])('%j mixes accounts, and is not sent', (args) => {
  expect(() => route([['Email/set', args]])).toThrow('several accounts');
});

test('the IDs in a response are marked, and nothing else', () => {
  const content = { messageId: ['m@example.org'], subject: 'M5', keywords: { id: true } };
  const email = { id: 'M5', threadId: 'T5', mailboxIds: { F1: true }, ...content };
  const body = { state: '12', list: [email], notUpdated: { M6: { type: 'notFound' } } };
  expect(qualified('A7', [['Email/get', body, '0']])).toEqual([
    [
      'Email/get',
      {
        state: 'A7_12',
        list: [{ id: 'A7_M5', threadId: 'A7_T5', mailboxIds: { A7_F1: true }, ...content }],
        notUpdated: { A7_M6: { type: 'notFound' } },
      },
      '0',
    ],
  ]);
});
