import { api, call, useGet } from '@/api';
import { useT } from '@/i18n';
import { Card, Form, Loaded, NumberField, Page, Tabs, confirm, toast, useForm } from '@/ui';
import { DeletedAccounts, DeletedDomains } from './deletedLists';

const DAY_MS = 86_400_000;

export default function Deleted() {
  const t = useT();
  const settings = useGet('/deleted/settings');
  return (
    <Page title={t('deleted-title')} help={t('deleted-help')}>
      <Tabs
        label={t('deleted-title')}
        tabs={[
          { id: 'accounts', label: t('accounts-title'), content: <DeletedAccounts /> },
          { id: 'domains', label: t('domains-title'), content: <DeletedDomains /> },
          {
            id: 'settings',
            label: t('domains-settings'),
            content: <Loaded query={settings}>{({ keep_ms }) => <Keep before={keep_ms} />}</Loaded>,
          },
        ]}
      />
    </Page>
  );
}

function Keep({ before }: { before: number }) {
  const t = useT();
  const form = useForm({
    initial: { days: Math.ceil(before / DAY_MS) as number | null },
    fields: { keep_ms: 'days' },
    submit: async ({ days }) => {
      const keep_ms = Math.round((days ?? 0) * DAY_MS);
      const question = {
        title: t('deleted-shorten'),
        body: t('deleted-keep-help'),
        action: t('save'),
        danger: true,
      };
      if (keep_ms < before && !(await confirm(question))) return;
      await call(api.PUT('/deleted/settings', { body: { keep_ms } }));
      toast(t('saved'));
    },
    reset: true,
  });
  return (
    <Card>
      <Form form={form} submit={t('save')}>
        <NumberField
          {...form.field('days')}
          label={t('deleted-keep')}
          help={t('deleted-keep-help')}
          min={0}
          max={365}
          required
        />
      </Form>
    </Card>
  );
}
