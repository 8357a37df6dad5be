// Chooses the sender and the recipients of a reply.

import type { Address, Email } from '@/jmap';
import { distinct, isSame, isValid, parseMailto } from './addresses';
import type { Identity } from './draft';

export const LIST_POST = 'header:List-Post:asURLs';
export const FOLLOWUP_TO = 'header:Mail-Followup-To:asAddresses';

type Addressed = Pick<Email, 'from' | 'to' | 'cc' | 'replyTo'> & {
  [LIST_POST]?: string[] | null;
  [FOLLOWUP_TO]?: Address[] | null;
};
type Own = Pick<Identity, 'name' | 'email' | 'replyTo'>;

/**
 * The identity of the first address that has one. Of several, the one with its name is preferred.
 * For a subaddress (RFC 5233), the result is its identity with that address.
 */
export function identityFor<T extends Own>(identities: T[], addresses: (Address[] | null)[]) {
  for (const address of addresses.flatMap((list) => list ?? [])) {
    const exact = identities.filter((one) => isSame(one, address));
    if (exact.length > 0) return exact.find(({ name }) => name === address.name) ?? exact[0];
    const untagged = { email: address.email.replace(/\+[^@]*@/, '@') };
    const base = identities.find((one) => isSame(one, untagged));
    if (base) return isValid(address) ? { ...base, email: address.email } : base;
  }
  return undefined;
}

/** Whom a reply goes to. A reply to a message that the user has sent goes to its recipients. */
export function replyRecipients(email: Addressed, mode: string, own: Own[], isInSent: boolean) {
  const [from, to, cc] = [email.from ?? [], email.to ?? [], email.cc ?? []];
  const foreign = (all?: Address[] | null) =>
    distinct(all ?? []).filter((one) => !identityFor(own, [[one]]));
  const list = email[LIST_POST]?.find((url) => /^mailto:/i.test(url));
  if (mode === 'reply-list' && list) return { to: parseMailto(list).to, cc: [] };
  const followers = foreign(email[FOLLOWUP_TO]).filter(isValid);
  if (mode === 'reply-all' && followers.length > 0) return { to: followers, cc: [] };
  // A web form writes in the user's name, and names its visitor in Reply-To.
  const usual = own.flatMap(({ replyTo }) => replyTo ?? []);
  const isForAnother = !isInSent && distinct(foreign(email.replyTo), usual).length > 0;
  const isOwn = from.length > 0 && foreign(from).length === 0 && !isForAnother;
  const author = distinct(email.replyTo?.length ? email.replyTo : from);
  const first = isOwn && foreign(to).length > 0 ? foreign(to) : author;
  return { to: first, cc: mode === 'reply-all' ? distinct(foreign([...to, ...cc]), first) : [] };
}
