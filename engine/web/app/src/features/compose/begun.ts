// Finds the saved drafts that already answer a message or its conversation.

import type { Body } from '@/features/mail/body';
import { getMailboxes, jmap, ref, request, type Email, type GetResponse } from '@/jmap';
import { colleagueOf, isOwnDraft } from './authors';
import { wellFormed } from './content';

/** The most drafts that are looked at. */
const DRAFTS_MAX = 20;

export interface Begun {
  /** The IDs of the user's own replies to this very message, the newest first. */
  own: string[];
  /** The authors of other replies in the conversation. An unknown one is an empty string. */
  colleagues: string[];
}

/** `account` is the one in which a reply to the email would be kept. */
export async function begunReplies(emailId: string, account: string): Promise<Begun> {
  const [folders, { list }] = await Promise.all([
    getMailboxes(account),
    jmap<GetResponse<Email>>('Email/get', {
      ids: [emailId],
      properties: ['messageId', 'references'],
    }),
  ]);
  const inMailbox = folders.find(({ role }) => role === 'drafts')?.id;
  const [messageId] = wellFormed(list[0]?.messageId ?? null);
  if (!inMailbox || !messageId) return { own: [], colleagues: [] };
  const [firstId = messageId] = wellFormed(list[0].references);
  const related = [{ header: ['In-Reply-To', messageId] }, { header: ['References', firstId] }];
  const conditions = [
    { inMailbox, hasKeyword: '$draft' },
    { operator: 'OR', conditions: related },
  ];
  const query = {
    filter: { operator: 'AND', conditions },
    sort: [{ property: 'receivedAt', isAscending: false }],
    limit: DRAFTS_MAX,
  };
  const properties = ['keywords', 'inReplyTo', 'references', 'protection'];
  const results = await request([
    ['Email/query', query],
    ['Email/get', { '#ids': ref(0, 'Email/query', '/ids'), properties, unwrap: true }],
  ]);
  const answersIt = ({ inReplyTo }: Email) => inReplyTo?.includes(messageId);
  // The filter matches any part of a field. A forward has References, but no In-Reply-To.
  const replies = results
    .get<GetResponse<Email & Pick<Body, 'protection'>>>(1)
    .list.filter((one) => answersIt(one) || (one.inReplyTo && one.references?.includes(firstId)));
  const others = replies.filter((one) => !isOwnDraft(one));
  // The composer cannot read a draft that a mail app has encrypted, and would replace it.
  const readable = replies.filter(({ protection }) => protection !== 'encrypted');
  return {
    own: readable.filter((one) => isOwnDraft(one) && answersIt(one)).map(({ id }) => id),
    colleagues: [...new Set(others.map((one) => colleagueOf(one) ?? ''))],
  };
}
