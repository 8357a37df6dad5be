import { expect, test } from 'vitest';
import { decodeText } from './charset';

const bytes = (text: string) => Uint8Array.from(text, (letter) => letter.charCodeAt(0));

test.each([
  ['caf\xc3\xa9', 'us-ascii', 'café'],
  ['caf\xe9', null, 'café'],
  ['caf\xe9', 'utf-8', 'café'],
  ['caf\xc3\xa9 \xff', 'utf-8', 'café \ufffd'],
  ['\xef\xbb\xbfcaf\xc3\xa9', 'iso-8859-1', 'café'],
  ['\xff\xfe\xe9\x00', 'us-ascii', 'é'],
  ['\xc4\xc1', 'koi8-r', 'да'],
  ['caf\xc3\xa9', 'x-unknown', 'café'],
])('a text is decoded by its mark, its charset or its bytes (%#)', (content, charset, expected) => {
  expect(decodeText(bytes(content), charset)).toBe(expected);
});

test('half a character at the end of a cut text does not change its charset', () => {
  expect(decodeText(bytes('caf\xc3'), 'utf-8', true)).toBe('caf');
});
