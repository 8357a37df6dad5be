// The client of the API. Every change is followed by a new read of all that is on the screen, so no
// screen needs to know what a change affects.

import { forget, recall, remember } from '@/store';
import { QueryClient, useQuery, type UseQueryResult } from '@tanstack/react-query';
import createClient, { type MaybeOptionalInit, type MethodResponse } from 'openapi-fetch';
import { createFinalURL, createQuerySerializer, defaultPathSerializer } from 'openapi-fetch';
import type { ClientPathsWithMethod } from 'openapi-fetch';
import type { Operations } from '../../scripts/operations';
import { eraseCopy, isOffline } from './device';
import { ApiError } from './error';
import type { components, paths } from './schema';
import { exchange, HEADERS, isUnreachable } from './transport';

export type Schemas = components['schemas'];

/** vite.config.ts supplies this from the OpenAPI document. */
declare const API_OPERATIONS: Operations;
const operations = API_OPERATIONS;

const BASE_PATH = '/api/v1';
const SESSION_URL = `${BASE_PATH}/session`;
/** Slightly more than the server allows a request. */
const LONG_SILENCE_MAX_MS = 610_000;
const SIGN_OUT_KEY = 'sign-out-due';
/** The most pages that `allPages` reads. */
const PAGES_MAX = 2000;

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: {
      networkMode: 'always',
      retry: (count, error) =>
        count < 2 && isUnreachable(error) && !error.values.timeoutMs && !isOffline.get(),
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

/** Whether the user has signed out, and the server has yet to hear of it. */
export const isSignOutDue = () => recall(SIGN_OUT_KEY) !== null;
export const deferSignOut = () => remember(SIGN_OUT_KEY, 'yes');

/** Ends the session that the user has left offline. A script cannot remove its cookie. */
export async function finishSignOut() {
  if (!isSignOutDue()) return;
  const response = await exchange(SESSION_URL, { method: 'DELETE', headers: HEADERS });
  if (!response.ok) throw await errorOf(response);
  forget(SIGN_OUT_KEY);
}

/** Sends a request to the operation whose path has this template. */
async function send(request: Request, template: string): Promise<Response> {
  const { url, method, headers } = request;
  const operation = `${method} ${template}`;
  const isChange = method !== 'GET';
  const isJson = headers.get('Content-Type') === 'application/json';
  const body = isChange ? await (isJson ? request.text() : request.blob()) : undefined;
  const silenceMaxMs = operations.long.includes(operation) ? LONG_SILENCE_MAX_MS : undefined;
  const attempt = () =>
    finishSignOut()
      .then(() => exchange(url, { method, headers, body, isChange, silenceMaxMs }))
      .catch(({ code, values }: ApiError) => Response.json({ code, values }, { status: 503 }));
  let response = await attempt();
  // Every refusal of a session leads to this read.
  if (response.status === 401 && operation === 'GET /session') await eraseCopy();
  if (response.status === 401 && !operations.withoutLogin.includes(operation)) {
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

export const api = createClient<paths>({ baseUrl: BASE_PATH, headers: HEADERS });
// Only a middleware learns the template. Its response takes the place of the library's `fetch`.
api.use({ onRequest: ({ request, schemaPath }) => send(request, schemaPath) });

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

/** Returns the URL of a `GET` that the browser sends itself, such as a download. */
export function urlOf<P extends GetPath>(
  path: P,
  params: NonNullable<paths[P]['get']>['parameters'],
): string {
  return createFinalURL(path, {
    baseUrl: BASE_PATH,
    params,
    querySerializer: createQuerySerializer(),
    pathSerializer: defaultPathSerializer,
  });
}

/** The options of a request whose body is not JSON: `api.PUT(path, { params, ...fileBody(file) })`. */
export function fileBody(body: Blob | string, mediaType = 'application/octet-stream') {
  return {
    // The OpenAPI document describes bytes as a string.
    body: body as string,
    bodySerializer: () => body,
    headers: { 'Content-Type': mediaType },
  };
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
