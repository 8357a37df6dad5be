// The hold on an account's outgoing mail, and the confirmation of an honest mailing.

import { api, call, useGet, type Schemas } from '@/api';
import { useIsOnlyMember } from '@/app';
import { useT } from '@/i18n';
import { Alert, Form, Stack, TextField, useForm } from '@/ui';
import type { ReactNode } from 'react';

/** Shows nothing unless the account is held. */
export function Hold({ account, children }: { account: string; children?: ReactNode }) {
  const t = useT();
  // A hold on a team is for its administrators to deal with.
  const enabled = !useIsOnlyMember();
  const sender = useGet('/senders/{account}', { params: { path: { account } } }, { enabled }).data;
  if (!sender?.hold) return null;
  const canConfirm = sender.proof === 'login' || sender.proof === 'code';
  return (
    <Alert tone="warning" title={t('limits-held')}>
      <Stack gap="s">
        {sender.hold.reason && <span>{sender.hold.reason}</span>}
        <span>{t(`hold-help-${sender.proof ?? 'operator'}`)}</span>
        {children}
        {canConfirm && <Confirmation sender={sender} />}
      </Stack>
    </Alert>
  );
}

function Confirmation({ sender }: { sender: Schemas['Sender'] }) {
  const t = useT();
  const form = useForm({
    initial: { code: '' },
    guard: false,
    submit: ({ code }) =>
      call(
        api.POST('/senders/{account}/confirm', {
          params: { path: { account: sender.username } },
          body: { code, since_ms: sender.hold?.since_ms },
        }),
      ),
    success: t('hold-confirmed'),
  });
  return (
    <Form form={form} submit={t('hold-confirm')}>
      {sender.proof === 'code' && (
        <TextField
          {...form.field('code')}
          label={t('creds-code')}
          help={t('creds-code-help')}
          autoComplete="one-time-code"
          mono
          required
        />
      )}
    </Form>
  );
}
