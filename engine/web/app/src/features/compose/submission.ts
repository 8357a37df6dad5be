// Submissions (RFC 8621 §7). Both changes here are idempotent, so they can be repeated until their
// outcome is known.

import { ApiError } from '@/api';
import { translate } from '@/i18n';
import { accountOf, checked, JmapError, mailboxByRole, request, type SetResponse } from '@/jmap';
import { createStore } from '@/store';

/** The pauses between attempts. Together they outlast the election of a new leader. */
const BACKOFF_MS = [300, 1000, 2000, 3000, 5000, 5000, 10_000];

export interface RecipientStatus {
  smtpReply: string;
  delivered: 'queued' | 'yes' | 'no' | 'unknown';
  remoteHost?: string | null;
  nextAttemptAt?: string | null;
}

export interface Submission {
  id: string;
  emailId: string;
  sendAt: string;
  undoStatus: 'pending' | 'final' | 'canceled';
  deliveryStatus: Record<string, RecipientStatus> | null;
}

/** Whether a pending submission has returned from a backup, and waits for an operator. */
export const isRestored = ({ deliveryStatus }: Pick<Submission, 'deliveryStatus'>) =>
  Object.values(deliveryStatus ?? {}).some(({ smtpReply }) => smtpReply.startsWith('451 4.3.2'));

/** Whether a request may succeed if it is made again. */
export const isTransient = (error: unknown) =>
  error instanceof JmapError
    ? error.type.startsWith('server') || error.type === 'limit'
    : error instanceof ApiError && (error.status === 0 || error.status >= 500);

/** Repeats an idempotent task after transient errors. */
export async function retrying<T>(task: () => Promise<T>): Promise<T> {
  for (const pause of BACKOFF_MS) {
    try {
      return await task();
    } catch (error) {
      if (!isTransient(error)) throw error;
      await new Promise((resolve) => setTimeout(resolve, pause));
    }
  }
  return task();
}

/** The submissions that this page has cancelled lately. */
export const cancelled = createStore<string[]>([]);
const CANCELLED_MAX = 50;

/** Stops a message that the server holds. It becomes a draft, and moves to Drafts unless it `stays`. */
export function cancelSubmission(id: string, { stays = false } = {}) {
  return retrying(async () => {
    const drafts = await mailboxByRole('drafts', accountOf(id));
    const patch = { ...(!stays && { mailboxIds: { [drafts.id]: true } }), 'keywords/$draft': true };
    const update = { [id]: { undoStatus: 'canceled' } };
    const results = await request([
      ['EmailSubmission/set', { update, onSuccessUpdateEmail: { [id]: patch } }],
    ]);
    const response = results.get<SetResponse>(0);
    if (response.notUpdated?.[id]?.type === 'cannotUnsend') {
      throw new Error(translate('compose-too-late'));
    }
    checked(response);
    cancelled.set([...cancelled.get(), id].slice(-CANCELLED_MAX));
    results.get(0, 'Email/set');
  });
}
