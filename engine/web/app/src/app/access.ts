// Who is signed in, and which screens to offer them. The server enforces the rights.

import { api, ApiError, call, queryClient, type Schemas } from '@/api';
import { deferSignOut, deviceOwner, finishSignOut, isOffline, isSignOutDue } from '@/api';
import { endPush, isUnreachable, leaveCopy, pause, readStart, setDeviceOwner } from '@/api';
import { createStore } from '@/store';
import { useQuery } from '@tanstack/react-query';
import { path, useAccount, type Params } from './url';

export type Right = Schemas['Right'];
export type Access = Schemas['Access'] & { account: string; operator: boolean };
export type Allow = (access: Access, params: Params) => boolean;

/** The user whom the screen was built for. It stays when the session expires. */
export const knownAccess = createStore<Access | null>(null);

/** After this time without a response, the application starts from the offline copy. */
const START_MAX_MS = 4000;

/** Asks the server who is signed in. The offline copy of any other user is erased. */
export async function readAccess(): Promise<Access | null> {
  try {
    const raw = await call(api.GET('/me/access'));
    if (deviceOwner.get() && deviceOwner.get() !== raw.username) await setDeviceOwner(null);
    if (isOffline.get() && knownAccess.get()?.username !== raw.username) {
      await leaveCopy();
      return null;
    }
    knownAccess.set({ ...raw, account: raw.username ?? '', operator: raw.role === 'operator' });
  } catch (error) {
    if (!(error instanceof ApiError && error.status === 401)) throw error;
  }
  return knownAccess.get();
}

async function accessOrKept(): Promise<Access | null> {
  if (isSignOutDue()) return null;
  const fresh = readAccess();
  if (knownAccess.get() || !deviceOwner.get()) return fresh;
  const isAway = await Promise.race([
    fresh.then(() => false, isUnreachable),
    pause(START_MAX_MS).then(() => true),
  ]);
  const kept = isAway && (await readStart<Access>('access'));
  if (!kept || knownAccess.get()) return fresh;
  isOffline.set(true);
  knownAccess.set(kept);
  return kept;
}

export const ACCESS_QUERY = { queryKey: ['access'], queryFn: accessOrKept, staleTime: 10000 };

/** Reads the user's rights. The data is null if nobody is signed in. */
export const useAccessQuery = () => useQuery(ACCESS_QUERY);

/** The user of a screen that is not public. */
export function useAccess(): Access {
  const access = knownAccess.use();
  if (!access) throw new ApiError(401, { code: 'authentication-required' });
  return access;
}

const grant = (access: Access, domain: string) =>
  access.domains.find(({ name }) => name === domain);

export const isOperator = (access: Access) => access.operator;
export const isReseller = (access: Access) => access.role === 'reseller';
/** Whether the user creates customers, and sets their plans and suspensions. */
export const sells = (access: Access) => access.operator || isReseller(access);
/** Support sees every domain, but `support.ts` decides on its screens and makes them read-only. */
const seesDomains = (access: Access, domain?: string) =>
  access.operator || access.role === 'support' || (isReseller(access) && !domain);
/** For a screen without a customer: whether the user administers any, or could create one. */
export const administersCustomer: Allow = (access, { customer }) =>
  access.operator ||
  (customer
    ? access.customers.some((name) => name.toLowerCase() === customer.toLowerCase())
    : isReseller(access) || access.customers.length > 0);
/** The customer of an administrator who has only one, and therefore needs no list of customers. */
export const soleCustomer = (access: Access) =>
  !seesDomains(access) && access.customers.length === 1 ? access.customers[0] : undefined;
export const isOwner: Allow = (access, { account }) =>
  account === access.account || account === access.address;
/** For a screen without a domain: whether the user administers any. */
export const administers: Allow = (access, { domain }) =>
  seesDomains(access, domain) ||
  access.domains.some((own) => own.administrator && (!domain || own.name === domain));

/** An administrator, or a delegate with the right, or with any right if none is named. */
export const mayInDomain =
  (right?: Right): Allow =>
  (access, { domain }) =>
    seesDomains(access, domain) ||
    (domain ? [grant(access, domain)] : access.domains).some(
      (own) => own && (own.administrator || !right || own.rights.includes(right)),
    );

/** The owner, or someone who has the right in the account's domain, as far as that is known. */
export const mayInAccount =
  (right: Right = 'accounts'): Allow =>
  (access, params) =>
    (isOwner(access, params) && access.permissions.manager) || mayInDomain(right)(access, {});

/** Whether the account is a team mailbox of which the user is a member. */
export const isMember: Allow = (access, { account }) =>
  access.permissions.manager && (access.teams ?? []).includes(account?.toLowerCase());

/** For a screen about an account's mail, which the members of a team use as its owner would. */
export const mayInMailbox =
  (right?: Right): Allow =>
  (access, params) =>
    isMember(access, params) || mayInAccount(right)(access, params);

/** Whether the user is here only as a member, who can neither pass mail on nor import or erase it. */
export function useIsOnlyMember() {
  const [access, params] = [useAccess(), { account: useAccount() }];
  return isMember(access, params) && !mayInAccount()(access, params);
}

/** False for an operator's own login without an address, which receives no mail. */
export const hasAddress: Allow = (access, { account }) =>
  account !== access.account || Boolean(access.address);

export const useIsOwner = () => isOwner(useAccess(), { account: useAccount() });

export const hasWebmail = (access: Access) =>
  Boolean(access.address) && access.permissions.webmail && access.sign_in_method !== 'link';

/** The screen that a user starts on. */
export function home(access: Access) {
  const manages = access.operator || access.domains.length > 0;
  return !manages && hasWebmail(access) ? '/webmail' : managerHome(access);
}

/** The first screen outside the webmail. */
export function managerHome(access: Access) {
  if (access.operator) return '/operator';
  if (access.role === 'support') return '/operator/tickets';
  if (isReseller(access)) return '/customers';
  return access.domains.length > 0 ? '/domains' : path`/accounts/${access.account}`;
}

/**
 * Continues after a sign-in or a change of account. The application starts anew, so that nothing of
 * the previous user remains. `next` counts only if it is a path on this site.
 */
export function signedIn(next?: string | null) {
  const url =
    next?.startsWith('/') && URL.canParse(next, location.origin) && new URL(next, location.origin);
  location.replace(url && url.origin === location.origin ? url.href : '/');
}

/** Is dispatched at the window of each tab just before a sign-out makes it leave. */
export const SIGNED_OUT = 'signedout';
let otherTabs: BroadcastChannel | undefined;

function leave() {
  dispatchEvent(new Event(SIGNED_OUT));
  location.replace('/sign-in');
}

/**
 * Ends the session on the server, and clears what the browser keeps. The user's own device signs out
 * even if the server is unreachable, and ends the session before its next request.
 */
export async function signOut() {
  const isDeferred = Boolean(deviceOwner.get() && navigator.serviceWorker?.controller);
  await setDeviceOwner(null);
  await Promise.race([endPush().catch(() => undefined), pause(START_MAX_MS)]);
  if (!isDeferred) {
    await call(api.DELETE('/session'), { refresh: false }).catch((error: unknown) => {
      if (!(error instanceof ApiError && error.status === 401)) throw error;
    });
  }
  queryClient.clear();
  try {
    localStorage.clear();
    sessionStorage.clear();
    if (isDeferred) {
      deferSignOut();
      await Promise.race([finishSignOut().catch(() => undefined), pause(START_MAX_MS)]);
    }
  } finally {
    // An abandoned sign-in does not concern a tab that waits for a new session.
    if (knownAccess.get()) otherTabs?.postMessage(null);
    leave();
  }
}

/** Leaves the screen when another tab signs out. */
export function followSignOut() {
  otherTabs = new BroadcastChannel(SIGNED_OUT);
  otherTabs.onmessage = () => knownAccess.get() && leave();
}
