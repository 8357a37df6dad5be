// Keeps the IDs of different accounts apart. The server numbers them for each account, so they collide.
//
// Invariants:
// - Outside `client.ts`, each ID and state of a shared account begins with that account's ID: `A7_M5`.
//   Those of the user's own account are unchanged, and that account is called ''.
// - A request goes to the account that its IDs name. One that names two accounts is not sent.

import type { Call, Invocation } from './client';

const PREFIX = /^(A\d+)_/;
/** The members whose value is an ID or a state, or a list of IDs. */
const IN_VALUE =
  /^(ids?|(blob|email|forEmail|identity|mailbox|parent|thread)Ids?|anchor|inMailbox(OtherThan)?|destroy(ed)?|created|updated|notFound|notParsable|state|(query|new|old|since|ifIn)State)$/;
/** The members whose value is an object with IDs as its keys. */
const IN_KEYS = /^(mailboxIds|updated?|notUpdated|notDestroyed|onSuccessUpdateEmail|parsed)$/;
const PATCH_PATH = 'mailboxIds/';

/** The shared account of an ID or a state, or '' for the user's own. */
export const accountOf = (id = '') => PREFIX.exec(id)?.[1] ?? '';
/** An ID as its account knows it. */
export const bareId = (id: string) => id.replace(PREFIX, '');
export const qualifiedId = (account: string, id: string) => (account ? `${account}_${id}` : id);

function mapIds(value: unknown, map: (id: string) => string, member = ''): unknown {
  // A creation ID belongs to its request.
  const mapped = (id: string) => (id.startsWith('#') ? id : map(id));
  if (typeof value === 'string') return IN_VALUE.test(member) ? mapped(value) : value;
  if (Array.isArray(value)) return value.map((one) => mapIds(one, map, member));
  if (!value || typeof value !== 'object') return value;
  const hasIdKeys = IN_KEYS.test(member);
  const keyOf = (key: string) => {
    if (key.startsWith(PATCH_PATH)) return PATCH_PATH + mapped(key.slice(PATCH_PATH.length));
    return hasIdKeys ? mapped(key) : key;
  };
  return Object.fromEntries(
    Object.entries(value).map(([key, inner]) => [keyOf(key), mapIds(inner, map, key)]),
  );
}

/**
 * Returns the account of a request, and its calls as the server is to get them. A call without any
 * ID names a shared account in `accountId`. Throws if the calls name several accounts.
 */
export function route(calls: Call[]) {
  const accounts = new Set<string>();
  const strip = (id: string) => (accounts.add(accountOf(id)), bareId(id));
  const bare = calls.map(([name, given, tag]): Call => {
    const args = mapIds(given, strip) as { accountId?: string };
    if (args.accountId !== undefined) {
      accounts.add(args.accountId);
      delete args.accountId;
    }
    return [name, args, tag];
  });
  if (accounts.size > 1) throw new Error('A request names objects of several accounts.');
  return { account: [...accounts][0] ?? '', calls: bare };
}

/** Marks the IDs in the responses of an account. */
export const qualified = (account: string, responses: Invocation[]) =>
  account ? (mapIds(responses, (id) => qualifiedId(account, id)) as Invocation[]) : responses;
