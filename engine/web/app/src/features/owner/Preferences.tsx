import { api, batch, call, useGet, type Schemas } from '@/api';
import { applyPreferences, useAccount, useIsOwner } from '@/app';
import LinkedAccountsPanel from '@/features/session/LinkedAccountsPanel';
import { closestLanguage, LANGUAGE_OPTIONS, useT } from '@/i18n';
import { Card, Form, Grid, Loaded, Page, RadioGroup, Select, TextField, useForm } from '@/ui';
import { useDetails, useParamsOfAccount } from './shared';

export default function Preferences() {
  const [t, account, details] = [useT(), useAccount(), useDetails()];
  const preferences = useGet('/accounts/{account}/preferences', { params: useParamsOfAccount() });
  return (
    <Page title={t('own-preferences')} help={t('own-preferences-help')}>
      <Card>
        <Loaded query={details}>
          {({ real_name, ldap }) => (
            <Loaded query={preferences}>
              {(stored) => <Fields name={real_name} isSynced={Boolean(ldap)} stored={stored} />}
            </Loaded>
          )}
        </Loaded>
      </Card>
      <LinkedAccountsPanel account={account} />
    </Page>
  );
}

function Fields(props: { name: string; isSynced: boolean; stored: Schemas['Preferences'] }) {
  const { name, isSynced, stored } = props;
  const [t, params, isOwner] = [useT(), useParamsOfAccount(), useIsOwner()];
  const form = useForm({
    initial: {
      real_name: name,
      language: closestLanguage(stored.language) ?? '',
      time_zone: stored.time_zone ?? '',
      theme: stored.theme,
    },
    submit: ({ real_name, language, time_zone, theme }) =>
      batch(async () => {
        if (real_name !== name)
          await call(api.PATCH('/accounts/{account}', { params, body: { real_name } }));
        const body = { language: language || null, time_zone: time_zone || null, theme };
        const saved = await call(api.PATCH('/accounts/{account}/preferences', { params, body }));
        if (isOwner) await applyPreferences(saved);
      }),
    success: t('saved'),
    fields: { 'real-name': 'real_name' },
  });
  const zones = new Set(['UTC', ...Intl.supportedValuesOf('timeZone'), stored.time_zone ?? 'UTC']);
  const automatic = { value: '', label: t('own-automatic') } as const;
  return (
    <Form form={form} submit={t('save')}>
      <TextField
        {...form.field('real_name')}
        label={t('name')}
        help={t(isSynced ? 'ldap-name' : 'own-name-help')}
        autoComplete="name"
      />
      <Grid columns={2}>
        <Select
          {...form.field('language')}
          label={t('language')}
          help={t('own-language-help')}
          options={[automatic, ...LANGUAGE_OPTIONS]}
        />
        <Select
          {...form.field('time_zone')}
          label={t('own-time-zone')}
          help={t('own-time-zone-help')}
          options={[
            automatic,
            ...[...zones].sort().map((value) => ({ value, label: value.replaceAll('_', ' ') })),
          ]}
        />
      </Grid>
      <RadioGroup
        {...form.field('theme')}
        label={t('theme')}
        options={(['system', 'light', 'dark'] as const).map((value) => ({
          value,
          label: t(`theme-${value}`),
        }))}
      />
    </Form>
  );
}
