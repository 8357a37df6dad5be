// The daily figures of a domain, one of its addresses, or the whole server. Days are those of UTC.

import { api, call, useGet, type Schemas } from '@/api';
import { path, useSearchParam } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Button,
  Card,
  Chart,
  DataTable,
  Empty,
  Grid,
  Link,
  Loaded,
  Page,
  Interactive,
  Select,
  Stat,
  type Column,
} from '@/ui';
import { ChartColumn } from 'lucide-react';
import { useScope } from './scope';

type Figures = Schemas['StatisticsRow'];

const DAY_MS = 86_400_000;
const PERIODS = ['7', '30', '90', '365'];
const COUNTS = ['received', 'sent', 'spam', 'rejected'] as const;

function Days({ found, days }: { found: Schemas['Statistics']; days: number[] }) {
  const [t, f] = [useT(), useFormat()];
  const byName = new Map(found.items.map((row) => [row.name, row]));
  const rows = days.map((day) => byName.get(new Date(day).toISOString().slice(0, 10)));
  const times = days.map((day) => day / 1000);
  const series = COUNTS.map((name) => ({
    label: t(`statistics-${name}`),
    values: rows.map((row) => row?.[name] ?? 0),
  }));
  const storage = {
    label: t('statistics-storage'),
    values: rows.map((row) => row?.storage_bytes ?? null),
  };
  const { total } = found;
  const hints = {
    received: f.size(total.received_bytes),
    sent: f.size(total.sent_bytes),
    spam: t('statistics-spam-share', {
      share: f.percent(total.received ? total.spam / total.received : 0),
    }),
    rejected: t('statistics-rejected-hint'),
  };
  return (
    <>
      {Boolean(found.unreachable_shards?.length) && (
        <Alert tone="warning">{t('log-partial')}</Alert>
      )}
      <Grid columns={4}>
        {COUNTS.map((name) => (
          <Stat
            key={name}
            label={t(`statistics-${name}`)}
            value={f.number(total[name])}
            hint={hints[name]}
          />
        ))}
      </Grid>
      <Grid>
        <Card>
          <Chart title={t('statistics-messages')} times={times} series={series} daily />
        </Card>
        <Card>
          <Chart
            title={t('statistics-storage-now', { size: f.size(total.storage_bytes ?? 0) })}
            times={times}
            series={[storage]}
            format={f.size}
            daily
            bars
          />
        </Card>
      </Grid>
    </>
  );
}

export default function Statistics() {
  const [t, f, { domain }] = [useT(), useFormat(), useScope()];
  const [[chosen, choose], [address, setAddress]] = [
    useSearchParam('days'),
    useSearchParam('address'),
  ];
  const period = PERIODS.includes(chosen) ? chosen : '30';
  const first = (Math.floor(Date.now() / DAY_MS) - Number(period) + 1) * DAY_MS;
  const days = Array.from({ length: Number(period) }, (_, n) => first + n * DAY_MS);
  const selection = { domain, since_ms: first, storage: true };
  const daily = useGet('/statistics', {
    params: { query: { ...selection, address: address || undefined } },
  });
  const by = domain ? 'address' : 'domain';
  const link = (name: string) =>
    domain
      ? path`/domains/${domain}/statistics?days=${period}&address=${name}`
      : path`/domains/${name}/statistics?days=${period}`;
  const name = ({ name }: Figures) =>
    name.startsWith('(') ? (
      t('statistics-other')
    ) : (
      <Link to={link(name)}>{name.startsWith('*@') ? t('statistics-unknown') : name}</Link>
    );
  const columns: Column<Figures>[] = [
    { id: 'name', header: t(by), sortable: true, cell: name },
    ...COUNTS.map((id) => ({
      id,
      header: t(`statistics-${id}`),
      sortable: true,
      align: 'end' as const,
      cell: (row: Figures) => f.number(row[id]),
    })),
    {
      id: 'storage',
      header: t('statistics-storage'),
      sortable: true,
      align: 'end',
      cell: (row) => (row.storage_bytes === undefined ? '–' : f.size(row.storage_bytes)),
    },
  ];
  const periods = (
    <Interactive>
      <Select
        label={t('statistics-period')}
        hideLabel
        value={period}
        onChange={choose}
        options={PERIODS.map((value) => ({
          value,
          label: t('statistics-days', { count: Number(value) }),
        }))}
      />
    </Interactive>
  );
  return (
    <Page title={t('statistics-title')} help={t(`statistics-help-${by}`)} actions={periods}>
      {address && (
        <Alert
          tone="info"
          action={
            <Button small reads onPress={() => setAddress('')}>
              {t('show-all')}
            </Button>
          }
        >
          {t('statistics-only', { address })}
        </Alert>
      )}
      <Loaded query={daily}>{(found) => <Days found={found} days={days} />}</Loaded>
      <DataTable<Figures>
        id="statistics"
        label={t(`statistics-by-${by}`)}
        deps={[selection]}
        rowKey={(row) => row.name}
        columns={columns}
        defaultSort={{ sort: 'received', order: 'desc' }}
        load={async (query) => {
          const { items, next, rows } = await call(
            api.GET('/statistics', { params: { query: { ...selection, ...query, by } } }),
          );
          return { items, next, total: rows };
        }}
        empty={
          <Empty icon={ChartColumn} title={t('statistics-empty')}>
            {t('statistics-empty-help')}
          </Empty>
        }
      />
    </Page>
  );
}
