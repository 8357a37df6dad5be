import { api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  confirm,
  Details,
  Empty,
  Loaded,
  Page,
  Row,
  Table,
  Time,
  toast,
  type Column,
} from '@/ui';
import { ArchiveRestore, Play, Scissors, ShieldCheck, Trash2 } from 'lucide-react';
import { useEffect, useState } from 'react';
import { ClusterRestore } from './ClusterRestore';
import { Jobs, refreshMs, State, type Backup } from './jobs';
import { RestoreDialog } from './RestoreDialog';

/** The age at which the alert rule fires too. */
const TOO_OLD_MS = 36 * 3600 * 1000;

export default function Backups() {
  const [t, f] = [useT(), useFormat()];
  const [restored, setRestored] = useState<Backup>();
  const [refetchInterval, setRefetchInterval] = useState(refreshMs());
  const query = useGet('/backups', {}, { refetchInterval });
  useEffect(() => setRefetchInterval(refreshMs(query.data)), [query.data]);
  const started = () => toast(t('backups-started'));
  const prune = async (title: string, body: string, forget: string[]) =>
    (await confirm({ title, body, action: t('delete'), danger: true })) &&
    call(api.POST('/backups/prune', { body: { forget } })).then(started);
  const columns: Column<Backup>[] = [
    {
      id: 'time',
      header: t('backups-time'),
      cell: (row) => <Time value={new Date(row.time_ms)} />,
    },
    {
      id: 'state',
      header: t('state'),
      cell: (row) => (
        <Row>
          <State state={row.state} />
          {row.future && <Badge tone="warning">{t('backups-future')}</Badge>}
          {row.missing_shards?.length ? (
            <Badge tone="warning">{t('backups-missing-shards')}</Badge>
          ) : null}
        </Row>
      ),
    },
    {
      id: 'messages',
      header: t('backups-messages'),
      align: 'end',
      cell: (row) => f.number(row.messages),
    },
    { id: 'size', header: t('size'), align: 'end', cell: (row) => f.size(row.bytes) },
    {
      id: 'written',
      header: t('backups-written'),
      align: 'end',
      cell: (row) => f.size(row.written_bytes),
    },
    {
      id: 'duration',
      header: t('backups-duration'),
      align: 'end',
      cell: (row) => f.duration(row.duration_ms / 1000),
    },
  ];
  const rowActions = (row: Backup) => [
    { label: t('backups-restore'), icon: ArchiveRestore, onAction: () => setRestored(row) },
    {
      label: t('backups-verify'),
      icon: ShieldCheck,
      onAction: () => call(api.POST('/backups/verify', { body: { backup: row.id } })).then(started),
    },
    {
      label: t('delete'),
      icon: Trash2,
      danger: true,
      onAction: () =>
        prune(
          t('backups-delete-title'),
          t('backups-delete-body', { time: f.dateTime(new Date(row.time_ms)) }),
          [row.id],
        ),
    },
  ];
  const setUp = (
    <Button variant="primary" to="/operator/configuration/backup">
      {t('health-set-up')}
    </Button>
  );
  const actions = query.data?.repository && (
    <>
      <Button
        icon={Scissors}
        onPress={() => prune(t('backups-prune'), t('backups-prune-body'), [])}
      >
        {t('backups-prune')}
      </Button>
      <Button
        variant="primary"
        icon={Play}
        onPress={() => call(api.POST('/backups', { body: {} })).then(started)}
      >
        {t('backups-create')}
      </Button>
    </>
  );
  return (
    <Page title={t('backups-title')} help={t('backups-help')} actions={actions}>
      <ClusterRestore />
      <Loaded query={query}>
        {(list) =>
          list.repository ? (
            <>
              <Summary list={list} />
              {list.items.length > 0 && (
                <Card flush>
                  <Table
                    label={t('backups-title')}
                    rows={list.items}
                    rowKey={(row) => row.id}
                    rowName={(row) => f.dateTime(new Date(row.time_ms))}
                    columns={columns}
                    rowActions={rowActions}
                  />
                </Card>
              )}
              <Jobs title={t('backups-jobs')} jobs={list.jobs} />
            </>
          ) : (
            <Card>
              <Empty icon={ArchiveRestore} title={t('backups-unset')} action={setUp}>
                {t('backups-unset-help')}
              </Empty>
            </Card>
          )
        }
      </Loaded>
      {restored && <RestoreDialog backup={restored} onClose={() => setRestored(undefined)} />}
    </Page>
  );
}

function Summary({ list }: { list: Schemas['BackupList'] }) {
  const t = useT();
  const verified = list.items.find((backup) => backup.state === 'verified' && !backup.future);
  if (list.error) {
    return (
      <Alert tone="danger" title={t('backups-unreadable')}>
        <span lang="en">{list.error}</span>
      </Alert>
    );
  }
  const adopt = async () =>
    (await confirm({
      title: t('backups-adopt'),
      body: t('backups-adopt-body'),
      action: t('backups-adopt'),
      danger: true,
    })) && call(api.POST('/backups/adopt'));
  return (
    <>
      {list.unconfirmed && (
        <Alert
          tone="danger"
          title={t('backups-unconfirmed')}
          action={<Button onPress={adopt}>{t('backups-adopt')}</Button>}
        >
          <span lang="en">{list.unconfirmed}</span>
        </Alert>
      )}
      {Date.now() - (verified?.time_ms ?? 0) > TOO_OLD_MS && (
        <Alert tone="warning">{t('backups-too-old')}</Alert>
      )}
      {list.drill?.error && (
        <Alert tone="danger" title={t('backups-drill-failed')}>
          <span lang="en">{list.drill.error}</span>
        </Alert>
      )}
      <Card>
        <Details
          items={[
            [
              t('backups-repository'),
              t('backups-on-node', { repository: list.repository ?? '', node: String(list.node) }),
            ],
            [
              t('backups-encryption'),
              t(list.encrypted ? 'backups-encrypted' : 'backups-unencrypted'),
            ],
            [
              t('backups-last-verified'),
              <Time relative value={verified && new Date(verified.time_ms)} />,
            ],
            [
              t('backups-current'),
              <Time relative value={list.current_ms ? new Date(list.current_ms) : null} />,
            ],
            [
              t('backups-drill'),
              <Time relative value={list.drill && new Date(list.drill.time_ms)} />,
            ],
            [t('backups-next'), <Time value={list.next_ms ? new Date(list.next_ms) : null} />],
          ]}
        />
      </Card>
    </>
  );
}
