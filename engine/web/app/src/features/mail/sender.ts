// What this server found out about the sender of a message when it arrived.

import type { Body } from './body';

type Evidence = Pick<Body, 'from' | 'results' | 'spamStatus' | 'verifiedDomain'>;

/** Quoted strings and comments, whose text the sender may have chosen (RFC 8601 §2.2). */
const FREE_TEXT = /"(?:[^"\\]|\\.)*"|\([^()]*\)/g;

/**
 * `unchecked`: the filter did not examine it. `indirect`: a domain confirmed the message, but not
 * the domain of its From address.
 */
export function verificationOf({ from, results, spamStatus, verifiedDomain }: Evidence) {
  // The server's own results come first, and only mail that it has filtered has them.
  const own = spamStatus ? results?.[0]?.replace(FREE_TEXT, '') : undefined;
  if (!own) return 'unchecked';
  if (/;\s*dmarc=fail\b/.test(own)) return 'failed';
  if (/;\s*(dmarc|auth)=pass\b/.test(own)) return 'verified';
  if (!verifiedDomain) return 'failed';
  const [author, other] = [from?.[0]?.email.replace(/.*@/, '') ?? '', verifiedDomain].map(
    (domain) => `.${domain.trim().toLowerCase()}`,
  );
  return author.endsWith(other) || other.endsWith(author) ? 'verified' : 'indirect';
}

export const isUnverified = (body: Evidence) => verificationOf(body) === 'failed';
