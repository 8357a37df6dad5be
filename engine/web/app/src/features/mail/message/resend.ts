// The mail that is sent about a message without the composer: its receipt, and its redirection.

import { identityFor } from '@/features/compose/addressing';
import type { Identity } from '@/features/compose/draft';
import { retrying } from '@/features/compose/submission';
import { translate } from '@/i18n';
import { accountOf, checked, jmap, JmapError } from '@/jmap';
import type { Address, GetResponse, SetError, SetResponse } from '@/jmap';
import { toast } from '@/ui';
import type { Body } from '../body';

const DISPLAYED = {
  actionMode: 'manual-action',
  sendingMode: 'mdn-sent-manually',
  type: 'displayed',
};

/** The identity that a message was sent to, so that no other address of the user is revealed. */
export async function addressedIdentity({ blobId, envelopeTo, to, cc, from }: Body) {
  const accountId = accountOf(blobId);
  const { list } = await jmap<GetResponse<Identity>>('Identity/get', { accountId });
  const envelope = [{ name: null, email: envelopeTo?.replace(/[<>]/g, '') ?? '' }];
  const identity = identityFor(list, [envelope, to, cc, from]) ?? list.at(0);
  if (!identity) throw new Error(translate('wm-no-identity'));
  return identity;
}

export async function sendReceipt(forEmailId: string, body: Body) {
  const { id: identityId, email: address } = await addressedIdentity(body);
  const receipt = {
    ...{ forEmailId, disposition: DISPLAYED },
    subject: translate('wm-receipt-subject', { subject: body.subject ?? '' }),
    textBody: `${translate('wm-receipt-text', { address })}\n`,
  };
  const { notSent } = await jmap<{ notSent: { receipt: SetError } | null }>('MDN/send', {
    ...{ identityId, send: { receipt } },
    onSuccessUpdateEmail: { '#receipt': { 'keywords/$mdnsent': true } },
  });
  if (notSent && notSent.receipt.type !== 'mdnAlreadySent') throw new JmapError(notSent.receipt);
  toast(translate(notSent ? 'wm-receipt-answered' : 'wm-receipt-sent'));
}

interface Redirection {
  emailId: string;
  redirect: 'keepFrom' | 'replaceFrom';
  idempotencyKey: string;
}

export async function redirect(redirection: Redirection, from: Identity, to: Address[]) {
  const envelope = { mailFrom: { email: from.email }, rcptTo: to.map(({ email }) => ({ email })) };
  const create = { one: { ...redirection, identityId: from.id, envelope } };
  await retrying(async () => checked(await jmap<SetResponse>('EmailSubmission/set', { create })));
}
