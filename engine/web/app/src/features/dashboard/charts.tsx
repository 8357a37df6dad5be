import { useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Card, Chart, Grid, Loaded } from '@/ui';

const DAY = 86400;
const DAYS = 30;

export function MailCharts() {
  const t = useT();
  const query = useGet('/statistics', {}, { refetchInterval: 300000 });
  const today = Math.floor(Date.now() / 1000 / DAY);
  const times = Array.from({ length: DAYS }, (_, index) => (today - DAYS + 1 + index) * DAY);
  return (
    <Loaded query={query}>
      {({ items }) => {
        const days = new Map(items.map((row) => [Date.parse(row.name) / 1000, row]));
        const series = (key: 'received' | 'sent' | 'spam' | 'rejected') => ({
          label: t(`dashboard-series-${key}`),
          values: times.map((time) => days.get(time)?.[key] ?? 0),
        });
        return (
          <Grid>
            <Card>
              <Chart
                title={t('dashboard-chart-mail')}
                times={times}
                series={[series('received'), series('sent')]}
                daily
                bars
              />
            </Card>
            <Card>
              <Chart
                title={t('dashboard-chart-spam')}
                times={times}
                series={[series('spam'), series('rejected')]}
                daily
                bars
              />
            </Card>
          </Grid>
        );
      }}
    </Loaded>
  );
}

/** The sums over all nodes, for the time that any of them has recorded. */
export function LoadCharts({ activity }: { activity: Schemas['ClusterActivity'] }) {
  const [t, f] = [useT(), useFormat()];
  const samples = activity.nodes.flatMap((node) => node.samples);
  const steps = [...new Set(samples.map((sample) => sample.time_ms))].sort((a, b) => a - b);
  const chart = (
    id: string,
    key: 'queue' | 'sessions' | 'disk_used_bytes',
    format?: (value: number) => string,
  ) => {
    const sum = (time: number) =>
      samples.reduce(
        (total, sample) => total + (sample.time_ms === time ? (sample[key] ?? 0) : 0),
        0,
      );
    const series = [{ label: t(`dashboard-series-${id}`), values: steps.map(sum) }];
    return (
      <Card>
        <Chart
          title={t(`dashboard-chart-${id}`)}
          times={steps.map((time) => time / 1000)}
          series={series}
          format={format}
        />
      </Card>
    );
  };
  return (
    <Grid columns={3}>
      {chart('queue', 'queue')}
      {chart('sessions', 'sessions')}
      {chart('disk', 'disk_used_bytes', f.size)}
    </Grid>
  );
}
