import { useGet } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Card, Grid, Loaded, Page, Stack, Stat } from '@/ui';
import { LoadCharts, MailCharts } from './charts';
import { findings, type Facts } from './findings';

const LIVE = { refetchInterval: 30000 };

function Health({ facts, complete }: { facts: Facts; complete: boolean }) {
  const t = useT();
  const found = findings(facts);
  const count = found.length;
  if (count === 0 && !complete) return <Alert title={t('dashboard-incomplete')} />;
  if (count === 0)
    return (
      <Alert
        tone="success"
        title={t('dashboard-healthy', { count: facts.cluster?.nodes.length || 1 })}
      />
    );
  return (
    <Card title={t(found[0].urgent ? 'dashboard-urgent' : 'dashboard-attention', { count })}>
      <Stack gap="s">
        {found.map(({ id, values, urgent, to }) => (
          <Alert
            key={id}
            tone={urgent ? 'danger' : 'warning'}
            action={
              <Button small to={to}>
                {t('dashboard-look')}
              </Button>
            }
          >
            {t(`dashboard-finding-${id}`, values)}
          </Alert>
        ))}
      </Stack>
    </Card>
  );
}

function Figures({ status, activity }: Facts) {
  const [t, f] = [useT(), useFormat()];
  const sessions = activity?.nodes.reduce((sum, node) => sum + node.sessions, 0);
  const disks = activity?.nodes.flatMap(({ disk }) => disk ?? []) ?? [];
  const disk = disks.sort((a, b) => a.free_bytes - b.free_bytes)[0] ?? status.disk;
  return (
    <Grid columns={4}>
      <Stat
        label={t('dashboard-accounts')}
        value={f.number(status.accounts)}
        hint={t('dashboard-domains', { count: status.domains })}
        to="/domains"
      />
      <Stat
        label={t('dashboard-queue')}
        value={f.number(status.queue)}
        hint={f.size(status.queue_bytes)}
        to="/operator/queue"
      />
      <Stat
        label={t('dashboard-sessions')}
        value={sessions === undefined ? '–' : f.number(sessions)}
        hint={t('dashboard-sessions-hint')}
      />
      <Stat
        label={t(disks.length > 1 ? 'dashboard-disk-least' : 'dashboard-disk-free')}
        value={disk ? f.size(disk.free_bytes) : '–'}
        hint={disk && t('dashboard-disk-of', { total: f.size(disk.total_bytes) })}
        to="/operator/cluster"
      />
    </Grid>
  );
}

export default function Dashboard() {
  const t = useT();
  const status = useGet('/status', {}, LIVE);
  const cluster = useGet('/cluster', {}, LIVE);
  const activity = useGet('/cluster/activity', {}, LIVE);
  const queue = useGet('/queue/summary', {}, LIVE);
  // Those in trouble come first in this order.
  const certificates = useGet('/certificates', { params: { query: { sort: 'state' } } }, LIVE);
  const complete = [cluster, activity, queue, certificates].every((query) => query.isSuccess);
  const others = {
    cluster: cluster.data,
    activity: activity.data,
    queue: queue.data,
    certificates: certificates.data?.items,
  };
  return (
    <Page title={t('dashboard-title')} help={t('dashboard-help')}>
      <Loaded query={status}>
        {(data) => (
          <>
            <Health facts={{ status: data, ...others }} complete={complete} />
            <Figures status={data} {...others} />
          </>
        )}
      </Loaded>
      <MailCharts />
      <Loaded query={activity}>{(data) => <LoadCharts activity={data} />}</Loaded>
    </Page>
  );
}
