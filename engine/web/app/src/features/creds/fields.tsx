// The fields and dialogs that several credential forms share.

import { useGet, type Schemas } from '@/api';
import { translate, useT } from '@/i18n';
import { Dialog, Form, PasswordField, TextField, useForm, type FormState } from '@/ui';
import type { ReactNode } from 'react';

export type Status = Schemas['CredentialStatus'];
export interface AccountProps {
  account: string;
}
export type StatusProps = AccountProps & { status: Status };

export const of = (account: string) => ({ params: { path: { account } } });
export const date = (ms: number | null | undefined) => (ms == null ? null : new Date(ms));

/** Puts the refusals of a password beside its field. */
export const PASSWORD_ERRORS = Object.fromEntries(
  [
    'too-short',
    'too-long',
    'no-letter',
    'no-digit',
    'control-character',
    'is-username',
    'common',
    'predictable',
  ].map((rule) => [`password-${rule}`, 'password' as const]),
);

interface NewPassword {
  password: string;
  again: string;
}
export const newPassword: NewPassword = { password: '', again: '' };
export const checkRepeated = ({ password, again }: NewPassword) => ({
  again: again !== '' && again !== password && translate('creds-mismatch'),
});

/** Tells a password manager which login a password belongs to. */
export const LoginHint = ({ login }: { login: string }) => (
  <input type="text" autoComplete="username" value={login} readOnly hidden />
);

export function NewPasswordFields({
  form,
  autoFocus,
}: {
  form: Pick<FormState<NewPassword>, 'field'>;
  autoFocus?: boolean;
}) {
  const t = useT();
  return (
    <>
      <PasswordField
        {...form.field('password')}
        label={t('creds-new-password')}
        help={t('creds-password-rules')}
        autoComplete="new-password"
        autoFocus={autoFocus}
        required
      />
      <PasswordField
        {...form.field('again')}
        label={t('creds-new-password-again')}
        autoComplete="new-password"
        required
      />
    </>
  );
}

/** A session that began without a password confirms a change by its recent sign-in instead. */
export function CurrentPassword({
  form,
  autoFocus,
}: {
  form: Pick<FormState<{ current_password: string }>, 'field'>;
  autoFocus?: boolean;
}) {
  const t = useT();
  const method = useGet('/session', {}).data?.method;
  if (method === 'passkey' || method === 'openid') return null;
  return (
    <PasswordField
      {...form.field('current_password')}
      label={t('creds-current-password')}
      autoFocus={autoFocus}
      required
    />
  );
}

/** A code of the second factor. */
export function CodeField({ form }: { form: Pick<FormState<{ code: string }>, 'field'> }) {
  const t = useT();
  return (
    <TextField
      {...form.field('code')}
      label={t('creds-code')}
      help={t('creds-code-help')}
      autoComplete="one-time-code"
      mono
      required
    />
  );
}

/** Asks for the user's password before a change that needs no other input. */
export function PasswordDialog(props: {
  title: string;
  action: string;
  children: ReactNode;
  /** Whether a code of the second factor is needed too. */
  withCode?: boolean;
  submit: (body: { current_password: string; code?: string }) => Promise<unknown>;
  success?: string;
  onClose: () => void;
}) {
  const { title, action, children, withCode, submit, success, onClose } = props;
  const form = useForm({
    initial: { current_password: '', code: '' },
    submit: (body) => submit(withCode ? body : { current_password: body.current_password }),
    success,
    onDone: onClose,
    guard: false,
  });
  return (
    <Dialog title={title} onClose={onClose}>
      <p>{children}</p>
      <Form form={form} submit={action} onCancel={onClose} danger>
        <CurrentPassword form={form} autoFocus />
        {withCode && <CodeField form={form} />}
      </Form>
    </Dialog>
  );
}
