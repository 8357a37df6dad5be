// The second and third step of the first start: the first domain, and its DNS records.

import { api, call, useGet, type Schemas } from '@/api';
import { path, useAccess, useSearchParam } from '@/app';
import { LanguageField } from '@/features/domains/LanguageField';
import DnsPanel from '@/features/roles/DnsPanel';
import { useFormat, useLanguage, useT } from '@/i18n';
import {
  Button,
  Card,
  Details,
  Fieldset,
  Form,
  Loaded,
  Page,
  Row,
  Select,
  TextField,
  useForm,
} from '@/ui';
import { useState } from 'react';
import { PASSWORD_ERRORS } from './fields';
import {
  onboardingBody,
  OnboardingFields,
  onboardingInitial,
  OnboardingOutcome,
} from './Onboarding';

type Created = Schemas['CreatedDomain'];

function NewDomain({
  plans,
  onDone,
}: {
  plans: Schemas['Plan'][];
  onDone: (created: Created) => void;
}) {
  const [t, f, pageLanguage] = [useT(), useFormat(), useLanguage()];
  const plan = (plans.find(({ name }) => name === 'recommended') ?? plans.at(0))?.name ?? '';
  const form = useForm({
    // No mail can leave before the DNS records exist, so an invitation is not the default here.
    initial: {
      ...onboardingInitial,
      language: pageLanguage as typeof onboardingInitial.language,
      access: 'generate' as typeof onboardingInitial.access,
      must_change: false,
      name: '',
      plan,
      local: 'admin',
    },
    fields: { ...PASSWORD_ERRORS, 'name-taken': 'name', 'invalid-domain': 'name' },
    submit(values) {
      const { password, onboarding } = onboardingBody({ ...values, language: '' });
      const new_administrator = { local: values.local.trim(), password };
      return call(
        api.POST('/domains', {
          body: {
            name: values.name.trim(),
            plan: values.plan,
            language: values.language || null,
            new_administrator,
            onboarding,
          },
        }),
      );
    },
    onDone,
  });
  const options = plans.map(({ name, mailboxes, storage_bytes }) => ({
    value: name,
    label: name,
    help: t('creds-first-plan-help', {
      mailboxes: mailboxes === null ? t('unlimited') : f.number(mailboxes),
      storage: storage_bytes === null ? t('unlimited') : f.size(storage_bytes),
    }),
  }));
  return (
    <Form
      form={form}
      submit={t('creds-first-create')}
      actions={
        <Button variant="ghost" to="/operator">
          {t('creds-first-skip')}
        </Button>
      }
    >
      <TextField
        {...form.field('name')}
        label={t('domain')}
        placeholder="example.org"
        autoFocus
        mono
        required
      />
      <Select {...form.field('plan')} label={t('creds-first-plan')} options={options} required />
      <LanguageField {...form.field('language')} />
      <Fieldset legend={t('creds-first-administrator')} help={t('creds-first-administrator-help')}>
        <TextField
          {...form.field('local')}
          label={t('address')}
          suffix={`@${form.values.name.trim() || 'example.org'}`}
          required
        />
        <OnboardingFields form={form} withDomain />
      </Fieldset>
    </Form>
  );
}

export default function FirstDomain() {
  const [t, { account }] = [useT(), useAccess()];
  const [domain, setDomain] = useSearchParam('domain');
  const [created, setCreated] = useState<Created>();
  const plans = useGet('/plans');
  if (!domain) {
    const next = (result: Created) => {
      setCreated(result);
      setDomain(result.domain.name);
    };
    return (
      <Page title={t('creds-first-title')} help={t('creds-first-help')}>
        <Card>
          <Loaded query={plans}>{({ items }) => <NewDomain plans={items} onDone={next} />}</Loaded>
        </Card>
      </Page>
    );
  }
  return (
    <Page title={t('creds-first-dns-title', { domain })} help={t('creds-first-dns-help')}>
      {created && (
        <Card title={t('creds-first-administrator')}>
          <Details items={[[t('creds-username'), created.administrator.username]]} />
          <OnboardingOutcome
            password={created.administrator.password}
            result={created.onboarding}
          />
        </Card>
      )}
      <DnsPanel domain={domain} />
      <Row>
        <Button variant="primary" to={path`/domains/${domain}`}>
          {t('creds-first-finish')}
        </Button>
        <Button to={path`/accounts/${account}/security`}>{t('creds-first-secure')}</Button>
      </Row>
    </Page>
  );
}
