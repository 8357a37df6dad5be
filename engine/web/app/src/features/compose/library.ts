// Templates and the images of signatures. Both are messages in the folder Templates, so they count
// towards the quota, and are backed up, exported and erased with the mail.

import { purposeOf, TEMPLATES } from '@/features/mail/folders';
import { checked, ensureMailbox, getMailboxes, jmap, ref, request } from '@/jmap';
import type { Email, GetResponse, SetResponse } from '@/jmap';

/** The keyword of a message that holds the images of a signature. */
const SIGNATURE = '$signature';
/** The most messages of one kind that are read, newest first. */
const LISTED_MAX = 500;

type Kind = 'template' | 'signature';

async function list<Key extends keyof Email>(kind: Kind, properties: Key[], account = '') {
  const folder = (await getMailboxes(account)).find((one) => purposeOf(one) === 'templates');
  if (!folder) return [];
  const filter = {
    inMailbox: folder.id,
    [kind === 'signature' ? 'hasKeyword' : 'notKeyword']: SIGNATURE,
  };
  const sort = [{ property: 'receivedAt', isAscending: false }];
  const results = await request([
    ['Email/query', { filter, sort, limit: LISTED_MAX }, 'query'],
    ['Email/get', { '#ids': ref('query', 'Email/query', '/ids'), properties }, 'found'],
  ]);
  return results.get<GetResponse<Pick<Email, 'id' | Key>>>('found').list;
}

export const listTemplates = () => list('template', ['subject']);
export const listSignatures = (account = '') => list('signature', ['attachments'], account);

/** Stores a message with the given properties. Without `$draft`, no composer takes it for its own. */
export async function addToLibrary(kind: Kind, email: object, account = '') {
  const folder = await ensureMailbox(TEMPLATES, null, account);
  const keywords = { $seen: true, ...(kind === 'signature' && { [SIGNATURE]: true }) };
  const create = { new: { ...email, keywords, mailboxIds: { [folder.id]: true } } };
  checked(await jmap<SetResponse>('Email/set', { create }));
}
