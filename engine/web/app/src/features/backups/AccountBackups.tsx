import { useGet } from '@/api';
import { useAccount } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Card, Empty, Loaded, Page, Table, Time } from '@/ui';
import { ArchiveRestore } from 'lucide-react';
import { useEffect, useState } from 'react';
import { Jobs, refreshMs, type Backup } from './jobs';
import { RestoreDialog } from './RestoreDialog';

export default function AccountBackups() {
  const [t, f, account] = [useT(), useFormat(), useAccount()];
  const [restored, setRestored] = useState<Backup>();
  const [refetchInterval, setRefetchInterval] = useState(refreshMs());
  const params = { path: { account } };
  const query = useGet('/accounts/{account}/storage/backups', { params }, { refetchInterval });
  useEffect(() => setRefetchInterval(refreshMs(query.data)), [query.data]);
  const open = (row: Backup) => (
    <Button
      small
      label={t('backups-restore-from', { time: f.dateTime(new Date(row.time_ms)) })}
      onPress={() => setRestored(row)}
    >
      {t('backups-restore')}
    </Button>
  );
  return (
    <Page title={t('backups-title')} help={t('backups-own-help')}>
      <Loaded query={query}>
        {({ items, jobs, error }) => (
          <>
            <Jobs title={t('backups-own-jobs')} jobs={jobs} />
            {error && <Alert tone="danger">{t('error-backup-failed')}</Alert>}
            {!error && (
              <Card flush>
                {items.length === 0 ? (
                  <Empty icon={ArchiveRestore} title={t('backups-none')}>
                    {t('backups-none-help')}
                  </Empty>
                ) : (
                  <Table
                    label={t('backups-title')}
                    rows={items}
                    rowKey={(row) => row.id}
                    columns={[
                      {
                        id: 'time',
                        header: t('backups-time'),
                        cell: (row) => <Time value={new Date(row.time_ms)} />,
                      },
                      { id: 'restore', header: t('actions'), align: 'end', cell: open },
                    ]}
                  />
                )}
              </Card>
            )}
          </>
        )}
      </Loaded>
      {restored && (
        <RestoreDialog backup={restored} own={account} onClose={() => setRestored(undefined)} />
      )}
    </Page>
  );
}
