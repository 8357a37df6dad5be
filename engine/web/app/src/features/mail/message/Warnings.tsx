// What the reader should know about the sender before reading.

import { useT } from '@/i18n';
import { Alert } from '@/ui';
import type { Body } from '../body';
import { isUnverified } from '../sender';

const KINDS = ['brand', 'colleague', 'domain', 'lookalike'];

/** Reads `KIND; claimed=VALUE; sender=VALUE`, whose values are percent-encoded. */
function impersonationOf(header: string) {
  const [kind, ...rest] = header.split(';').map((piece) => piece.trim());
  const values = new URLSearchParams(rest.join('&').replaceAll('+', '%2B'));
  const text = (name: string) => values.get(name)?.replace(/\p{Bidi_Control}/gu, '') ?? '';
  const [claimed, sender] = [text('claimed'), text('sender')];
  return { kind: KINDS.includes(kind) && claimed && sender ? kind : 'other', claimed, sender };
}

export function Warnings({ body }: { body: Body }) {
  const t = useT();
  if (body.impersonation) {
    const { kind, ...values } = impersonationOf(body.impersonation);
    return (
      <Alert tone="danger" title={t('wm-fraud-title')}>
        {t(`wm-fraud-${kind}`, values)} {t('wm-fraud-advice')}
      </Alert>
    );
  }
  return (
    isUnverified(body) && (
      <Alert tone="warning" title={t('wm-unverified-title')}>
        {t('wm-unverified')}
      </Alert>
    )
  );
}
