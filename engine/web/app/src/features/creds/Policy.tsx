import { api, call, useGet, type Schemas } from '@/api';
import { path, useAccess } from '@/app';
import { useT } from '@/i18n';
import { Alert, Button, Card, CheckboxGroup, Form, Loaded, Page, useForm } from '@/ui';
import { of } from './fields';

const ROLES = ['operator', 'support', 'reseller', 'domain-administrator', 'owner'] as const;

function Roles({ policy }: { policy: Schemas['SecondFactorPolicy'] }) {
  const [t, { account, address }] = [useT(), useAccess()];
  const own = useGet('/accounts/{account}/credentials', of(account)).data;
  const form = useForm({
    initial: policy,
    submit: (body) => call(api.PUT('/second-factor-policy', { body })),
    success: t('saved'),
  });
  const concerned = form.values.roles.some(
    (role) => role === 'operator' || (role === 'owner' && address),
  );
  // Saving would interrupt the operator's own session.
  const unready = concerned && own?.second_factor_ms === null;
  const setUp = (
    <Button small to={path`/accounts/${account}/security`}>
      {t('creds-factor-set-up')}
    </Button>
  );
  const options = ROLES.map((value) => ({
    value,
    label: t(`creds-policy-${value}`),
    help: value === 'owner' ? t('creds-policy-owner-help') : undefined,
  }));
  return (
    <Form form={form} submit={t('save')} disabled={unready}>
      <CheckboxGroup {...form.field('roles')} label={t('creds-policy-roles')} options={options} />
      {unready && (
        <Alert tone="warning" action={setUp}>
          {t('creds-policy-self')}
        </Alert>
      )}
    </Form>
  );
}

export default function Policy() {
  const t = useT();
  const query = useGet('/second-factor-policy');
  return (
    <Page title={t('creds-policy-title')} help={t('creds-policy-help')}>
      <Card title={t('creds-factor')} description={t('creds-policy-effect')}>
        <Loaded query={query}>{(policy) => <Roles policy={policy} />}</Loaded>
      </Card>
    </Page>
  );
}
