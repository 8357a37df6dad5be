// Sets a password with the link of a forgotten password or of an invitation.

import { api, call } from '@/api';
import { useT } from '@/i18n';
import { Alert, Button, Checkbox, Form, PublicPage, useForm } from '@/ui';
import { useState } from 'react';
import {
  checkRepeated,
  CodeField,
  LoginHint,
  newPassword,
  NewPasswordFields,
  PASSWORD_ERRORS,
} from './fields';
import { continueAs, WithLink, type LinkProps } from './link';

function SetPassword({ token, link }: LinkProps) {
  const t = useT();
  const [done, setDone] = useState(false);
  const [login, invited] = [link.login ?? '', link.purpose === 'invitation'];
  const form = useForm({
    initial: { ...newPassword, code: '', keep_address: invited && link.sent_to !== null },
    validate: checkRepeated,
    fields: PASSWORD_ERRORS,
    guard: false,
    async submit({ password, code, keep_address }) {
      const body = { token, password, code, keep_address };
      await call(api.POST('/single-use-links/password', { body }), { refresh: false });
      setDone(true);
    },
  });
  if (done) {
    return (
      <PublicPage title={t('creds-reset-done-title')}>
        <Alert tone="success">
          {t(link.second_factor ? 'creds-reset-done-factor' : 'creds-reset-done', { login })}
        </Alert>
        <Button
          variant="primary"
          autoFocus
          onPress={() => continueAs(login, form.values.password, '/')}
        >
          {t('creds-continue')}
        </Button>
      </PublicPage>
    );
  }
  return (
    <PublicPage
      title={t(invited ? 'creds-invited-title' : 'creds-reset-title')}
      help={t('creds-reset-help', { login })}
    >
      <Form form={form} submit={t('creds-set-password')}>
        <LoginHint login={login} />
        <NewPasswordFields form={form} autoFocus />
        {link.second_factor && <CodeField form={form} />}
        {invited && link.sent_to && (
          <Checkbox
            {...form.field('keep_address')}
            label={t('creds-keep-address', { address: link.sent_to })}
          />
        )}
      </Form>
    </PublicPage>
  );
}

export default function Reset() {
  const t = useT();
  return (
    <WithLink
      title={t('creds-reset-title')}
      purposes={['reset', 'invitation']}
      advice={t('creds-reset-advice')}
    >
      {(props) => <SetPassword {...props} />}
    </WithLink>
  );
}
