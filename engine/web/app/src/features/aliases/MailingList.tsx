// Whether a group acts as a mailing list, and the members that the server has removed from it.

import { api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Card, confirm, DataTable, Form, Loaded, Stack, Switch, toast, useForm } from '@/ui';
import { Eraser } from 'lucide-react';

type List = Schemas['MailingList'];
type Removed = Schemas['RemovedMember'];

const PATH = '/accounts/{account}/mailing-list';

const change = (account: string, body: Partial<Schemas['MailingListUpdate']>) =>
  call(api.PATCH(PATH, { params: { path: { account } }, body }));

function Option({ account, stored }: { account: string; stored: List }) {
  const t = useT();
  const form = useForm({
    initial: { enabled: stored.enabled },
    submit: (values) => change(account, values),
    success: t('saved'),
  });
  return (
    <Form form={form} submit={t('aliases-list-save')}>
      <Switch
        {...form.field('enabled')}
        label={t('aliases-list-enabled')}
        help={t('aliases-list-enabled-help', { id: stored.list_id })}
      />
      {form.values.enabled && !stored.one_click && (
        <Alert tone="warning">{t('aliases-list-no-link')}</Alert>
      )}
    </Form>
  );
}

function RemovedMembers({ account, rows }: { account: string; rows: Removed[] }) {
  const t = useT();
  const f = useFormat();
  const reason = (row: Removed) => t(`aliases-removed-${row.reason}`);
  const forget = async ({ address }: Removed) => {
    const question = {
      title: t('aliases-forget-title'),
      body: t('aliases-forget-body', { address }),
      action: t('aliases-forget'),
    };
    if (!(await confirm(question))) return;
    await change(account, { forget: [address] });
    toast(t('saved'));
  };
  return (
    <Card title={t('aliases-removed')} description={t('aliases-removed-help')}>
      <DataTable
        label={t('aliases-removed')}
        rows={rows}
        rowKey={(row) => row.address}
        columns={[
          {
            id: 'address',
            header: t('address'),
            sortable: true,
            value: (row) => row.address,
            cell: (row) => <bdi>{row.address}</bdi>,
          },
          {
            id: 'reason',
            header: t('aliases-removed-reason'),
            sortable: true,
            value: reason,
            cell: (row) => (
              <Stack>
                {reason(row)}
                {row.reply && <small>{row.reply}</small>}
              </Stack>
            ),
          },
          {
            id: 'removed',
            header: t('aliases-removed-time'),
            sortable: true,
            value: (row) => row.removed_ms,
            cell: (row) => f.dateTime(new Date(row.removed_ms)),
          },
        ]}
        rowActions={(row) => [
          { label: t('aliases-forget'), icon: Eraser, onAction: () => forget(row) },
        ]}
      />
    </Card>
  );
}

/** The removed members stay visible for an account that is no group, because they still bar a return. */
export function MailingList({ account, isGroup }: { account: string; isGroup: boolean }) {
  const t = useT();
  const list = useGet(PATH, { params: { path: { account } } });
  const removed = list.data?.removed ?? [];
  return (
    <>
      {isGroup && (
        <Card title={t('aliases-list')}>
          <Loaded query={list}>{(stored) => <Option account={account} stored={stored} />}</Loaded>
        </Card>
      )}
      {removed.length > 0 && <RemovedMembers account={account} rows={removed} />}
    </>
  );
}
