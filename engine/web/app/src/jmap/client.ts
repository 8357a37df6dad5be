// The JMAP client: the session and method calls (RFC 8620 §2 and §3).
//
// A request that changes something is repeated only if the server has said that it did not run.
// A page has one own account for its whole life, whether the server or the offline copy named it.
// `ids.ts` says how a request reaches a shared account. The offline copy has nothing of these.

import { ApiError, isOffline, isUnreachable, leaveCopy, pause, readStart } from '@/api';
import { renewSession, type Exchange } from '@/api';
import { createStore } from '@/store';
import { sendOnce } from './early';
import { qualified, route } from './ids';
import type { SetError, SetResponse } from './types';

export { accountOf, bareId, qualifiedId } from './ids';

/** Half of the server's limit for an account, which leaves room for another tab. */
const REQUESTS_MAX = 4;
const BUSY_RETRIES_MAX = 4;
const BUSY_BACKOFF_MS = 250;
/** The errors that have a message `error-jmap-TYPE`. */
const EXPLAINED = [
  'accountNotFound',
  'accountReadOnly',
  'alreadyExists',
  'mailboxHasChild',
  'notFound',
  'overQuota',
  'serverUnavailable',
  'tooLarge',
  'tooManyKeywords',
  'unsupportedFilter',
  'unsupportedSort',
];
/** The start of the description of a `serverUnavailable` that concerns only a message's content. */
const MESSAGE_UNAVAILABLE = 'a message is unavailable';

function codeOf(type: string, description: string) {
  if (type === 'serverUnavailable' && description.startsWith(MESSAGE_UNAVAILABLE))
    return 'jmap-messageUnavailable';
  return `jmap-${EXPLAINED.includes(type) ? type : 'other'}`;
}

/** An error of a request, a method or one object. `type` lacks the prefix of a URN. */
export class JmapError extends ApiError {
  readonly type: string;
  readonly description: string;
  readonly details: SetError;

  constructor(details: SetError, status = 200) {
    const type = details.type.replace(/.*:/, '');
    const message = String(details.description ?? details.detail ?? type);
    super(status, { code: codeOf(type, message), message });
    [this.type, this.description, this.details] = [type, message, details];
  }
}

/** The error of a failed response, which is either the API's or a problem of RFC 7807. */
export function errorOf(status: number, body: unknown): ApiError {
  const problem = body as Partial<SetError> | null;
  if (typeof problem?.type !== 'string') return new ApiError(status, body);
  const type = { 404: 'notFound', 413: 'tooLarge', 503: 'serverUnavailable' }[status];
  return new JmapError({ ...problem, type: type ?? problem.type }, status);
}

/** Returns a function that runs tasks, at most `max` of them at once. */
export function limiter(max: number) {
  const waiting: (() => void)[] = [];
  let running = 0;
  return async <T>(task: () => Promise<T>): Promise<T> => {
    if (running < max) running++;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = waiting.shift();
      if (next) next();
      else running--;
    }
  };
}

/** Whether the server refused to admit a request. The 503 of a proxy names no limit. */
const isBusy = (error: ApiError) =>
  error.status === 429 ||
  (error.status === 503 && error instanceof JmapError && 'limit' in error.details);

/** Fetches a resource. If the session has ended, the user first signs in again. */
export async function fetchOrFail(url: string, options: Exchange = {}) {
  for (let retries = 0; ; retries++) {
    const response = await sendOnce(url, options);
    if (response.ok) return response;
    const error = errorOf(response.status, await response.json().catch(() => null));
    if (options.isChange && response.status > 500 && !isBusy(error)) {
      // A proxy may fail after the request has run.
      throw new ApiError(response.status, { code: 'outcome-unknown' });
    }
    if (retries >= BUSY_RETRIES_MAX) throw error;
    if (isBusy(error)) {
      await pause(BUSY_BACKOFF_MS << retries);
    } else if (response.status !== 401 || !(await renewSession())) {
      throw error;
    }
  }
}

export interface Session {
  accountId: string;
  /** The primary address. */
  username: string;
  /** All capabilities of the server. */
  using: string[];
  /** In bytes. */
  maxSizeUpload: number;
  /** The total for one message, in bytes. */
  maxSizeAttachments: number;
  maxObjectsInSet: number;
  /** In seconds. */
  maxDelayedSend: number;
  apiUrl: string;
  /** This URL and the next have the variable `{accountId}`. */
  uploadUrl: string;
  downloadUrl: string;
  eventSourceUrl: string;
  /** The server's public key for Web Push, in base64url. */
  pushKey: string;
}

/** Another account of which the user may open some or all folders. */
interface SharedAccount {
  /** The primary address. */
  name: string;
  maySend: boolean;
  mayCreateTopLevel: boolean;
  /** Whether it is a team mailbox, in which the user acts as the owner. */
  isTeam: boolean;
}

/** By their IDs, in the order of their names. Undefined until the server has named them. */
export const sharedAccounts = createStore<Map<string, SharedAccount> | undefined>(undefined);

type Capabilities = Record<string, Record<string, number>>;
type SessionObject = Session & {
  capabilities: Capabilities;
  primaryAccounts: Record<string, string>;
  accounts: Record<
    string,
    { name: string; isReadOnly: boolean; accountCapabilities: Capabilities }
  >;
  state: string;
};

let loading: Promise<Session> | undefined;
let loaded: Session | undefined;
let sessionState: string | undefined;
let reloading: Promise<unknown> | undefined;

/** The account of the first session that was read. */
let pageAccountId: string | undefined;

/** Throws and restarts the page if it holds the IDs of another account. */
async function requireAccount(accountId: string) {
  if ((pageAccountId ??= accountId) === accountId) return;
  await leaveCopy();
  throw new JmapError({ type: 'accountNotFound' });
}

const urn = (name: string) => `urn:ietf:params:jmap:${name}`;

function sharedOf({ accounts }: SessionObject, ownId: string) {
  const others = Object.entries(accounts)
    .filter(([id, one]) => id !== ownId && urn('mail') in one.accountCapabilities)
    .sort(([, a], [, b]) => a.name.localeCompare(b.name));
  return new Map(
    others.map(([id, { name, isReadOnly, accountCapabilities: has }]) => {
      const maySend = !isReadOnly && urn('submission') in has;
      const mayCreateTopLevel = Boolean(has[urn('mail')].mayCreateTopLevelMailbox);
      const isTeam = Boolean(has['urn:estafette:jmap:webmail']?.isTeam);
      return [id, { name, maySend, mayCreateTopLevel, isTeam }];
    }),
  );
}

async function readSession(): Promise<Session> {
  const raw = (await (await fetchOrFail('/.well-known/jmap')).json()) as SessionObject;
  const accountId = raw.primaryAccounts[urn('mail')];
  await requireAccount(accountId);
  const [core, own] = [raw.capabilities[urn('core')], raw.accounts[accountId].accountCapabilities];
  // Behind a proxy the server may not know the origin, and the pages may use no other than theirs.
  const local = (url: string) => url.replace(/^\w+:\/\/[^/]+/, '');
  loaded = {
    accountId,
    username: raw.username,
    using: Object.keys(raw.capabilities),
    maxSizeUpload: core.maxSizeUpload,
    maxSizeAttachments: own[urn('mail')].maxSizeAttachmentsPerEmail,
    maxObjectsInSet: core.maxObjectsInSet,
    maxDelayedSend: own[urn('submission')].maxDelayedSend,
    apiUrl: local(raw.apiUrl),
    uploadUrl: local(raw.uploadUrl),
    downloadUrl: local(raw.downloadUrl),
    eventSourceUrl: local(raw.eventSourceUrl),
    pushKey: String(raw.capabilities[urn('webpush-vapid')]?.applicationServerKey),
  };
  if (raw.state !== sessionState) {
    sessionState = raw.state;
    sharedAccounts.set(sharedOf(raw, accountId));
  }
  return loaded;
}

/** Reads the session object again, because grants may have changed. A failure leaves the old one. */
export const reloadSession = () =>
  (reloading ??= readSession()
    .then((session) => (loading = Promise.resolve(session)))
    .catch(() => undefined)
    .finally(() => (reloading = undefined)));

/** Reads the session object once. After a failure, the next call tries again. */
export function getSession(): Promise<Session> {
  loading ??= readSession().catch((error: unknown) => {
    loading = undefined;
    throw error;
  });
  return loading;
}

/** The session, once any request has been made. */
export const knownSession = () => loaded;

/** The tag defaults to the call's index. */
export type Call = [name: string, args: object, tag?: string];
export type Invocation = [name: string, body: unknown, tag: string];

export class Results {
  private responses: Invocation[];

  constructor(responses: Invocation[]) {
    this.responses = responses;
  }

  /** Returns a call's response, or throws its error. `name` selects an implicit call. */
  get<T>(tag: string | number, name?: string): T {
    const own = this.responses.filter((response) => response[2] === String(tag));
    const found = name ? (own.find(([method]) => method === name) ?? own.at(-1)) : own[0];
    if (found?.[0] === 'error') throw new JmapError(found[1] as SetError);
    if (!found || (name && found[0] !== name)) throw new JmapError({ type: 'serverFail' });
    return found[1] as T;
  }
}

/** A result reference (RFC 8620 §3.7), for an argument such as `'#ids'`. */
export const ref = (tag: string | number, name: string, path: string) => ({
  resultOf: String(tag),
  name,
  path,
});

const queued = limiter(REQUESTS_MAX);
const isRead = ([name]: Call) => /\/(get|query|changes|queryChanges|parse|echo)$/.test(name);

function requestBody({ using, ...session }: Session, calls: Call[], account = '') {
  const accountId = account || session.accountId;
  const methodCalls = calls.map(([name, args, tag], index) => [
    name,
    { accountId, ...args },
    tag ?? String(index),
  ]);
  return JSON.stringify({ using, methodCalls });
}

/** Sends calls at once, in a request that outlives the page. Its outcome is not reported. */
export function requestOnExit(calls: Call[]) {
  if (!loaded) return;
  const options = { body: requestBody(loaded, calls), isChange: true, keepalive: true };
  void sendOnce(loaded.apiUrl, options).catch(() => undefined);
}

/** Sends calls to an account. Their IDs, and those of the responses, are the server's. */
async function post(account: string, calls: Call[]) {
  const session = await getSession();
  const isChange = !calls.every(isRead);
  const answer = await queued(async () => {
    const response = await fetchOrFail(session.apiUrl, {
      body: requestBody(session, calls, account),
      isChange,
    });
    return (await response.json().catch(() => {
      throw new ApiError(0, { code: isChange ? 'outcome-unknown' : 'network' });
    })) as { methodResponses: Invocation[]; sessionState?: string };
  });
  if (answer.sessionState && answer.sessionState !== sessionState) {
    const reload = reloadSession();
    // An account that is no longer shared leaves the screen before its refusal could be shown.
    if (account) await reload;
  }
  return answer.methodResponses;
}

/** Makes calls to one account in one request. The account and the capabilities are added. */
export async function request(given: Call[]): Promise<Results> {
  const { account, calls } = route(given);
  return new Results(qualified(account, await post(account, calls)));
}

/** Calls a method `/copy` (RFC 8620 §5.4, §6.3). Its arguments and its response have bare IDs. */
export async function copyBetween<T>(name: string, from: string, to: string, args: object) {
  const fromAccountId = from || (await getSession()).accountId;
  return new Results(await post(to, [[name, { fromAccountId, ...args }]])).get<T>(0);
}

/**
 * Like `request`, but the offline copy answers if the server cannot. It may be partial and out of
 * date, so this is for showing mail, and never for deciding a change.
 */
export async function readOrKept(calls: Call[]): Promise<Results> {
  if (route(calls).account) return request(calls);
  if (!isOffline.get()) {
    try {
      return await request(calls);
    } catch (error) {
      if (!isUnreachable(error) || !(await readStart('session'))) throw error;
      isOffline.set(true);
    }
  }
  const kept = await readStart<Session>('session');
  if (!kept) {
    isOffline.set(false);
    return request(calls);
  }
  await requireAccount(kept.accountId);
  loaded ??= kept;
  return new Results(await (await import('./copy')).answer(calls));
}

/** Makes one call. */
export const jmap = async <T>(name: string, args: object = {}) =>
  (await request([[name, args]])).get<T>(0);

/** Returns the response of a `/set`, or throws the error of the first object that it refused. */
export function checked<T>(response: SetResponse<T>): SetResponse<T> {
  const { notCreated, notUpdated, notDestroyed } = response;
  const [error] = Object.values({ ...notCreated, ...notUpdated, ...notDestroyed });
  if (error) throw new JmapError(error);
  return response;
}
