import { readFileSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { errorOf, fetchOrFail, JmapError } from './client';

const BUSY = { type: 'urn:ietf:params:jmap:error:limit', limit: 'maxConcurrentRequests' };

afterEach(() => vi.unstubAllGlobals().useRealTimers());

test.each([
  ['is repeated if it was not admitted', [BUSY], 'done', 2],
  ['fails if it is never admitted', Array(5).fill(BUSY), 'jmap-serverUnavailable', 5],
  ['is not repeated after a proxy has failed', [{ type: 'about:blank' }], 'outcome-unknown', 1],
  ['may have run at the last attempt', [BUSY, BUSY, BUSY, BUSY, null], 'outcome-unknown', 5],
])('a change %s', async (_, problems: unknown[], outcome, attempts) => {
  const responses = problems.map((problem) => Response.json(problem, { status: 503 }));
  const fetch = vi.fn(() => Promise.resolve(responses.shift() ?? Response.json({})));
  vi.stubGlobal('fetch', fetch).useFakeTimers();
  const result = fetchOrFail('/jmap/api', { body: '{}', isChange: true }).then(
    () => 'done',
    (error: { code: string }) => error.code,
  );
  await vi.runAllTimersAsync();
  expect([await result, fetch.mock.calls.length]).toEqual([outcome, attempts]);
});

test.each([
  ['A1', 'done', 1, []],
  ['A2', 'accountNotFound', 0, [['/']]],
])('a page that showed the copy of A1 meets %s', async (id, outcome, changes, restarts) => {
  const urn = (name: string) => `urn:ietf:params:jmap:${name}`;
  const capabilities = { [urn('core')]: {}, [urn('mail')]: {}, [urn('submission')]: {} };
  const session = {
    ...{ capabilities, apiUrl: '/api', uploadUrl: '', downloadUrl: '', eventSourceUrl: '' },
    primaryAccounts: { [urn('mail')]: id },
    accounts: { [id]: { accountCapabilities: capabilities } },
  };
  const fetch = vi.fn(async (url: string) => Response.json(url === '/api' ? {} : session));
  vi.resetModules();
  vi.doMock('./copy', () => ({ answer: () => [] }));
  const [client, { isOffline }] = [await import('./client'), await import('@/api')];
  const [replace, start] = [vi.fn(), { savedAt: Date.now(), session: { accountId: 'A1' } }];
  vi.stubGlobal('fetch', fetch).stubGlobal('location', { replace });
  vi.stubGlobal('localStorage', { getItem: () => 'ann' });
  vi.stubGlobal('caches', { match: async () => Response.json(start), delete: async () => true });
  isOffline.set(true);
  await client.readOrKept([]);
  const result = await client.request([['Email/set', { destroy: ['M1'] }]]).then(
    () => 'done',
    (error: { type: string }) => error.type,
  );
  expect(fetch.mock.calls.filter(([url]) => url === '/api')).toHaveLength(changes);
  expect([result, replace.mock.calls]).toEqual([outcome, restarts]);
  expect(client.knownSession()?.accountId).toBe('A1');
});

test('an unavailable message is told from an unavailable mailbox', () => {
  const source = new URL('../../../../servers/jmap/src/error.rs', import.meta.url);
  const pattern = /fn message_unavailable.*\s*unavailable\("(.*)"\)/;
  const description = `${pattern.exec(readFileSync(source, 'utf8'))?.[1]}; try again later`;
  const type = 'serverUnavailable';
  expect(
    [
      new JmapError({ type, description }),
      errorOf(503, { type: 'about:blank', detail: description }),
      new JmapError({ type, description: 'the mailboxes are unavailable; try again later' }),
    ].map(({ code }) => code),
  ).toEqual(['jmap-messageUnavailable', 'jmap-messageUnavailable', 'jmap-serverUnavailable']);
});
