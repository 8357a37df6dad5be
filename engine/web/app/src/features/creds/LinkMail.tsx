// What has become of the mail with an invitation, a reset link or a confirmation link.

import { api, call, useGet, type Schemas } from '@/api';
import { Phrase } from '@/features/phrases/phrase';
import { useT } from '@/i18n';
import { Alert, Button, Code, Dialog, Form, Loaded, TextField, toast, useForm } from '@/ui';
import { useState, type ReactNode } from 'react';
import { of, type AccountProps } from './fields';

type Link = Schemas['PendingLink'];

/** The interval at which mail is watched until its first delivery attempt. */
const WATCH_INTERVAL_MS = 2000;

const awaitsAttempt = (link?: Link | null) =>
  link?.delivery?.state === 'waiting' && !link.delivery.problem;

/** Reads the credentials of an account, and again while the mail with a link is under way. */
export function useCredentials(account: string) {
  const { data } = useGet('/accounts/{account}/credentials', of(account));
  const links = [data?.invitation, data?.pending_recovery_address, data?.password_reset];
  const refetchInterval = links.some(awaitsAttempt) && WATCH_INTERVAL_MS;
  return useGet('/accounts/{account}/credentials', of(account), { refetchInterval });
}

/** The message for the `class` of a failure. */
export const causeOf = (kind?: string | null) =>
  kind && kind !== 'other' ? `log-cause-${kind}` : undefined;

/** Says why the mail with a link has failed or is delayed. It shows nothing otherwise. */
export function LinkProblem(props: {
  link?: Link | null;
  kind: 'invitation' | 'reset' | 'confirmation';
  action?: ReactNode;
}) {
  const t = useT();
  const problem = props.link?.delivery?.problem;
  if (!problem) return null;
  const state = props.link?.delivery?.state === 'failed' ? 'failed' : 'delayed';
  const cause = causeOf(problem.class);
  return (
    <Alert
      tone={state === 'failed' ? 'danger' : 'warning'}
      title={t(`creds-${props.kind}-${state}`, { address: props.link?.sent_to ?? '' })}
      action={props.action}
    >
      <p>{cause ? t(cause) : <Phrase of={problem.phrase} />}</p>
      {problem.reply && (
        <Code>
          <bdi>{problem.reply}</bdi>
        </Code>
      )}
    </Alert>
  );
}

function InviteForm(props: AccountProps & { initial: string; onClose: () => void }) {
  const t = useT();
  const form = useForm({
    initial: { to: props.initial },
    fields: { 'undeliverable-address': 'to' },
    async submit({ to }) {
      const body = { to: to.trim() };
      await call(api.POST('/accounts/{account}/invitation', { ...of(props.account), body }));
      toast(t('creds-mail-sent', { addresses: body.to }));
    },
    onDone: props.onClose,
  });
  return (
    <Form form={form} submit={t('creds-send')} onCancel={props.onClose}>
      <TextField
        {...form.field('to')}
        label={t('creds-invite-to')}
        help={t('creds-send-again-help')}
        type="email"
        required
        autoFocus
      />
    </Form>
  );
}

function InviteDialog({ account, onClose }: AccountProps & { onClose: () => void }) {
  const t = useT();
  const query = useGet('/accounts/{account}/credentials', of(account));
  return (
    <Dialog title={t('creds-send-again-title')} onClose={onClose}>
      <Loaded query={query}>
        {({ invitation }) => (
          <InviteForm account={account} initial={invitation?.sent_to ?? ''} onClose={onClose} />
        )}
      </Loaded>
    </Dialog>
  );
}

/** A button that replaces the invitation, after a chance to correct its address. */
export function InviteAgain({ account }: AccountProps) {
  const t = useT();
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button small onPress={() => setOpen(true)}>
        {t('creds-send-again')}
      </Button>
      {isOpen && <InviteDialog account={account} onClose={() => setOpen(false)} />}
    </>
  );
}
