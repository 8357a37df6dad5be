import { api, call } from '@/api';
import { useT } from '@/i18n';
import { Alert, Form, Link, PublicPage, TextField, useForm } from '@/ui';
import { useState } from 'react';

export default function Forgot() {
  const t = useT();
  const [sent, setSent] = useState(false);
  const form = useForm({
    initial: { login: '' },
    guard: false,
    submit: (body) => call(api.POST('/password-reset', { body }), { refresh: false }),
    onDone: () => setSent(true),
  });
  return (
    <PublicPage title={t('creds-forgot-title')} help={sent ? undefined : t('creds-forgot-help')}>
      {sent ? (
        <>
          <div role="status">
            <Alert tone="success" title={t('creds-forgot-sent-title')}>
              {t('creds-forgot-sent', form.values)}
            </Alert>
          </div>
          <p className="muted">{t('creds-forgot-nothing')}</p>
        </>
      ) : (
        <Form form={form} submit={t('creds-forgot-send')}>
          <TextField
            {...form.field('login')}
            label={t('creds-login')}
            autoComplete="username"
            autoFocus
            required
          />
        </Form>
      )}
      <Link to="/sign-in">{t('creds-to-sign-in')}</Link>
    </PublicPage>
  );
}
