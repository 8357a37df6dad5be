import { expect, test } from 'vitest';
import { findings, type Facts } from './findings';

const HOUR = 3_600_000;
const NOW = 1000 * HOUR;
const status = { accepts_mail: true, held_accounts: 0 };
const disk = (free_bytes: number) => ({ free_bytes, total_bytes: 1000, min_free_bytes: 10 });
/** The facts need only the members that matter to the test. */
const found = (facts: object) =>
  findings({ status, ...facts } as Facts, NOW).map(({ id, values }) => `${id} ${values?.names}`);

test('a healthy server has no findings', () => {
  const activity = { nodes: [{ node: 1, version: '1', disk: disk(500) }] };
  const queue = { destinations: [{ name: 'slow.example', oldest_ms: NOW - HOUR }] };
  const certificates = [{ names: ['a'], state: 'valid', source: 'acme', expires_ms: NOW + HOUR }];
  expect(found({ activity, queue, certificates })).toEqual([]);
});

test('what affects mail comes first', () => {
  const nodes = [
    { node: 1, version: '1', disk: disk(50) },
    { node: 2, version: '2', disk: disk(5) },
  ];
  const queue = { destinations: [{ name: 'down.example', oldest_ms: NOW - 5 * HOUR }] };
  const certificates = [
    { names: ['a'], state: 'valid', source: 'imported', expires_ms: NOW + HOUR },
    { names: ['b'], state: 'valid', source: 'acme', error: 'refused' },
    { names: ['c'], state: 'expired' },
  ];
  expect(found({ activity: { nodes }, queue, certificates })).toEqual([
    'disk-full 2',
    'expired c',
    'disk-low 1',
    'versions 1, 2',
    'stuck down.example',
    'renewal b',
    'expiring a',
  ]);
});

test('failed commands are found with and without the status of the cluster', () => {
  const failed_commands = [
    { id: 'a', state: 'set-aside' },
    { id: 'b', state: 'stalled' },
  ];
  const expected = ['stalled b', 'set-aside a'];
  expect(found({ status: { ...status, failed_commands } })).toEqual(expected);
  expect(found({ cluster: { nodes: [], groups: [], failed_commands } })).toEqual(expected);
});
