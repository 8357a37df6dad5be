import { api, call, type Schemas } from '@/api';
import { useAccount } from '@/app';
import { useT } from '@/i18n';
import { Badge, Card, DataTable, Empty, Time, toast, type Column } from '@/ui';
import { ArchiveRestore, Copy } from 'lucide-react';

type Version = Schemas['PastDocument'];

function useColumns(): Column<Version>[] {
  const t = useT();
  return [
    { id: 'title', header: t('name'), cell: (row) => <bdi>{row.title}</bdi> },
    {
      id: 'kind',
      header: t('past-documents-kind'),
      cell: (row) => t(`past-documents-${row.kind}`),
    },
    {
      id: 'until',
      header: t('past-documents-until'),
      cell: (row) => <Time value={new Date(row.until_ms)} />,
    },
    {
      id: 'state',
      header: t('past-now'),
      cell: ({ deleted }) => (
        <Badge tone={deleted ? 'danger' : 'success'}>
          {t(deleted ? 'past-state-deleted' : 'past-state-present')}
        </Badge>
      ),
    },
  ];
}

/** The earlier versions of overwritten and deleted contacts and events. */
export function Documents() {
  const [t, account] = [useT(), useAccount()];
  const path = { account };
  const restore = async (rows: Version[], beside: boolean) => {
    const request = { params: { path }, body: { documents: rows.map(({ id }) => id), beside } };
    const { restored } = await call(
      api.POST('/accounts/{account}/mail-history/restore-documents', request),
    );
    toast(t('past-documents-restored', { count: restored }));
  };
  const actions = [
    { label: t('past-restore'), icon: ArchiveRestore, beside: false },
    { label: t('past-documents-copy'), icon: Copy, beside: true },
  ];
  return (
    <Card flush title={t('past-documents')} description={t('past-documents-help')}>
      <DataTable<Version>
        label={t('past-documents')}
        deps={[account]}
        prefix="d-"
        load={({ search, after, limit }) => {
          const params = { path, query: { search, after, limit } };
          return call(api.GET('/accounts/{account}/mail-history/documents', { params }));
        }}
        rowKey={(row) => row.id}
        rowName={(row) => row.title}
        columns={useColumns()}
        search={t('past-documents-search')}
        bulk={actions.map(({ beside, ...action }) => ({
          ...action,
          all: (rows: Version[]) => restore(rows, beside),
        }))}
        rowActions={(row) =>
          actions.map(({ beside, ...action }) => ({
            ...action,
            onAction: () => restore([row], beside),
          }))
        }
        empty={<Empty title={t('past-documents-none')}>{t('past-documents-none-help')}</Empty>}
      />
    </Card>
  );
}
