// A draft on the server. An email cannot change, so each save creates a version and then destroys
// the earlier ones.
//
// Invariants:
// - Nothing is destroyed before its successor is known to exist.
// - A composer destroys only the versions that it has shown or written.
// - A save looks for other versions after it has created its own. Of two composers that save or send
//   at the same moment, at least one therefore notices the other.

import { accountOf, checked, jmap, JmapError, mailboxByRole, ref, request } from '@/jmap';
import type { BodyPart, Call, Email, GetResponse, SetResponse } from '@/jmap';
import { authorKeyword } from './authors';
import { allRecipients, type Draft } from './draft';
import { draftIdOf } from './messageIds';
import type { Submission } from './submission';

/** The most versions that are remembered, and that one save removes. */
const VERSIONS_MAX = 50;
/** How often a removal is tried on condition that no email has changed. */
const GUARDED_MAX = 2;
const PROPERTIES = ['keywords', 'mailboxIds', 'messageId', 'sentAt', 'attachments'] as const;

type Version = Pick<Email, 'id' | (typeof PROPERTIES)[number]>;

/** What another tab, device or mail program has done to a draft. */
export type Conflict = 'changed' | 'sent' | 'gone';

/** The versions that belong to one composer. */
export interface History {
  /** The emails that it has shown or written, the current one last. */
  ids: string[];
  /** The `Date` of each creation that was never confirmed, in seconds since 1970. */
  attempts: number[];
}

interface Survey {
  own: Version[];
  /** The versions of others in Drafts and in Sent, the newest first. */
  others: Version[];
  conflict?: Conflict;
  /** The state of the emails. */
  state: string;
}

/** Appends to a list of a history. */
export const appended = <T>(list: T[], ...more: T[]) => [...list, ...more].slice(-VERSIONS_MAX);

const folderOf = ({ identityId }: Draft, role: 'drafts' | 'sent') =>
  mailboxByRole(role, accountOf(identityId));

/** Runs `first`, and lists the versions in the same request. A new version is not listed. */
async function surveyAfter(first: Call[], draft: Draft, history: History) {
  const { messageId, origin } = draft;
  const [drafts, sent] = await Promise.all([folderOf(draft, 'drafts'), folderOf(draft, 'sent')]);
  const [draftId, properties] = [draftIdOf(messageId), PROPERTIES];
  const any = (...conditions: object[]) => ({ operator: 'OR', conditions });
  const named = (text: string) => ({ header: ['Message-ID', text] });
  const isNamed = any(named(draftId), named(origin?.messageId ?? draftId));
  const find = (inMailbox: string): Call[] => {
    const filter = { operator: 'AND', conditions: [{ inMailbox }, isNamed] };
    const ids = ref(`in-${inMailbox}`, 'Email/query', '/ids');
    return [
      ['Email/query', { filter, limit: VERSIONS_MAX }, `in-${inMailbox}`],
      ['Email/get', { '#ids': ids, properties }, inMailbox],
    ];
  };
  // A message moves from Drafts to Sent, so in this order it cannot be missed.
  const known: Call = ['Email/get', { ids: history.ids, properties }, 'known'];
  const results = await request([...first, known, ...find(drafts.id), ...find(sent.id)]);
  const got = (tag: string) => results.get<GetResponse<Version>>(tag);
  const createdId = first.length > 0 && results.get<SetResponse>(0).created?.draft.id;
  const isSent = (one: Version) => one.mailboxIds[sent.id] && !one.keywords.$draft;
  const isDraft = ({ mailboxIds, keywords }: Version) =>
    mailboxIds[drafts.id] || (keywords.$draft && origin && mailboxIds[origin.mailboxId]);
  // The filter matches any part of the header.
  const found = [...got(drafts.id).list, ...got(sent.id).list].filter(
    (one) => one.id !== createdId && draftIdOf(one.messageId?.[0] ?? '') === draftId,
  );
  const shown = got('known').list.filter((one) => isDraft(one) && !isSent(one));
  const isGone = history.ids.length > 0 && !shown.some(({ id }) => id === history.ids.at(-1));
  const unknown = found.filter((one) => isDraft(one) && !history.ids.includes(one.id));
  // A mail program that has replaced the current version may have kept its Message-ID and Date.
  const isAttempt = (one: Version) =>
    !isGone &&
    one.messageId?.[0] === messageId &&
    history.attempts.includes(Date.parse(one.sentAt ?? '') / 1000);
  const others = [...unknown.filter((one) => !isAttempt(one)), ...found.filter(isSent)];
  const trace = others.length > 0 ? 'changed' : isGone ? 'gone' : undefined;
  const survey: Survey = {
    ...{ own: [...shown, ...unknown.filter(isAttempt)], others, state: got('known').state },
    conflict: others.some(isSent) ? 'sent' : trace,
  };
  return { results, survey };
}

/** Lists the versions of a draft. */
export const findVersions = async (draft: Draft, history: History) =>
  (await surveyAfter([], draft, history)).survey;

/** Creates a version. Returns its ID, its attachments, and all other versions. */
export async function createVersion(email: object, draft: Draft, history: History) {
  if (!accountOf(draft.identityId)) return createWith({}, email, draft, history);
  try {
    return await createWith({ [authorKeyword()]: true }, email, draft, history);
  } catch (error) {
    // The text matters more than the name of its author.
    if (!(error instanceof JmapError && error.type === 'tooManyKeywords')) throw error;
    return createWith({}, email, draft, history);
  }
}

async function createWith(author: object, email: object, draft: Draft, history: History) {
  const drafts = await folderOf(draft, 'drafts');
  const keywords = { $draft: true, $seen: true, ...author };
  const calls: Call[] = [
    ['Email/set', { create: { draft: { ...email, keywords, mailboxIds: { [drafts.id]: true } } } }],
    ['Email/get', { ids: ['#draft'], properties: ['attachments'] }],
  ];
  const { results, survey } = await surveyAfter(calls, draft, history);
  checked(results.get<SetResponse>(0));
  const [created] = results.get<GetResponse<{ id: string; attachments: BodyPart[] }>>(1).list;
  if (!created) throw new JmapError({ type: 'serverFail' });
  return { ...created, survey };
}

/**
 * Destroys the composer's versions in a survey. The author of the one that it has opened may have
 * sent that since. It is then kept, and `sent` is returned.
 */
export async function destroyVersions(survey: Survey, draft: Draft) {
  let [{ own, state }, isSent] = [survey, false];
  for (let attempt = 0; own.length > 0; attempt++) {
    const ids = own.map(({ id }) => id);
    const isShared = own.some((one) => one.messageId?.[0] !== draft.messageId);
    const ifInState = isShared && attempt < GUARDED_MAX ? state : null;
    try {
      await jmap('Email/set', { destroy: ids, ifInState });
      break;
    } catch (error) {
      if (!(ifInState && error instanceof JmapError && error.type === 'stateMismatch')) throw error;
      const again = await findVersions(draft, { ids, attempts: [] });
      [own, state, isSent] = [again.own, again.state, again.conflict === 'sent'];
    }
  }
  return isSent ? 'sent' : undefined;
}

/** What is needed to repeat a submission exactly. */
export interface Sending {
  /** The version that is sent. Its ID is also the idempotency key. */
  emailId: string;
  /** The parameter of RFC 4865 that delays it, if any. */
  hold: { HOLDFOR: string } | { HOLDUNTIL: string } | null;
  /** When the user pressed Send, in ms since 1970. */
  since: number;
}

/**
 * Submits a version and files it in Sent. A refusal is returned, and means that nothing was sent.
 * After an error the outcome is unknown.
 */
export async function submit(draft: Draft, { emailId, hold }: Sending) {
  const sent = await folderOf(draft, 'sent');
  const envelope = {
    mailFrom: { email: draft.from.email, parameters: hold },
    rcptTo: allRecipients(draft).map(({ email }) => ({ email })),
  };
  const send = { emailId, identityId: draft.identityId, envelope, idempotencyKey: emailId };
  const filed = {
    mailboxIds: { [sent.id]: true },
    'keywords/$draft': null,
    ...(accountOf(emailId) && { [`keywords/${authorKeyword()}`]: null }),
  };
  const results = await request([
    ['EmailSubmission/set', { create: { send }, onSuccessUpdateEmail: { '#send': filed } }],
  ]);
  const { created, notCreated } = results.get<SetResponse<Submission>>(0);
  if (!created) return new JmapError(notCreated?.send ?? { type: 'serverFail' });
  // If the filing has failed, a repetition makes up for it.
  results.get(0, 'Email/set');
  return created.send;
}

/** Whether the server knows of a submission of an email. */
export async function isSubmitted(emailId: string) {
  const filter = { emailIds: [emailId] };
  return (await jmap<{ ids: string[] }>('EmailSubmission/query', { filter })).ids.length > 0;
}
