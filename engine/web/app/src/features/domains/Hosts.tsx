// What a domain's users see of the server: its host names, and the language of its mail.

import type { Schemas } from '@/api';
import { closestLanguage, useT } from '@/i18n';
import { Card, Form, TextField, useForm } from '@/ui';
import { changeDomain } from './actions';
import { LanguageField } from './LanguageField';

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

export function MailLanguage({ domain }: Props) {
  const t = useT();
  const form = useForm({
    initial: { language: closestLanguage(domain.language) ?? '' },
    submit: ({ language }) => changeDomain(domain.name, { language: language || null }),
    success: t('saved'),
  });
  return (
    <Card title={t('support-mail')}>
      <Form form={form} submit={t('save')}>
        <LanguageField {...form.field('language')} />
      </Form>
    </Card>
  );
}
