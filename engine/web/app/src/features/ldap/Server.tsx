// The settings of an LDAP server, with a test that saves nothing.

import { api, ApiError, call, type Schemas } from '@/api';
import { errorText, useT } from '@/i18n';
import {
  Alert,
  Button,
  Card,
  Checkbox,
  Code,
  Fieldset,
  Form,
  Grid,
  PasswordField,
  Select,
  TextArea,
  TextField,
  useForm,
  type FormState,
} from '@/ui';
import { useState } from 'react';
import { Failure, LDAP, ofCustomer, type PartProps } from './shared';

type Settings = Required<Schemas['LdapSettings']>;
type Values = Omit<Settings, 'interval_minutes'> & {
  interval_minutes: string;
  trust: (typeof TRUSTS)[number];
  bind_password: string;
};
interface Part {
  form: FormState<Values>;
}

const PRESETS = ['openldap', 'active-directory'] as const;
const TRUSTS = ['system', 'ca', 'pin'] as const;
const FILTERS = ['user_filter', 'group_filter'] as const;
const ATTRIBUTES = ['mail_attribute', 'alias_attribute', 'name_attribute'] as const;
const INTERVALS = [0, 5, 15, 60, 360, 1440];
const NEW: Settings = {
  preset: 'openldap',
  url: '',
  ca_certificate: '',
  pinned_certificate: '',
  bind_dn: '',
  base_dn: '',
  user_filter: '',
  group_filter: '',
  mail_attribute: '',
  alias_attribute: '',
  name_attribute: '',
  groups: true,
  adopt: false,
  interval_minutes: 0,
};

const labelOf = (name: string) => `ldap-${name.replace('_', '-')}`;

function valuesOf(stored: Settings): Values {
  const trust = stored.pinned_certificate ? 'pin' : stored.ca_certificate ? 'ca' : 'system';
  return { ...stored, interval_minutes: `${stored.interval_minutes}`, trust, bind_password: '' };
}

function bodyOf({ trust, bind_password, ...values }: Values) {
  const settings = {
    ...values,
    ca_certificate: trust === 'ca' ? values.ca_certificate : '',
    pinned_certificate: trust === 'pin' ? values.pinned_certificate : '',
    interval_minutes: Number(values.interval_minutes),
  };
  return { settings, bind_password: bind_password || null };
}

function Connection({ form, isStored }: Part & { isStored: boolean }) {
  const [t, { trust, preset }] = [useT(), form.values];
  const choosePreset = (value: Values['preset']) => {
    form.set('preset', value);
    for (const name of [...FILTERS, ...ATTRIBUTES]) form.set(name, '');
  };
  return (
    <Grid>
      <Select
        {...form.field('preset')}
        onChange={choosePreset}
        label={t('ldap-preset')}
        options={PRESETS.map((value) => ({ value, label: t(`ldap-preset-${value}`) }))}
      />
      <TextField
        {...form.field('url')}
        label={t('ldap-url')}
        help={t('ldap-url-help')}
        placeholder="ldaps://ldap.example.org"
        required
        mono
      />
      <TextField
        {...form.field('bind_dn')}
        label={t('ldap-bind-dn')}
        help={t('ldap-bind-dn-help')}
        placeholder={preset === 'openldap' ? 'cn=mail,dc=example,dc=org' : 'mail@ad.example.org'}
        autoComplete="off"
        mono
      />
      <PasswordField
        {...form.field('bind_password')}
        label={t('ldap-bind-password')}
        help={isStored && t('ldap-bind-password-help')}
        autoComplete="new-password"
      />
      <Select
        {...form.field('trust')}
        label={t('ldap-trust')}
        options={TRUSTS.map((value) => ({ value, label: t(`ldap-trust-${value}`) }))}
      />
      {trust === 'ca' && (
        <TextArea {...form.field('ca_certificate')} label={t('ldap-ca')} required mono />
      )}
      {trust === 'pin' && (
        <TextField
          {...form.field('pinned_certificate')}
          label={t('ldap-pin')}
          help={t('ldap-pin-help')}
          required
          mono
        />
      )}
    </Grid>
  );
}

function Entries({ form }: Part) {
  const t = useT();
  const field = (name: (typeof FILTERS | typeof ATTRIBUTES)[number]) => (
    <TextField key={name} {...form.field(name)} label={t(labelOf(name))} mono />
  );
  return (
    <Fieldset legend={t('ldap-entries')} help={t('ldap-entries-help')}>
      <Grid>
        <TextField
          {...form.field('base_dn')}
          label={t('ldap-base-dn')}
          placeholder="dc=example,dc=org"
          required
          mono
        />
        {[...FILTERS, ...ATTRIBUTES].map(field)}
      </Grid>
    </Fieldset>
  );
}

function Schedule({ form }: Part) {
  const t = useT();
  const minutes = [...new Set([...INTERVALS, Number(form.values.interval_minutes)])];
  const label = (count: number) =>
    count > 0 && count % 60 === 0
      ? t('ldap-every-hours', { count: count / 60 })
      : t('ldap-every-minutes', { count });
  return (
    <Fieldset legend={t('ldap-sync')}>
      <Select
        {...form.field('interval_minutes')}
        label={t('ldap-interval')}
        help={t('ldap-interval-help')}
        options={minutes.map((count) => ({ value: `${count}`, label: label(count) }))}
      />
      <Checkbox {...form.field('groups')} label={t('ldap-groups')} help={t('ldap-groups-help')} />
      <Checkbox {...form.field('adopt')} label={t('ldap-adopt')} help={t('ldap-adopt-help')} />
    </Fieldset>
  );
}

function Result({ test, pin }: { test: Schemas['LdapTest']; pin: (print: string) => void }) {
  const [t, { failure, certificate, users }] = [useT(), test];
  if (!failure) {
    return users.length > 0 ? (
      <Alert tone="success" title={t('ldap-test-works')}>
        {t('ldap-test-users', { users: users.join(', ') })}
      </Alert>
    ) : (
      <Alert tone="warning">{t('ldap-test-nobody')}</Alert>
    );
  }
  return (
    <Failure failure={failure}>
      {failure.problem === 'tls' && certificate && (
        <>
          <p>{t('ldap-test-certificate')}</p>
          <Code>{certificate.replace(/.{8}(?!$)/g, '$& ')}</Code>
          <Button small onPress={() => pin(certificate)}>
            {t('ldap-test-pin')}
          </Button>
        </>
      )}
    </Failure>
  );
}

export function Server({ customer, status, onSaved }: PartProps & { onSaved: () => void }) {
  const t = useT();
  const [tested, setTested] = useState<{ body: string; test: Schemas['LdapTest'] }>();
  const form = useForm({
    initial: valuesOf({ ...NEW, ...status.settings }),
    submit: (values) => call(api.PUT(LDAP, { ...ofCustomer(customer), body: bodyOf(values) })),
    success: t('saved'),
    reset: true,
    onDone: onSaved,
  });
  const body = bodyOf(form.values);
  const runTest = async () => {
    try {
      const request = api.POST('/customers/{customer}/ldap/test', {
        ...ofCustomer(customer),
        body,
      });
      setTested({ body: JSON.stringify(body), test: await call(request, { refresh: false }) });
    } catch (error) {
      const name = error instanceof ApiError ? error.field?.replace('settings.', '') : undefined;
      if (!name) throw error;
      form.setError(name as keyof Values, errorText(error));
    }
  };
  const pin = (fingerprint: string) => {
    form.set('trust', 'pin');
    form.set('pinned_certificate', fingerprint);
  };
  const actions = <Button onPress={runTest}>{t('ldap-test')}</Button>;
  return (
    <Card title={t('ldap-server')}>
      <Form form={form} submit={t('save')} actions={actions}>
        <Connection form={form} isStored={Boolean(status.settings?.bind_dn)} />
        <Entries form={form} />
        <Schedule form={form} />
        {tested?.body === JSON.stringify(body) && <Result test={tested.test} pin={pin} />}
      </Form>
    </Card>
  );
}
