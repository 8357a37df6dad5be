import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { api, call, fileBody, onSessionEnded, urlOf } from './client';
import type { ApiError } from './error';
import { pause, SILENCE_MAX_MS } from './transport';

// Node has no page against which a relative URL could be resolved.
vi.hoisted(() => {
  globalThis.Request = class extends Request {
    constructor(url: string, init?: RequestInit) {
      super(new URL(url, 'https://mail.example'), init);
    }
  } as typeof Request;
});

beforeEach(() => void vi.stubGlobal('isSecureContext', false));
afterEach(() => vi.unstubAllGlobals().useRealTimers());

const ofDomain = (domain: string) => ({ params: { path: { domain } } });
const ofPlan = (plan: string) => ({ params: { path: { plan } } });

test.each<[string, () => Promise<{ response: Response }>, string]>([
  ['a long operation', () => api.GET('/domains/{domain}/dns', ofDomain('a.example')), 'done'],
  ['a short operation', () => api.GET('/domains/{domain}', ofDomain('a.example')), 'network'],
  ['an object with a misleading name', () => api.GET('/plans/{plan}', ofPlan('test')), 'network'],
  ['the long method of a path', () => api.POST('/cluster'), 'done'],
  ['the short method of that path', () => api.GET('/cluster'), 'network'],
])('the declaration gives the timeout of %s', async (_, request, outcome) => {
  vi.useFakeTimers().stubGlobal('fetch', async (_: string, { signal }: Request) => {
    const aborted = new Promise((_, reject) => (signal.onabort = reject));
    await Promise.race([pause(2 * SILENCE_MAX_MS), aborted]);
    return Response.json({});
  });
  const result = call(request()).then(
    () => 'done',
    (error: ApiError) => error.code,
  );
  await vi.runAllTimersAsync();
  expect(await result).toBe(outcome);
});

test.each<[string, () => Promise<unknown>, number]>([
  ['a list of sessions', () => api.GET('/sessions'), 1],
  ['the state of the session', () => api.GET('/session'), 0],
  ['a step of the sign-in', () => api.POST('/session/passkey/options'), 0],
  ['a public operation', () => api.POST('/password-reset', { body: { login: 'jane' } }), 0],
])('a 401 asks for a sign-in only if the operation needs one: %s', async (_, request, count) => {
  vi.stubGlobal('fetch', async () => Response.json({ code: 'unauthorized' }, { status: 401 }));
  const signInAgain = vi.fn(async () => false);
  onSessionEnded(signInAgain);
  await request();
  expect(signInAgain).toHaveBeenCalledTimes(count);
});

test('a file is sent as it is, with its media type', async () => {
  const fetch = vi.fn(async (_url: string, _init: RequestInit) => Response.json({}));
  vi.stubGlobal('fetch', fetch);
  const bytes = new Uint8Array([0, 255, 34]);
  await api.PUT('/accounts/{account}/files/{name}', {
    params: { path: { account: 'jane', name: 'a/b.png' } },
    ...fileBody(new Blob([bytes]), 'image/png'),
  });
  const [url, init] = fetch.mock.calls[0];
  expect(url).toBe('https://mail.example/api/v1/accounts/jane/files/a%2Fb.png');
  expect(new Headers(init.headers).get('Content-Type')).toBe('image/png');
  expect(new Uint8Array(await new Response(init.body).arrayBuffer())).toEqual(bytes);
});

test('the URL of a download has its parameters encoded', () => {
  const url = urlOf('/accounts/{account}/messages/export', {
    path: { account: 'jane@a.example' },
    query: { format: 'mbox' },
  });
  expect(url).toBe('/api/v1/accounts/jane%40a.example/messages/export?format=mbox');
});
