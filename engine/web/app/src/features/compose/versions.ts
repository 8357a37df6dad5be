// A draft on the server. An email cannot change, so each save creates a version and then destroys
// the earlier ones. All versions have the same Message-ID, by which a save also finds those whose
// creation was never confirmed. Nothing is destroyed before its successor is known to exist.

import { checked, jmap, JmapError, mailboxByRole, ref, request } from '@/jmap';
import type { BodyPart, Call, Email, GetResponse, Results, SetResponse } from '@/jmap';
import { allRecipients, type Draft } from './draft';
import type { Submission } from './submission';

/** The most versions that one save removes. */
const VERSIONS_MAX = 50;

type Version = Pick<Email, 'id' | 'keywords' | 'messageId' | 'attachments'>;

function findCalls(mailbox: string, messageId: string, known: string | undefined): Call[] {
  const filter = { inMailbox: mailbox, header: ['Message-ID', messageId] };
  const sort = [{ property: 'receivedAt', isAscending: false }];
  const properties = ['keywords', 'messageId', 'attachments'];
  return [
    ['Email/query', { filter, sort, limit: VERSIONS_MAX }, 'query'],
    ['Email/get', { '#ids': ref('query', 'Email/query', '/ids'), properties }, 'found'],
    ['Email/get', { ids: known ? [known] : [], properties }, 'known'],
  ];
}

function found(results: Results, messageId: string): Version[] {
  const list = (tag: string) => results.get<GetResponse<Version>>(tag).list;
  // The filter matches a part of the header. The known version may have been sent meanwhile.
  const same = list('found').filter((one) => one.messageId?.[0] === messageId);
  const known = list('known').filter(({ keywords }) => keywords.$draft);
  return [...same, ...known.filter(({ id }) => !same.some((one) => one.id === id))];
}

/** Lists the versions of a draft, newest first. */
export async function findVersions(messageId: string, known?: string) {
  const drafts = await mailboxByRole('drafts');
  return found(await request(findCalls(drafts.id, messageId, known)), messageId);
}

/** Creates a version. Returns its ID, its attachments, and the versions that it replaces. */
export async function createVersion(email: object, messageId: string, known?: string) {
  const drafts = await mailboxByRole('drafts');
  const results = await request([
    ...findCalls(drafts.id, messageId, known),
    ['Email/set', { create: { draft: { ...email, mailboxIds: { [drafts.id]: true } } } }, 'set'],
    ['Email/get', { ids: ['#draft'], properties: ['attachments'] }, 'new'],
  ]);
  checked(results.get<SetResponse>('set'));
  const [created] = results.get<GetResponse<{ id: string; attachments: BodyPart[] }>>('new').list;
  if (!created) throw new JmapError({ type: 'serverFail' });
  return { ...created, earlier: found(results, messageId) };
}

export async function destroyVersions(versions: { id: string }[]) {
  if (versions.length > 0) await jmap('Email/set', { destroy: versions.map(({ id }) => id) });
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
  const sent = await mailboxByRole('sent');
  const envelope = {
    mailFrom: { email: draft.from.email, parameters: hold },
    rcptTo: allRecipients(draft).map(({ email }) => ({ email })),
  };
  const send = { emailId, identityId: draft.identityId, envelope, idempotencyKey: emailId };
  const filed = { mailboxIds: { [sent.id]: true }, 'keywords/$draft': null };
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
