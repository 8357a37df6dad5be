import { api, call, type Schemas } from '@/api';
import { path } from '@/app';
import {
  onboardingBody,
  OnboardingFields,
  onboardingInitial,
  OnboardingOutcome,
} from '@/features/creds/Onboarding';
import { fullAddress } from '@/features/domains/shared';
import { useT } from '@/i18n';
import {
  Button,
  Copyable,
  Details,
  Dialog,
  Form,
  Row,
  Stack,
  TextField,
  runBulk,
  useForm,
} from '@/ui';
import { useState } from 'react';
import {
  addressOf,
  changeAccount,
  quotaBody,
  QuotaFields,
  quotaValues,
  type Account,
} from './shared';

type Props = { details: Schemas['DomainDetails']; onClose: () => void };

export function CreateAccount({ details, onClose }: Props) {
  const t = useT();
  const domain = details.domain.name;
  const [created, setCreated] = useState<Schemas['CreatedAccount']>();
  const form = useForm({
    initial: { address: '', real_name: '', ...quotaValues(details.domain), ...onboardingInitial },
    fields: {
      'name-taken': 'address',
      'plan-limit': details.mailboxes.left === 0 ? 'address' : 'quota_kind',
    },
    submit: (values) => {
      const body = {
        address: fullAddress(values.address, domain),
        real_name: values.real_name,
        quota: quotaBody(values),
        ...onboardingBody(values),
      };
      return call(api.POST('/accounts', { body }));
    },
    onDone: setCreated,
  });
  if (created) {
    const { account } = created;
    return (
      <Dialog title={t('accounts-created', { name: addressOf(account) })} onClose={onClose}>
        <Stack>
          <Details
            items={[[t('accounts-username'), <Copyable key="name" text={account.username} />]]}
          />
          <OnboardingOutcome password={created.password} result={created.onboarding} />
          <Row justify="end">
            <Button to={path`/accounts/${account.username}/administration`}>{t('edit')}</Button>
            <Button variant="primary" onPress={onClose}>
              {t('done')}
            </Button>
          </Row>
        </Stack>
      </Dialog>
    );
  }
  return (
    <Dialog title={t('accounts-create')} onClose={onClose}>
      <Form form={form} submit={t('create')} onCancel={onClose}>
        <TextField
          {...form.field('address')}
          label={t('address')}
          suffix={`@${domain}`}
          required
          autoFocus
          autoComplete="off"
        />
        <TextField {...form.field('real_name')} label={t('name')} autoComplete="off" />
        <QuotaFields form={form} details={details} />
        <OnboardingFields form={form} />
      </Form>
    </Dialog>
  );
}

export function SetQuota({ accounts, details, onClose }: Props & { accounts: Account[] }) {
  const t = useT();
  const form = useForm({
    initial: quotaValues(details.domain),
    submit: (values) =>
      runBulk(
        accounts,
        addressOf,
        (row) => changeAccount(row.username, { quota: quotaBody(values) }),
        {
          undo: (row) => changeAccount(row.username, { quota: row.quota_bytes ?? 'unlimited' }),
        },
      ),
    onDone: onClose,
  });
  return (
    <Dialog title={t('accounts-set-quota-for', { count: accounts.length })} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <QuotaFields form={form} details={details} />
      </Form>
    </Dialog>
  );
}
