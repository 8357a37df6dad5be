// Takes DNS records apart into the fields that the forms of DNS providers ask for.

import type { Schemas } from '@/api';

export const NUMBERS = ['priority', 'weight', 'port'] as const;
/** The numbers that precede the target (RFC 1035 §3.3.9, RFC 2782). */
const LEADING: Record<string, number> = { MX: 1, SRV: 3 };

/** Returns one row for each value. */
export function rowsOf(records: Schemas['DnsRecord'][]) {
  return records.flatMap((record) =>
    record.values.map((text, index) => {
      const [words, count] = [text.split(' '), LEADING[record.type] ?? 0];
      return {
        record,
        key: `${record.purpose} ${record.name} ${index}`,
        numbers: words.slice(0, count),
        value: words.slice(count).join(' '),
        isLast: index === record.values.length - 1,
      };
    }),
  );
}

export type DnsRow = ReturnType<typeof rowsOf>[number];
