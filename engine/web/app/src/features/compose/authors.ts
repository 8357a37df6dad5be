// Whose draft it is, in a mailbox that several people write from.
//
// A draft in a shared account has a keyword that names its author. Unlike a header field, a keyword
// cannot reach the recipients, whichever program sends the draft.

import { accountOf, knownSession, type Email } from '@/jmap';

const PREFIX = 'draft-by:';
/** The server's limit. */
const KEYWORD_MAX_BYTES = 100;

/** The keyword of the user's drafts. `=` escapes what a keyword cannot hold (RFC 8621 §4.1.1). */
export function authorKeyword() {
  const bytes = new TextEncoder().encode(knownSession()?.username.toLowerCase());
  const letters = Array.from(bytes, (byte) => {
    const letter = String.fromCharCode(byte);
    return /[\w@.-]/.test(letter) ? letter : `=${byte.toString(16).padStart(2, '0')}`;
  });
  return (PREFIX + letters.join('')).slice(0, KEYWORD_MAX_BYTES);
}

type Stored = Pick<Email, 'id' | 'keywords'>;

const keywordOf = ({ keywords }: Stored) =>
  Object.keys(keywords).find((keyword) => keyword.startsWith(PREFIX));

/** A draft without the keyword comes from the mailbox's owner, or from a mail app. */
export function isOwnDraft(draft: Stored) {
  const keyword = keywordOf(draft);
  return keyword ? keyword === authorKeyword() : !accountOf(draft.id);
}

/** The address of the colleague who has written a draft, if that is known. */
export function colleagueOf(draft: Stored) {
  const escaped = isOwnDraft(draft) ? undefined : keywordOf(draft)?.slice(PREFIX.length);
  // Unlike `decodeURIComponent`, this bears a keyword that was cut in the middle of a letter.
  return escaped && [...new URLSearchParams(escaped.replaceAll('=', '%')).keys()][0];
}
