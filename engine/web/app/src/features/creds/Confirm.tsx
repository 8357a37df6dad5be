// Confirms a recovery address. It takes a click, because mail scanners open links.

import { api, call } from '@/api';
import { useT } from '@/i18n';
import { Alert, Button, Form, PublicPage, useForm } from '@/ui';
import { useState } from 'react';
import { WithLink, type LinkProps } from './link';

function Question({ token, link }: LinkProps) {
  const t = useT();
  const [done, setDone] = useState(false);
  const values = { login: link.login ?? '', address: link.sent_to ?? '' };
  const form = useForm({
    initial: { token },
    submit: (body) =>
      call(api.POST('/single-use-links/recovery-address', { body }), { refresh: false }),
    onDone: () => setDone(true),
  });
  return (
    <PublicPage
      title={t('creds-confirm-title')}
      help={done ? undefined : t('creds-confirm-help', values)}
    >
      {done ? (
        <>
          <Alert tone="success">{t('creds-confirm-done', values)}</Alert>
          <Button variant="primary" to="/">
            {t('creds-continue')}
          </Button>
        </>
      ) : (
        <Form form={form} submit={t('creds-confirm')} />
      )}
    </PublicPage>
  );
}

export default function Confirm() {
  const t = useT();
  return (
    <WithLink
      title={t('creds-confirm-title')}
      purposes={['recovery-address']}
      advice={t('creds-confirm-advice')}
    >
      {(props) => <Question {...props} />}
    </WithLink>
  );
}
