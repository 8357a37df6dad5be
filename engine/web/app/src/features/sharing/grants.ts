// Reads and changes the grants of an account.

import { api, call, useGet, type Schemas } from '@/api';
import { translate } from '@/i18n';
import type { Subject } from './rights';

export type Grant = Schemas['MailboxGrant'];

/** The grantee that stands for all accounts of the owner's domain. */
export const ANYONE = 'anyone';

export const useGrants = (account: string) =>
  useGet('/accounts/{account}/mailboxes/acl', { params: { path: { account } } });

export const subjectOf = ({ kind, mailbox }: Grant): Subject =>
  kind === 'mail' ? { kind } : { kind, name: mailbox };

/** Equal for two subjects that are the same. */
export const keyOf = (subject: Subject) =>
  subject.kind === 'mail' ? subject.kind : `${subject.kind} ${subject.name}`;

/** Returns the function that names a grantee of an account. */
export function useGranteeName(account: string) {
  const domain = useGet('/accounts/{account}', { params: { path: { account } } }).data?.domain;
  const anyone = domain ? translate('share-anyone-at', { domain }) : translate('share-anyone');
  return (grantee: string) => (grantee === ANYONE ? anyone : grantee);
}

const MEMBERS = { folder: 'mailbox', calendar: 'calendar', 'address-book': 'address_book' };

const named = (subject: Subject): Record<string, string> | undefined =>
  subject.kind === 'mail' ? undefined : { [MEMBERS[subject.kind]]: subject.name };

/** Replaces the rights that a grantee has on a subject. */
export function grant(account: string, subject: Subject, grantee: string, rights: string) {
  const [params, body] = [{ path: { account, grantee } }, { ...named(subject), rights }];
  return call(api.PUT('/accounts/{account}/mailboxes/acl/{grantee}', { params, body }));
}

export function revoke(account: string, subject: Subject, grantee: string) {
  // Without a query, the grantee would lose all other grants too.
  const params = { path: { account, grantee }, query: named(subject) ?? { mailbox: '*' } };
  return call(api.DELETE('/accounts/{account}/mailboxes/acl/{grantee}', { params }));
}
