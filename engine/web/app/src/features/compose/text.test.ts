import { expect, test } from 'vitest';
import { parseAddresses, parseMailto } from './addresses';
import { mentionsAttachment } from './draft';
import { receivedFor, withoutBcc } from './headers';
import { momentOf, usualTimes } from './times';

test('a list of addresses is read as people write it', () => {
  const text = '"Martin, Zoé" <zoe@example.net>; a@example.net b@example.net,\nnot one,';
  expect(parseAddresses(text)).toEqual([
    { name: 'Martin, Zoé', email: 'zoe@example.net' },
    ...['a@example.net', 'b@example.net', 'not one'].map((email) => ({ name: null, email })),
  ]);
});

test('a mailto URL keeps its plus signs, and cannot add a header', () => {
  const url = 'mailto:a+b@example.net?Subject=1+1%0D%0AX:%20y&from=c@example.net&body=a=b%0D%0Ac';
  expect(parseMailto(url)).toEqual({
    ...{ to: [{ name: null, email: 'a+b@example.net' }], cc: [], bcc: [] },
    ...{ subject: '1+1 X: y', body: 'a=b\nc' },
  });
});

test.each([
  ['Bcc: a\r\nTo: é\r\nBCC : b,\r\n\tc\r\n\r\nBcc: text\r\n', 'To: é\r\n\r\nBcc: text\r\n'],
  ['X-Bcc: é\nResent-Bcc: a\nBcc: b\nTo: c\n\ntext', 'X-Bcc: é\nTo: c\n\ntext'],
  ['To: a\r\nBcc: b', 'To: a\r\n'],
])('only the Bcc fields of a header are removed (%#)', async (message, expected) => {
  expect(await withoutBcc(await new Blob([message]).arrayBuffer()).text()).toBe(expected);
});

test('only the topmost Received field names the recipient', () => {
  const field = ' from a by b\r\n\tfor <sales@example.org>;\r\n\tSun, 27 Dec 2026 10:00:00 +0000';
  expect(receivedFor([field])).toEqual([{ name: null, email: 'sales@example.org' }]);
  expect([receivedFor([' from a by b', field]), receivedFor([])]).toEqual([[], []]);
});

test('a chosen time follows the clocks of the zone across their change', () => {
  const { morning, monday } = usualTimes(Date.parse('2026-03-27T23:30:00Z'), 'Europe/Paris');
  expect([morning, monday]).toEqual(['2026-03-29T08:00', '2026-03-30T08:00']);
  expect(momentOf(morning, 'Europe/Paris')).toEqual(new Date('2026-03-29T06:00:00Z'));
});

test('an attachment is mentioned in any of four languages', () => {
  const mentions = ['See attached.', 'Voir ci-joint.', 'Zie de bijlage.', 'Anbei das Angebot.'];
  for (const text of mentions) expect(mentionsAttachment('', text), text).toBe(true);
  expect(mentionsAttachment('', 'Der Anbieter sieht keinen Zusammenhang.')).toBe(false);
});
