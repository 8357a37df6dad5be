// The client of the API. Every change is followed by a new read of all that is on the screen, so no
// screen needs to know what a change affects.

import { QueryClient, useQuery, type UseQueryResult } from '@tanstack/react-query';
import createClient, { type MaybeOptionalInit, type MethodResponse } from 'openapi-fetch';
import type { ClientPathsWithMethod } from 'openapi-fetch';
import { ApiError } from './error';
import type { components, paths } from './schema';

export type Schemas = components['schemas'];

export const BASE_PATH = '/api/v1';
/** Another site cannot add a header to a request, so this one proves where the request began. */
const CSRF_HEADERS = { 'X-Requested-With': 'estafette' };
/** The most pages that `allPages` reads. */
const PAGES_MAX = 2000;

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: {
      networkMode: 'always',
      retry: (count, error) =>
        count < 2 && error instanceof ApiError && (error.status === 0 || error.status > 500),
    },
  },
});

let signInAgain: () => Promise<boolean> = async () => false;
/** Sets what happens when the session has ended. If it yields true, the request is repeated. */
export function onSessionEnded(handler: () => Promise<boolean>) {
  signInAgain = handler;
}

/** Runs one task at a time across all tabs. A page without HTTPS has no locks. */
const withTokenLock = async <T>(task: () => Promise<T>): Promise<T> =>
  isSecureContext ? navigator.locks.request('session-token', task) : task();

/** Makes the sign-in recent, which replaces the session's token. */
export const confirmSession = (body: Schemas['SessionConfirmation']) =>
  withTokenLock(() => call(api.POST('/session/confirmation', { body }), { refresh: false }));

/** Handles a 401, and returns whether to repeat the request, whose token may only be outdated. */
export async function renewSession(): Promise<boolean> {
  const { data } = await withTokenLock(() => api.GET('/session'));
  return data?.state === 'active' || signInAgain();
}

let confirmSignIn: () => Promise<boolean> = async () => false;
/** Sets what happens when a request needs a recent sign-in. If it yields true, it is repeated. */
export function onRecentSignInRequired(handler: () => Promise<boolean>) {
  confirmSignIn = handler;
}

/** Makes sure of a recent sign-in before a request that the browser sends itself. */
export async function ensureRecentSignIn(): Promise<boolean> {
  const { data, response } = await api.GET('/session');
  if (response.status === 401) return signInAgain();
  return data?.recent === true || confirmSignIn();
}

async function errorOf(response: Response) {
  const body: unknown = await response
    .clone()
    .json()
    .catch(() => null);
  return new ApiError(response.status, body);
}

let batches = 0;
const changes = new WeakSet<Response>();

async function send(request: Request): Promise<Response> {
  const isChange = request.method !== 'GET';
  const attempt = () =>
    fetch(request.clone()).catch(() => {
      // A change may have arrived although its response did not.
      const code = isChange && navigator.onLine ? 'outcome-unknown' : 'network';
      return Response.json({ code }, { status: 503 });
    });
  let response = await attempt();
  if (response.status === 401 && !/^\/api\/v1\/session(\/|$)/.test(new URL(request.url).pathname)) {
    const { code, field } = await errorOf(response);
    const wrongInput = field !== undefined || code === 'authentication-failed';
    if (!wrongInput && (await renewSession())) response = await attempt();
  }
  if (response.status === 403 && (await errorOf(response)).code === 'recent-sign-in-required') {
    if (await confirmSignIn()) response = await attempt();
  }
  if (isChange) changes.add(response);
  return response;
}

export const api = createClient<paths>({ baseUrl: BASE_PATH, headers: CSRF_HEADERS, fetch: send });

/** Reads again all that is on the screen, and forgets the rest. */
export async function refresh() {
  if (batches > 0) return;
  queryClient.removeQueries({ type: 'inactive' });
  await queryClient.invalidateQueries();
}

/** Makes many changes, with one refresh at the end. */
export async function batch(work: () => Promise<void>) {
  batches++;
  try {
    await work();
  } finally {
    batches--;
    await refresh();
  }
}

interface Outcome {
  data?: unknown;
  error?: unknown;
  response: Response;
}

/** Returns the body of a response, or throws an `ApiError`. */
export async function call<R extends Outcome>(
  request: Promise<R>,
  options: { refresh?: boolean } = {},
): Promise<NonNullable<R['data']>> {
  const { data, error, response } = await request;
  const failure = response.ok ? undefined : new ApiError(response.status, error);
  const mayHaveChanged = !failure || failure.code === 'outcome-unknown';
  if (changes.has(response) && mayHaveChanged && options.refresh !== false) await refresh();
  if (failure) throw failure;
  return data as NonNullable<R['data']>;
}

type GetPath = ClientPathsWithMethod<typeof api, 'get'>;

/** Reads a resource, and keeps it current. */
export function useGet<P extends GetPath>(
  path: P,
  init?: MaybeOptionalInit<paths[P], 'get'>,
  options: { enabled?: boolean; refetchInterval?: number | false } = {},
): UseQueryResult<MethodResponse<typeof api, 'get', P>> {
  const get = api.GET as (path: string, init: unknown) => Promise<Outcome>;
  const queryFn = async () =>
    ((await call(get(path, init))) ?? null) as MethodResponse<typeof api, 'get', P>;
  return useQuery({ queryKey: [path, init ?? null], queryFn, ...options });
}

/** Sends a body that is not JSON to a path below the API's base, and returns the JSON response. */
export function upload<T = unknown>(
  path: string,
  body: Blob | string,
  options: { method?: string; type?: string; refresh?: boolean } = {},
): Promise<T> {
  const headers = { ...CSRF_HEADERS, 'Content-Type': options.type ?? 'application/octet-stream' };
  const request = new Request(BASE_PATH + path, {
    method: options.method ?? 'POST',
    headers,
    body,
  });
  const outcome = send(request).then(async (response) => {
    const data: unknown = await response.json().catch(() => undefined);
    return { data, error: data, response };
  });
  return call(outcome, options) as Promise<T>;
}

export interface ListPage<T> {
  items: T[];
  next?: string | null;
  total?: number | null;
}

/** Reads a list to its end. */
export async function allPages<T>(load: (after?: string) => Promise<ListPage<T>>): Promise<T[]> {
  const items: T[] = [];
  let after: string | undefined;
  for (let count = 0; count < PAGES_MAX; count++) {
    const page = await load(after);
    items.push(...page.items);
    if (!page.next) return items;
    after = page.next;
  }
  throw new ApiError(0, { code: 'too-many' });
}
