import { api, call, useGet, type Schemas } from '@/api';
import { useAccess } from '@/app';
import { useT } from '@/i18n';
import { AddressField, Card, Form, Loaded, Page, TextField, useForm } from '@/ui';
import { TicketTable } from './TicketTable';

function Settings({ settings }: { settings: Schemas['SupportSettings'] }) {
  const t = useT();
  const form = useForm({
    initial: { address: settings.address ?? '', url: settings.url ?? '' },
    submit: async ({ address, url }) => {
      await call(
        api.PUT('/support', { body: { address: address.trim() || null, url: url.trim() || null } }),
      );
    },
    success: t('saved'),
  });
  return (
    <Form form={form} submit={t('save')}>
      <AddressField
        {...form.field('address')}
        label={t('support-address')}
        help={t('support-address-help')}
      />
      <TextField {...form.field('url')} label={t('support-url')} help={t('support-url-help')} />
    </Form>
  );
}

export default function ProviderTickets() {
  const [t, { operator }] = [useT(), useAccess()];
  const settings = useGet('/support', {});
  return (
    <Page title={t('support-tickets')} help={t('support-provider-help')}>
      <TicketTable
        scope=""
        showAccount
        load={(query) => call(api.GET('/tickets', { params: { query } }))}
        empty={t('support-empty-provider')}
      />
      {operator && (
        <Card title={t('support-settings')}>
          <Loaded query={settings}>{(data) => <Settings settings={data} />}</Loaded>
        </Card>
      )}
    </Page>
  );
}
