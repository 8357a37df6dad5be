import { api, call } from '@/api';
import { useT } from '@/i18n';
import { Form, useForm } from '@/ui';
import {
  checkRepeated,
  CurrentPassword,
  LoginHint,
  newPassword,
  NewPasswordFields,
  of,
  PASSWORD_ERRORS,
} from './fields';

export interface RequiredProps {
  account: string;
  /** The password that the user has just typed. Without it, the form asks for it. */
  password?: string;
  onDone: (password?: string) => void;
}

/** The step of a sign-in in which the user must replace the password. */
export default function RequiredPassword({ account, password: typed, onDone }: RequiredProps) {
  const t = useT();
  const form = useForm({
    initial: { ...newPassword, current_password: typed ?? '' },
    validate: checkRepeated,
    fields: PASSWORD_ERRORS,
    guard: false,
    async submit({ password, current_password }) {
      const body = { password, current_password };
      await call(api.PUT('/accounts/{account}/password', { ...of(account), body }), {
        refresh: false,
      });
      return password;
    },
    onDone,
  });
  return (
    <Form form={form} submit={t('creds-change-password')}>
      <LoginHint login={account} />
      {!typed && <CurrentPassword form={form} autoFocus />}
      <NewPasswordFields form={form} autoFocus={Boolean(typed)} />
    </Form>
  );
}
