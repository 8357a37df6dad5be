// The first step of the first start: the link from the console creates the operator.

import { api, call } from '@/api';
import { useT } from '@/i18n';
import { Form, PublicPage, TextField, useForm } from '@/ui';
import { checkRepeated, newPassword, NewPasswordFields, PASSWORD_ERRORS } from './fields';
import { continueAs, WithLink, type LinkProps } from './link';

function NewOperator({ token }: LinkProps) {
  const t = useT();
  const form = useForm({
    initial: { ...newPassword, username: 'admin', real_name: '' },
    validate: checkRepeated,
    fields: { ...PASSWORD_ERRORS, 'name-taken': 'username', 'invalid-operator-name': 'username' },
    guard: false,
    async submit({ username, real_name, password }) {
      const body = { token, username, real_name, password };
      const login = await call(api.POST('/single-use-links/setup', { body }), { refresh: false });
      await continueAs(login.username, password, '/operator/setup');
    },
  });
  return (
    <PublicPage title={t('creds-setup-title')} help={t('creds-setup-help')}>
      <Form form={form} submit={t('creds-setup-create')}>
        <TextField
          {...form.field('username')}
          label={t('creds-username')}
          help={t('creds-setup-username-help')}
          autoComplete="username"
          required
        />
        <TextField
          {...form.field('real_name')}
          label={t('creds-setup-name')}
          autoComplete="name"
          autoFocus
        />
        <NewPasswordFields form={form} />
      </Form>
    </PublicPage>
  );
}

export default function Setup() {
  const t = useT();
  return (
    <WithLink title={t('creds-setup-title')} purposes={['setup']} advice={t('creds-setup-advice')}>
      {(props) => <NewOperator {...props} />}
    </WithLink>
  );
}
