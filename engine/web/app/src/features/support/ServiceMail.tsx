import { api, call, useGet, type Schemas } from '@/api';
import { closestLanguage, LANGUAGE_OPTIONS, useT } from '@/i18n';
import { Alert, Card, Form, Loaded, Page, Select, TextField, useForm } from '@/ui';

function Settings({ settings }: { settings: Schemas['ServiceMail'] }) {
  const [t, { from, signed_by }] = [useT(), settings];
  const form = useForm({
    initial: {
      address: settings.address ?? '',
      name: settings.name,
      language: closestLanguage(settings.language) ?? 'en',
    },
    submit: async ({ address, ...rest }) => {
      await call(
        api.PATCH('/service-mail', { body: { ...rest, address: address.trim() || null } }),
      );
    },
    success: t('saved'),
  });
  return (
    <Form form={form} submit={t('save')}>
      <Alert tone={signed_by ? 'info' : 'warning'}>
        {signed_by
          ? t('support-mail-signed', { from, domain: signed_by })
          : t('support-mail-unsigned', { from })}
      </Alert>
      <TextField
        {...form.field('address')}
        label={t('support-mail-address')}
        help={t('support-mail-address-help')}
      />
      <TextField {...form.field('name')} label={t('support-mail-name')} />
      <Select
        {...form.field('language')}
        label={t('language')}
        help={t('support-mail-language-help')}
        options={LANGUAGE_OPTIONS}
      />
    </Form>
  );
}

export default function ServiceMail() {
  const t = useT();
  return (
    <Page title={t('support-mail')} help={t('support-mail-help')}>
      <Card>
        <Loaded query={useGet('/service-mail', {})}>
          {(data) => <Settings settings={data} />}
        </Loaded>
      </Card>
    </Page>
  );
}
