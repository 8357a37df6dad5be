// What stands between Send and the server: the questions before, and the explanation of a refusal.

import { errorText, translate, type Format } from '@/i18n';
import { accountOf, JmapError, knownSession, maySendFrom } from '@/jmap';
import { confirm } from '@/ui';
import { isValid } from './addresses';
import { allRecipients, isSignatureImage, mentionsAttachment, type Draft } from './draft';
import { htmlToText } from './html';
import type { Conflict } from './versions';

/** The addresses that an error names. */
export function refusedRecipients(error: unknown): string[] {
  const list = error instanceof JmapError ? error.details.invalidRecipients : undefined;
  return Array.isArray(list)
    ? list.map((one) => String(one).replace(/^<|>$/g, '').toLowerCase())
    : [];
}

/** Explains why a draft was not saved or not sent. */
export function explain(
  error: unknown,
  draft: Pick<Draft, 'from'> & Partial<Draft>,
  f: Format,
): string {
  if (!(error instanceof JmapError)) return errorText(error);
  if (!maySendFrom(accountOf(draft.identityId)))
    return translate('compose-revoked', { address: draft.from.email });
  const { type, description: reason, details } = error;
  switch (type) {
    case 'invalidRecipients':
      return translate('compose-refused-recipients', {
        list: f.list(refusedRecipients(error)),
        reason,
      });
    case 'tooLarge': {
      const limit = knownSession()?.maxSizeUpload ?? 0;
      // A recipient's domain may have a lower limit, which only the reply names.
      return translate('compose-too-large', {
        limit: f.size(Number(details.maxSize ?? limit)),
        reason,
      });
    }
    case 'overQuota':
      return translate(accountOf(draft.identityId) ? 'compose-shared-full' : 'compose-over-quota');
    case 'tooManyRecipients':
      return translate('compose-too-many-recipients', { max: Number(details.maxRecipients) });
    case 'forbiddenFrom':
    case 'forbiddenMailFrom':
      return translate('compose-forbidden-from', { address: draft.from.email, reason });
    case 'rateLimit':
      return translate('compose-rate-limit', { reason });
    case 'alreadyExists':
    case 'invalidEmail':
      return translate('compose-refused', { reason });
    default:
      return errorText(error);
  }
}

/** The error in the recipients of a draft, if there is one. */
export function recipientsError(draft: Draft, f: Format) {
  const all = allRecipients(draft);
  const invalid = all.filter((one) => !isValid(one)).map(({ email }) => email);
  if (all.length === 0) return translate('compose-no-recipients');
  if (invalid.length === 0) return undefined;
  return translate('compose-invalid-recipients', { list: f.list(invalid), count: invalid.length });
}

/** The images of the signature, and those that a reply quotes, do not count as attachments. */
function hasAttachment({ attachments, answers }: Draft) {
  const isForward = answers?.mode === 'forward';
  return attachments.some(
    ({ cid, isQuoted }) => !cid || (!isSignatureImage({ cid }) && (isForward || !isQuoted)),
  );
}

/** Asks about an empty subject and a forgotten attachment. Returns the one that the user will fix. */
export async function omission(view: Window, draft: Draft) {
  const ask = (title: string, body: string) =>
    confirm({
      ...{ title, body },
      action: translate('compose-send-anyway'),
      cancel: translate('compose-go-back'),
    });
  const text = draft.isHtml ? htmlToText(view, draft.body) : draft.body;
  const isForgotten = !hasAttachment(draft) && mentionsAttachment(draft.subject, text);
  if (!draft.subject.trim()) {
    const [title, body] = [translate('compose-no-subject'), translate('compose-no-subject-body')];
    if (!(await ask(title, body))) return 'subject';
  }
  if (isForgotten) {
    const [title, body] = [translate('compose-forgotten'), translate('compose-forgotten-body')];
    if (!(await ask(title, body))) return 'attachment';
  }
  return undefined;
}

/** Asks before a draft is sent that has been sent elsewhere, or may have been. */
export async function isResendAgreed(conflict?: Conflict) {
  if (!conflict || conflict === 'changed') return true;
  return confirm({
    title: translate('compose-resend'),
    body: translate(`compose-conflict-${conflict}`),
    action: translate('compose-send-anyway'),
    cancel: translate('compose-go-back'),
  });
}
