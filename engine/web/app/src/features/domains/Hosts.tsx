// What a domain's users see of the server: its host names, and the language of its mail.

import { api, call, useGet, type Schemas } from '@/api';
import { LANGUAGES } from '@/features/creds/Onboarding';
import { useT } from '@/i18n';
import { Card, Form, Loaded, Select, TextField, useForm } from '@/ui';
import { changeDomain } from './actions';
import { inDomain } from './shared';

type Props = { domain: Schemas['Domain'] };

const HOSTS = [
  ['imap_host', 'imap'],
  ['pop_host', 'pop'],
  ['smtp_host', 'smtp'],
  ['manager_host', 'webmail'],
] as const;

export function HostNames({ domain }: Props) {
  const t = useT();
  const form = useForm({
    initial: {
      imap_host: domain.imap_host ?? '',
      pop_host: domain.pop_host ?? '',
      smtp_host: domain.smtp_host ?? '',
      manager_host: domain.manager_host ?? '',
    },
    submit: (values) =>
      changeDomain(
        domain.name,
        Object.fromEntries(HOSTS.map(([field]) => [field, values[field].trim() || null])),
      ),
    success: t('saved'),
  });
  const state = (name?: string | null) =>
    name
      ? t(domain.working_hosts.includes(name) ? 'domains-host-works' : 'domains-host-waits', {
          name,
        })
      : undefined;
  return (
    <Card title={t('domains-hosts-own')} description={t('domains-hosts-help')}>
      <Form form={form} submit={t('save')}>
        {HOSTS.map(([field, label]) => (
          <TextField
            key={field}
            {...form.field(field)}
            label={t(`domains-host-${label}`)}
            help={state(domain[field])}
            placeholder={`${label}.${domain.name}`}
          />
        ))}
      </Form>
    </Card>
  );
}

function LanguageForm({ name, language }: { name: string; language: string }) {
  const t = useT();
  const form = useForm({
    initial: { language },
    submit: async (body) => {
      await call(api.PATCH('/domains/{domain}/sending', { ...inDomain(name), body }));
    },
    success: t('saved'),
  });
  return (
    <Form form={form} submit={t('save')}>
      <Select {...form.field('language')} label={t('language')} options={LANGUAGES} />
    </Form>
  );
}

export function MailLanguage({ domain: { name } }: Props) {
  const t = useT();
  return (
    <Card title={t('support-mail')} description={t('domains-language-help')}>
      <Loaded query={useGet('/domains/{domain}/sending', inDomain(name))}>
        {({ language }) => <LanguageForm name={name} language={language} />}
      </Loaded>
    </Card>
  );
}
