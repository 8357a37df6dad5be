// The import of calendars and contacts from another server. It lasts as long as its request.

import { api, call, type Schemas } from '@/api';
import { useAccount } from '@/app';
import { useT } from '@/i18n';
import { Alert, Card, Checkbox, Form, PasswordField, TextField, useForm } from '@/ui';
import { useState } from 'react';

const COUNTS = ['added', 'updated', 'deleted', 'unchanged', 'kept'] as const;
const SHOWN_MAX = 50;

function Remarks({ remarks }: { remarks: Schemas['DavRemark'][] }) {
  const t = useT();
  if (remarks.length === 0) return null;
  return (
    <ul>
      {remarks.slice(0, SHOWN_MAX).map(({ what, code }, index) => (
        <li key={index}>{t(`dav-copy-${code}`, { what })}</li>
      ))}
    </ul>
  );
}

function Outcome({ collections, skipped, problems, notes }: Schemas['DavImport']) {
  const t = useT();
  const sum = (name: (typeof COUNTS)[number]) =>
    collections.reduce((count, one) => count + one[name], 0);
  return (
    <>
      <Alert tone={skipped > 0 ? 'info' : 'success'} title={t('dav-copy-done')}>
        {COUNTS.filter((name) => name === 'added' || sum(name) > 0).map((name) => (
          <p key={name}>{t(`dav-copy-${name}`, { count: sum(name) })}</p>
        ))}
        <Remarks remarks={notes} />
      </Alert>
      {skipped > 0 && (
        <Alert tone="warning" title={t('dav-copy-skipped', { count: skipped })}>
          <Remarks remarks={problems} />
        </Alert>
      )}
    </>
  );
}

export function DavImportCard() {
  const [t, account] = [useT(), useAccount()];
  const [result, setResult] = useState<Schemas['DavImport']>();
  const form = useForm({
    initial: { url: '', login: '', password: '', keep_deleted: false },
    guard: false,
    submit(values) {
      setResult(undefined);
      return call(
        api.POST('/accounts/{account}/dav-import/server', {
          params: { path: { account } },
          body: { ...values, dry_run: false },
        }),
      );
    },
    onDone: (done) => setResult(done),
  });
  return (
    <Card title={t('dav-copy')} description={t('dav-copy-help')}>
      <Form form={form} submit={t('dav-copy-start')}>
        <TextField
          {...form.field('url')}
          label={t('dav-copy-url')}
          help={t('dav-copy-url-help')}
          mono
          required
        />
        <TextField
          {...form.field('login')}
          label={t('dav-copy-login')}
          autoComplete="off"
          mono
          required
        />
        <PasswordField
          {...form.field('password')}
          label={t('dav-copy-password')}
          help={t('dav-copy-password-help')}
          autoComplete="new-password"
          required
        />
        <Checkbox {...form.field('keep_deleted')} label={t('dav-copy-keep-deleted')} />
        {form.busy && <p role="status">{t('dav-copy-running')}</p>}
        {result && <Outcome {...result} />}
      </Form>
    </Card>
  );
}
