// Deleting an email does not stop its submission (RFC 8621 §7.5), so the webmail cancels that first.

import { translate } from '@/i18n';
import { accountOf, maySendFrom, onChange, ref, request, sharedAccounts } from '@/jmap';
import type { Email, GetResponse, Mailbox } from '@/jmap';
import { confirm } from '@/ui';
import { cancelSubmission, type Submission } from './submission';

/** The most pending submissions that are read. */
const PENDING_MAX = 500;

type Pending = Pick<Submission, 'id' | 'emailId'>;

/** The emails of each account that wait to be sent. Deleting other mail then needs no request. */
const known = new Map<string, Set<string>>();

async function readPending(accountId: string) {
  const ids = ref(0, 'EmailSubmission/query', '/ids');
  const emailIds = ref(1, 'EmailSubmission/get', '/list/*/emailId');
  const results = await request([
    ['EmailSubmission/query', { accountId, filter: { undoStatus: 'pending' }, limit: PENDING_MAX }],
    ['EmailSubmission/get', { '#ids': ids, properties: ['emailId'] }],
    ['Email/get', { '#ids': emailIds, properties: ['mailboxIds'] }],
  ]);
  const { list } = results.get<GetResponse<Pending>>(1);
  known.set(accountId, new Set(list.map(({ emailId }) => emailId)));
  return { list, emails: results.get<GetResponse<Email>>(2).list };
}

/** The first reading leaves the network to the list of messages for this long. */
const FIRST_READ_MS = 1000;

/** Keeps track of the pending submissions. Returns what ends that. */
export function watchPending() {
  const read = (account: string) =>
    void (maySendFrom(account) && readPending(account).catch(() => undefined));
  let stop: (() => void) | undefined;
  const timer = setTimeout(() => {
    stop = onChange(['EmailSubmission'], read, { shared: true });
    ['', ...(sharedAccounts.get()?.keys() ?? [])].forEach(read);
  }, FIRST_READ_MS);
  return () => (clearTimeout(timer), stop?.());
}

/** Whether one of these emails is known to wait for its time. */
export const isAnyPending = (ids: string[]) => ids.some((id) => known.get(accountOf(id))?.has(id));

/**
 * Cancels the sending of emails, or of those in a folder, before they are deleted. Returns false if
 * the user declines.
 */
export async function cancelBeforeDeleting(deleted: string[] | Mailbox) {
  const account = accountOf(Array.isArray(deleted) ? deleted[0] : deleted.id);
  if (!maySendFrom(account)) return true;
  const { list, emails } = await readPending(account);
  const affected = emails.filter(({ id, mailboxIds }) =>
    Array.isArray(deleted) ? deleted.includes(id) : mailboxIds[deleted.id],
  );
  const pending = list.filter(({ emailId }) => affected.some(({ id }) => id === emailId));
  if (pending.length === 0) return true;
  const isAgreed = await confirm({
    title: translate('delivery-delete-title', { count: pending.length }),
    body: translate('delivery-delete-body'),
    action: translate('delivery-delete'),
    cancel: translate('compose-go-back'),
    danger: true,
  });
  if (isAgreed) for (const { id } of pending) await cancelSubmission(id, { stays: true });
  return isAgreed;
}
