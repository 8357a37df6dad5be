// The screens of this feature serve an account, a domain or the whole server, as their URL says.

import { api, call, type ListPage, type Schemas } from '@/api';
import { useAccess, useIsOnlyMember, useIsOwner, useParams } from '@/app';
import { useT } from '@/i18n';
import './filter.css';

export interface Scope {
  level: 'account' | 'domain' | 'cluster';
  account?: string;
  domain?: string;
}
export type Policy = Schemas['FilterPolicy'];
export type Update = Partial<Schemas['FilterPolicyUpdate']>;

/** How often an empty page of a search is followed before the user is asked to go on. */
const EMPTY_PAGES_MAX = 10;

export function useScope(): Scope {
  const { account, domain } = useParams();
  if (account) return { level: 'account', account };
  return domain ? { level: 'domain', domain } : { level: 'cluster' };
}

/** Whether this is an owner who is not permitted to change the filter. */
export function useIsFrozen() {
  const [access, isOwner, isOnlyMember] = [useAccess(), useIsOwner(), useIsOnlyMember()];
  return (isOwner || isOnlyMember) && access.permissions?.change_filter === false;
}

export function readPolicy({ account, domain }: Scope) {
  if (account)
    return call(api.GET('/accounts/{account}/filter', { params: { path: { account } } }));
  if (domain) return call(api.GET('/domains/{domain}/filter', { params: { path: { domain } } }));
  return call(api.GET('/filter'));
}

export function changePolicy({ account, domain }: Scope, body: Update) {
  if (account)
    return call(api.PATCH('/accounts/{account}/filter', { params: { path: { account } }, body }));
  if (domain)
    return call(api.PATCH('/domains/{domain}/filter', { params: { path: { domain } }, body }));
  return call(api.PATCH('/filter', { body }));
}

/** Reads a page of a search whose requests each examine a bounded number of messages. */
export async function filledPage<P extends ListPage<unknown>>(
  after: string | undefined,
  read: (after?: string) => Promise<P>,
) {
  let page = await read(after);
  for (let n = 0; n < EMPTY_PAGES_MAX && page.items.length === 0 && page.next; n++)
    page = await read(page.next);
  return page;
}

/** Returns the function that names a check, or a combination such as `bulk+dnsbl`. */
export function useCheckName() {
  const t = useT();
  return (stage: string) =>
    stage
      .split('+')
      .map((one) => t(`check-${one.replaceAll('_', '-')}`))
      .join(' + ');
}
