// The screens of the support role. A screen is closed to it until it is listed here, and the routes
// that the screen reads must be open to support on the server.

import { isOwner, type Access, type Allow } from './access';
import type { Params } from './url';

const below = (start: string, ends: string) => ends.split(' ').map((end) => `${start}/${end}`);

/** The screens on which support makes changes. */
const WRITABLE = ['/tickets/$number', '/api-tokens'];
const SCREENS = [
  ...WRITABLE,
  '/operator',
  ...below('/operator', 'jobs tickets queue log statistics plans'),
  '/customers',
  '/customers/$customer',
  ...below('/customers/$customer', 'branding single-sign-on ldap'),
  '/domains',
  '/domains/$domain',
  ...below('/domains/$domain', 'settings accounts aliases filter log statistics dns delegates'),
  ...below('/domains/$domain', 'permissions retention audit tickets'),
  '/accounts/$account',
  ...below('/accounts/$account', 'administration security forwarding auto-replies rules addresses'),
  ...below('/accounts/$account', 'devices preferences retention spam log sharing support'),
];
const PATTERNS = SCREENS.map((path) => new RegExp(`^${path.replace(/\$\w+/g, '[^/]+')}/?([?#]|$)`));

const isOwn = (access: Access, params: Params) =>
  Boolean(params.account) && isOwner(access, params);

/** Extends a screen's rule. In its own account, support is an owner like any other. */
export const withSupport =
  (path: string, allow?: Allow): Allow =>
  (access, params) =>
    access.role === 'support' && !(path.startsWith('/accounts/') && isOwn(access, params))
      ? SCREENS.includes(path)
      : (allow?.(access, params) ?? true);

export const isReadOnly = (path: string, access: Access, params: Params) =>
  access.role === 'support' && !WRITABLE.includes(path) && !isOwn(access, params);

export const SUPPORT_LIMITS = { opens: (to: string) => PATTERNS.some((one) => one.test(to)) };
