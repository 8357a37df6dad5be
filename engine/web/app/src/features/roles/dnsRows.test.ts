import type { Schemas } from '@/api';
import { expect, test } from 'vitest';
import { rowsOf } from './dnsRows';

const parts = (type: string, ...values: string[]) =>
  rowsOf([{ type, values } as Schemas['DnsRecord']]).map(({ numbers, value }) => [numbers, value]);

test('priority, weight and port are apart from the value to copy', () => {
  expect(parts('MX', '10 a.example.', '10 b.example.')).toEqual([
    [['10'], 'a.example.'],
    [['10'], 'b.example.'],
  ]);
  expect(parts('SRV', '0 1 993 a.example.')).toEqual([[['0', '1', '993'], 'a.example.']]);
  expect(parts('TXT', 'v=spf1  a ~all')).toEqual([[[], 'v=spf1  a ~all']]);
  expect(parts('TLSA', '3 1 1 ab')).toEqual([[[], '3 1 1 ab']]);
});
