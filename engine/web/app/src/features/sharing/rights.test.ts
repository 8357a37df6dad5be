import { expect, test } from 'vitest';
import { levelOf } from './rights';

test.each([
  ['folder', 'rl', 'read'],
  ['folder', 'lrswipkxte', 'write'],
  ['folder', 'lrs', undefined],
  ['folder', 'r', undefined],
  ['folder', 'lrswipkxtea', undefined],
  ['mail', 'lrswikxte', 'write'],
  ['mail', 'lrswipkxte', 'send'],
  ['mail', 'lrp', undefined],
  ['calendar', 'r', 'read'],
  ['address-book', 'riwt', 'write'],
  ['calendar', 'lri', undefined],
] as const)('on a %s, %s is the level %s', (kind, rights, level) => {
  expect(levelOf(kind, rights)).toBe(level);
});
