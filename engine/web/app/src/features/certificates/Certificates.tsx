import { api, call, useGet, type Schemas } from '@/api';
import { useT } from '@/i18n';
import {
  Badge,
  Button,
  confirm,
  DataTable,
  Empty,
  Muted,
  Page,
  Stack,
  Time,
  toast,
  type Column,
  type Tone,
} from '@/ui';
import { BadgeCheck, KeyRound, Plus, RefreshCw, Trash2, Upload } from 'lucide-react';
import { useState } from 'react';
import { RequestDialog, UploadDialog } from './dialogs';

type Certificate = Schemas['Certificate'];

const REFRESH_MS = 5000;
const TONES: Record<Certificate['state'], Tone> = {
  valid: 'success',
  expired: 'danger',
  failed: 'danger',
  pending: 'info',
  'waiting-for-dns': 'warning',
};

export default function Certificates() {
  const t = useT();
  const [dialog, setDialog] = useState<'request' | 'upload'>();
  const close = () => setDialog(undefined);
  const settings = useGet('/settings').data?.items;
  const isAcmeOff = settings?.some(({ key, value }) => key === 'acme.enabled' && !value);
  const renew = (row: Certificate) =>
    call(api.POST('/certificate-requests', { body: { name: row.id, renew: true } }));
  const rollOver = async ({ id: name }: Certificate) => {
    const [title, body] = [t('certificates-rollover'), t('certificates-rollover-body', { name })];
    if (!(await confirm({ title, body, action: title }))) return;
    await call(api.POST('/certificate-requests', { body: { name, rollover: true } }));
    toast(t('certificates-requested'));
  };
  const remove = (row: Certificate) =>
    call(api.DELETE('/certificates/{name}', { params: { path: { name: row.id } } }));
  const removal = (rows: Certificate[]) => ({
    title: t('certificates-delete-title', { count: rows.length }),
    body: t('certificates-delete-body', { names: rows.flatMap((row) => row.names).join(', ') }),
    action: t('delete'),
    danger: true,
  });
  const columns: Column<Certificate>[] = [
    {
      id: 'name',
      header: t('certificates-names'),
      sortable: true,
      cell: (row) => (
        <Stack gap="s">
          <strong>{row.names.join(', ') || row.id}</strong>
          {row.error && <Muted>{t('certificates-last-error', { error: row.error })}</Muted>}
        </Stack>
      ),
    },
    {
      id: 'state',
      header: t('state'),
      sortable: true,
      cell: ({ state }) => <Badge tone={TONES[state]}>{t(`certificates-state-${state}`)}</Badge>,
    },
    {
      id: 'issuer',
      header: t('certificates-issuer'),
      cell: (row) => (
        <Stack gap="s">
          {row.issuer}
          <Muted>{t(`certificates-source-${row.source}`)}</Muted>
        </Stack>
      ),
    },
    {
      id: 'expires',
      header: t('certificates-expires'),
      sortable: true,
      cell: (row) => row.expires_ms && <Time relative value={new Date(row.expires_ms)} />,
    },
    {
      id: 'renews',
      header: t('certificates-renews'),
      cell: (row) => (row.renews_ms ? <Time relative value={new Date(row.renews_ms)} /> : null),
    },
  ];
  const actions = (
    <>
      <Button icon={Upload} onPress={() => setDialog('upload')}>
        {t('certificates-upload')}
      </Button>
      {isAcmeOff ? (
        <Button variant="primary" to="/operator/configuration/acme">
          {t('certificates-set-up')}
        </Button>
      ) : (
        <Button variant="primary" icon={Plus} onPress={() => setDialog('request')}>
          {t('certificates-request')}
        </Button>
      )}
    </>
  );
  return (
    <Page title={t('certificates-title')} help={t('certificates-help')} actions={actions}>
      <DataTable
        id="certificates"
        label={t('certificates-title')}
        load={(query) => call(api.GET('/certificates', { params: { query } }))}
        refetchInterval={REFRESH_MS}
        rowKey={(row) => `${row.source} ${row.id}`}
        rowName={(row) => row.names[0] ?? row.id}
        columns={columns}
        defaultSort={{ sort: 'name', order: 'asc' }}
        rowActions={(row) => [
          {
            label: t('certificates-renew'),
            icon: RefreshCw,
            hidden: row.source !== 'acme',
            onAction: () => renew(row).then(() => toast(t('certificates-requested'))),
          },
          {
            label: t('certificates-rollover'),
            icon: KeyRound,
            hidden: row.source !== 'acme' || !row.expires_ms,
            onAction: () => rollOver(row),
          },
          {
            label: t('delete'),
            icon: Trash2,
            danger: true,
            hidden: row.source === 'file' || row.source === 'self-signed' || !row.expires_ms,
            onAction: async () =>
              (await confirm(removal([row]))) && remove(row).then(() => toast(t('deleted'))),
          },
        ]}
        bulk={[
          { label: t('certificates-renew'), icon: RefreshCw, each: renew },
          { label: t('delete'), icon: Trash2, danger: true, confirm: removal, each: remove },
        ]}
        empty={
          <Empty icon={BadgeCheck} title={t('certificates-empty')}>
            {t('certificates-empty-help')}
          </Empty>
        }
      />
      {dialog === 'request' && <RequestDialog onClose={close} />}
      {dialog === 'upload' && <UploadDialog onClose={close} />}
    </Page>
  );
}
