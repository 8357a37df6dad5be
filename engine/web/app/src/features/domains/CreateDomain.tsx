import { api, ApiError, call, type Schemas } from '@/api';
import { path, useAccess } from '@/app';
import {
  onboardingBody,
  OnboardingFields,
  onboardingInitial,
  OnboardingOutcome,
} from '@/features/creds/Onboarding';
import { useLanguage, useT } from '@/i18n';
import {
  Button,
  Checkbox,
  confirm,
  Copyable,
  Details,
  Dialog,
  Fieldset,
  Form,
  RadioGroup,
  Row,
  Select,
  Stack,
  TextField,
  useForm,
} from '@/ui';
import { useState } from 'react';
import { LanguageField } from './LanguageField';
import { ProofRecords } from './Proof';
import { usePlanOptions } from './shared';

/** Adds a domain to `customer`, or else to a new customer. */
export function CreateDomain({
  customer,
  onClose,
}: {
  customer?: Schemas['Customer'];
  onClose: () => void;
}) {
  const needsAdministrator = !customer?.administrator;
  const [t, pageLanguage] = [useT(), useLanguage()];
  const { operator } = useAccess();
  const plans = usePlanOptions(!customer);
  const [created, setCreated] = useState<Schemas['CreatedDomain']>();
  const form = useForm({
    initial: {
      name: '',
      plan: plans[0]?.value ?? '',
      prefix: '',
      state: 'live' as Schemas['DomainState'],
      waive_proof: false,
      local: 'admin',
      real_name: '',
      ...onboardingInitial,
      language: pageLanguage as typeof onboardingInitial.language,
    },
    fields: {
      'name-taken': 'name',
      'name-claimed': 'name',
      'invalid-domain': 'name',
      'foreign-name': 'name',
      'allowance-exceeded': 'plan',
      'allowance-needs-limit': 'plan',
      'prefix-taken': 'prefix',
      'invalid-prefix': 'prefix',
      'plan-limit': customer ? 'name' : 'plan',
    },
    submit: async (values) => {
      const { password, onboarding } = onboardingBody({ ...values, language: '' });
      const new_administrator = {
        local: values.local.trim(),
        real_name: values.real_name,
        password,
      };
      const body = {
        name: values.name.trim(),
        plan: customer ? undefined : values.plan,
        customer: customer?.name,
        state: values.state,
        waive_proof: values.waive_proof,
        prefix: values.prefix.trim() || null,
        language: values.language || null,
        ...(needsAdministrator ? { new_administrator, onboarding } : {}),
      };
      try {
        return await call(api.POST('/domains', { body }));
      } catch (error) {
        if (!(error instanceof ApiError) || error.code !== 'name-claimed') throw error;
        const title = t('domains-contest-title', { name: body.name });
        const question = { title, body: t('domains-contest-help'), action: t('domains-contest') };
        if (!(await confirm(question))) throw error;
        return call(api.POST('/domains', { body: { ...body, contest: true } }));
      }
    },
    onDone: setCreated,
  });
  if (created) {
    const domain = created.domain.name;
    const isLive = created.domain.state === 'live';
    const isClaim = !created.domain.proof.method;
    return (
      <Dialog title={t('domains-created', { domain })} onClose={onClose}>
        <Stack>
          <Details
            items={[
              [
                t('domains-administrator'),
                <Copyable key="name" text={created.administrator.username} />,
              ],
            ]}
          />
          <OnboardingOutcome
            password={created.administrator.password}
            result={created.onboarding}
          />
          {isClaim ? (
            <>
              <p>{t('domains-proof-help')}</p>
              <ProofRecords domain={created.domain} />
            </>
          ) : (
            <p>{t(isLive ? 'domains-created-next' : 'domains-state-preparing-help')}</p>
          )}
          <Row justify="end">
            <Button onPress={onClose}>{t('close')}</Button>
            {isClaim ? (
              <Button variant="primary" to={path`/domains/${domain}`}>
                {t('domains-overview')}
              </Button>
            ) : (
              <Button
                variant="primary"
                to={path`/domains/${domain}/${isLive ? 'dns' : 'migration'}`}
              >
                {t(isLive ? 'domains-show-dns' : 'migration-title')}
              </Button>
            )}
          </Row>
        </Stack>
      </Dialog>
    );
  }
  return (
    <Dialog title={t('domains-create')} onClose={onClose}>
      <Form form={form} submit={t('create')} onCancel={onClose}>
        <TextField
          {...form.field('name')}
          label={t('domains-name')}
          placeholder="example.org"
          required
          autoFocus
          autoComplete="off"
        />
        <RadioGroup
          {...form.field('state')}
          label={t('domains-state-question')}
          help={t(`domains-state-${form.values.state}-help`)}
          options={[
            { value: 'live', label: t('domains-state-new') },
            { value: 'preparing', label: t('domains-state-elsewhere') },
          ]}
        />
        {operator ? (
          <Checkbox
            {...form.field('waive_proof')}
            label={t('domains-proof-waive')}
            help={t('domains-proof-waive-choice')}
          />
        ) : (
          <p className="muted">{t('domains-proof-first')}</p>
        )}
        {!customer && (
          <Select
            {...form.field('plan')}
            label={t('plans-plan')}
            help={t('domains-plan-new-customer')}
            options={plans}
            required
          />
        )}
        <LanguageField {...form.field('language')} />
        <TextField
          {...form.field('prefix')}
          label={t('domains-prefix')}
          help={t('domains-prefix-help')}
          autoComplete="off"
        />
        {needsAdministrator && (
          <Fieldset legend={t('domains-administrator')} help={t('domains-administrator-help')}>
            <TextField
              {...form.field('local')}
              label={t('address')}
              suffix={`@${form.values.name.trim() || '…'}`}
              required
              autoComplete="off"
            />
            <TextField {...form.field('real_name')} label={t('name')} autoComplete="off" />
            <OnboardingFields form={form} withDomain />
          </Fieldset>
        )}
      </Form>
    </Dialog>
  );
}
