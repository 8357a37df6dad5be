// The identity provider of the server, or of the customer in the path.

import { api, call, useGet, type Schemas } from '@/api';
import { useParams } from '@/app';
import { useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  Checkbox,
  Code,
  Copyable,
  Fieldset,
  Form,
  Grid,
  Loaded,
  Page,
  PasswordField,
  Stack,
  TextField,
  confirm,
  toast,
  useForm,
} from '@/ui';
import { useState } from 'react';

type Status = Schemas['OpenIdStatus'];
type Owner = { customer?: string };

const OF_CUSTOMER = '/customers/{customer}/oidc';
const at = (customer: string) => ({ params: { path: { customer } } });

const NO_PROVIDER: Schemas['OpenIdSettings'] = {
  issuer: '',
  name: '',
  client_id: '',
  scopes: '',
  trusted_claim: '',
  audience: '',
  token_scope: '',
  required: false,
  covers_customers: false,
};

function Settings({ customer, status }: Owner & { status: Status }) {
  const t = useT();
  const form = useForm({
    initial: { ...(status.provider ?? NO_PROVIDER), client_secret: '', is_public: false },
    submit: async ({ client_secret, is_public, ...rest }) => {
      const body = { ...rest, client_secret: is_public ? null : client_secret || undefined };
      if (customer) await call(api.PATCH(OF_CUSTOMER, { ...at(customer), body }));
      else await call(api.PATCH('/oidc', { body }));
    },
    success: t('saved'),
    reset: true,
  });
  const remove = async () => {
    const question = { title: t('oidc-remove'), body: t('oidc-remove-body'), action: t('remove') };
    if (!(await confirm({ ...question, danger: true }))) return;
    if (customer) await call(api.DELETE(OF_CUSTOMER, at(customer)));
    else await call(api.DELETE('/oidc'));
    form.reset();
    toast(t('oidc-removed'));
  };
  const text = (
    name: 'issuer' | 'client_id' | 'scopes' | 'trusted_claim' | 'audience' | 'token_scope',
    required = false,
  ) => (
    <TextField
      {...form.field(name)}
      label={t(`oidc-field-${name.replace('_', '-')}`)}
      help={t(`oidc-field-${name.replace('_', '-')}-help`)}
      required={required}
      autoComplete="off"
      mono
    />
  );
  const removal = status.provider && <Button onPress={remove}>{t('oidc-remove')}</Button>;
  return (
    <Form form={form} submit={t('save')} actions={removal}>
      <Grid>
        {text('issuer', true)}
        <TextField {...form.field('name')} label={t('oidc-name')} help={t('oidc-name-help')} />
        {text('client_id', true)}
        <Stack gap="s">
          <PasswordField
            {...form.field('client_secret')}
            label={t('oidc-secret')}
            help={t(status.has_secret ? 'oidc-secret-stored' : 'oidc-secret-none')}
            disabled={form.values.is_public}
            autoComplete="new-password"
          />
          {status.has_secret && (
            <Checkbox {...form.field('is_public')} label={t('oidc-secret-remove')} />
          )}
        </Stack>
      </Grid>
      <Fieldset legend={t('oidc-accounts')}>
        {!customer && (
          <Checkbox
            {...form.field('covers_customers')}
            label={t('oidc-covers')}
            help={t('oidc-covers-help')}
          />
        )}
        <Checkbox
          {...form.field('required')}
          label={t('oidc-required')}
          help={t(customer ? 'oidc-required-help' : 'oidc-required-help-server')}
        />
        <Grid>
          {text('trusted_claim')}
          {text('scopes')}
        </Grid>
      </Fieldset>
      <Fieldset legend={t('oidc-apps')} help={t('oidc-apps-help')}>
        <Grid>
          {text('audience')}
          {text('token_scope')}
        </Grid>
      </Fieldset>
    </Form>
  );
}

function Test({ customer, acceptsTokens }: Owner & { acceptsTokens: boolean }) {
  const t = useT();
  const [result, setResult] = useState<Schemas['OpenIdTestResult']>();
  const form = useForm({
    initial: { token: '' },
    guard: false,
    submit: async (body) => {
      setResult(undefined);
      const path = '/customers/{customer}/oidc/test';
      if (customer) setResult(await call(api.POST(path, { ...at(customer), body })));
      else setResult(await call(api.POST('/oidc/test', { body })));
    },
  });
  return (
    <Form form={form} submit={t('oidc-test-run')}>
      {acceptsTokens && (
        <PasswordField
          {...form.field('token')}
          label={t('oidc-test-token')}
          help={t('oidc-test-token-help')}
          autoComplete="off"
        />
      )}
      <div role="status">
        {result?.problem && (
          <Alert tone="warning" title={t(`oidc-problem-${result.problem}`)}>
            <span lang="en">
              <Code>{result.detail}</Code>
            </span>
          </Alert>
        )}
        {result && !result.problem && (
          <Alert tone="success">
            {result.account ? t('oidc-test-opens', { account: result.account }) : t('oidc-test-ok')}
            {acceptsTokens && !result.has_introspection && ` ${t('oidc-test-only-jwt')}`}
          </Alert>
        )}
      </div>
    </Form>
  );
}

function Content({ customer, status }: Owner & { status: Status }) {
  const [t, { provider, inherited }] = [useT(), status];
  return (
    <Stack>
      {!provider && (
        <Alert>{inherited ? t('oidc-inherited', { name: inherited }) : t('oidc-none')}</Alert>
      )}
      <Card title={t('oidc-redirect')} description={t('oidc-redirect-help')}>
        <Stack gap="s">
          {status.redirect_uris.map((uri) => (
            <Copyable key={uri} text={uri} />
          ))}
        </Stack>
      </Card>
      <Card title={t('oidc-provider')}>
        <Settings customer={customer} status={status} />
      </Card>
      {provider && (
        <Card title={t('oidc-test')} description={t('oidc-test-help')}>
          <Test
            key={JSON.stringify(provider)}
            customer={customer}
            acceptsTokens={provider.audience !== ''}
          />
        </Card>
      )}
    </Stack>
  );
}

export default function Provider() {
  const t = useT();
  const customer: string | undefined = useParams().customer;
  const ofServer = useGet('/oidc', {}, { enabled: !customer });
  const ofCustomer = useGet(OF_CUSTOMER, at(customer ?? ''), { enabled: Boolean(customer) });
  const query = customer ? ofCustomer : ofServer;
  const provider = query.data?.provider;
  const badge = provider && (
    <Badge tone="info">{t(provider.required ? 'oidc-is-required' : 'oidc-is-offered')}</Badge>
  );
  return (
    <Page
      title={t('oidc-title')}
      help={t(customer ? 'oidc-help' : 'oidc-help-server')}
      badge={badge}
    >
      <Loaded query={query}>{(status) => <Content customer={customer} status={status} />}</Loaded>
    </Page>
  );
}
