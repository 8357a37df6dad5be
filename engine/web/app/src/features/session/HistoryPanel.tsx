import { useGet, type Schemas } from '@/api';
import AccountHistory from '@/features/roles/AccountHistory';
import { useFormat, useT } from '@/i18n';
import { Badge, Card, DataTable, Empty, Loaded, Time } from '@/ui';
import { History } from 'lucide-react';

type Entry = Schemas['SignInEntry'];

function SignIns({ rows }: { rows: Entry[] }) {
  const [t, f] = [useT(), useFormat()];
  const protocol = (row: Entry) => t(`sign-ins-protocol-${row.protocol}`);
  const result = (row: Entry) => t(`sign-ins-result-${row.result}`);
  return (
    <DataTable<Entry>
      prefix="i"
      pageSize={10}
      label={t('sign-ins-title')}
      rows={rows}
      rowKey={(row) => `${row.first_ms} ${row.protocol} ${row.client} ${row.result}`}
      defaultSort={{ sort: 'last', order: 'desc' }}
      columns={[
        {
          id: 'last',
          header: t('date'),
          sortable: true,
          value: (row) => row.last_ms,
          cell: (row) => <Time value={new Date(row.last_ms)} />,
        },
        {
          id: 'protocol',
          header: t('sessions-program'),
          sortable: true,
          value: protocol,
          cell: protocol,
        },
        {
          id: 'client',
          header: t('sessions-client'),
          sortable: true,
          value: (row) => row.client,
          cell: (row) => row.client,
        },
        {
          id: 'result',
          header: t('sign-ins-result'),
          sortable: true,
          value: result,
          cell: (row) => (
            <Badge tone={row.result === 'success' ? 'success' : 'danger'}>{result(row)}</Badge>
          ),
        },
        {
          id: 'count',
          header: t('sign-ins-count'),
          align: 'end',
          sortable: true,
          value: (row) => row.count,
          cell: (row) => (
            <span title={t('sign-ins-since', { date: f.dateTime(new Date(row.first_ms)) })}>
              {f.number(row.count)}
            </span>
          ),
        },
      ]}
      empty={
        <Empty icon={History} title={t('sign-ins-empty')}>
          {t('sign-ins-empty-help')}
        </Empty>
      }
    />
  );
}

/** The sign-ins of an account, and what administrators did or opened in it. */
export default function HistoryPanel({ account }: { account: string }) {
  const t = useT();
  const query = useGet('/accounts/{account}/sign-ins', { params: { path: { account } } });
  return (
    <>
      <Card flush title={t('sign-ins-title')} description={t('sign-ins-help')}>
        <Loaded query={query}>{({ items }) => <SignIns rows={items} />}</Loaded>
      </Card>
      <AccountHistory account={account} />
    </>
  );
}
