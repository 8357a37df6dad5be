// What the reader should know about the sender before reading.

import { useGet } from '@/api';
import { useAccess } from '@/app';
import { useT } from '@/i18n';
import { accountOf } from '@/jmap';
import { Alert, Button } from '@/ui';
import type { Body } from '../body';
import { actsAsOwner, apiNameOf } from '../rights';
import { isUnverified, verificationOf } from '../sender';
import { dismissWarning } from './senderActions';

const KINDS = ['brand', 'colleague', 'domain', 'forged', 'lookalike'];

/** Reads `KIND; claimed=VALUE; sender=VALUE`, whose values are percent-encoded. */
function impersonationOf(header: string) {
  const [kind, ...rest] = header.split(';').map((piece) => piece.trim());
  const values = new URLSearchParams(rest.join('&').replaceAll('+', '%2B'));
  const text = (name: string) => values.get(name)?.replace(/\p{Bidi_Control}/gu, '') ?? '';
  const [claimed, sender] = [text('claimed'), text('sender')];
  return { kind: KINDS.includes(kind) && claimed && sender ? kind : 'other', claimed, sender };
}

function Impersonation({ body, header }: { body: Body; header: string }) {
  const [t, { account: own, permissions }] = [useT(), useAccess()];
  const account = apiNameOf(accountOf(body.blobId), own);
  const { kind, ...values } = impersonationOf(header);
  const address = body.from?.[0]?.email.toLowerCase() ?? '';
  // An address with a wildcard, or without a local part, would stand for others too.
  const enabled =
    actsAsOwner(accountOf(body.blobId)) &&
    kind !== 'other' &&
    verificationOf(body) === 'verified' &&
    /^[^*]+@[^*]+$/.test(address);
  const params = { path: { account } };
  const policy = useGet('/accounts/{account}/filter', { params }, { enabled });
  if (enabled && policy.data?.no_warning.includes(address)) return null;
  const dismiss = enabled && permissions.change_filter && permissions.manager && (
    <Button small onPress={() => dismissWarning(account, address)}>
      {t('wm-fraud-dismiss')}
    </Button>
  );
  return (
    <Alert tone="danger" title={t('wm-fraud-title')} action={dismiss}>
      {t(`wm-fraud-${kind}`, values)} {t('wm-fraud-advice')}
    </Alert>
  );
}

export function Warnings({ body }: { body: Body }) {
  const t = useT();
  if (body.impersonation) return <Impersonation body={body} header={body.impersonation} />;
  return (
    isUnverified(body) && (
      <Alert tone="warning" title={t('wm-unverified-title')}>
        {t('wm-unverified')}
      </Alert>
    )
  );
}
