import { useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Grid, Loaded, Page, Stat } from '@/ui';
import { LoadCharts, MailCharts } from './charts';
import { Checks, hasFailed, type Check } from './checks';

const LIVE = { refetchInterval: 30000 };

function Health({ checks }: { checks: Check[] }) {
  const t = useT();
  const found = checks.filter(hasFailed);
  const count = found.length;
  return (
    <>
      {found.some(({ severity }) => severity === 'critical') ? (
        <Alert tone="danger" title={t('dashboard-urgent', { count })} />
      ) : count > 0 ? (
        <Alert tone="warning" title={t('dashboard-attention', { count })} />
      ) : checks.some(({ status }) => status === 'unknown') ? (
        <Alert title={t('dashboard-incomplete')} />
      ) : (
        <Alert tone="success" title={t('dashboard-healthy')} />
      )}
      <Checks checks={checks} />
    </>
  );
}

function Figures({
  status,
  activity,
}: {
  status: Schemas['NodeStatus'];
  activity?: Schemas['ClusterActivity'];
}) {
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
  const checks = useGet('/status/checks', {}, LIVE);
  const activity = useGet('/cluster/activity', {}, LIVE);
  return (
    <Page title={t('dashboard-title')} help={t('dashboard-help')}>
      {/* An earlier result must not vouch for a server that no longer answers. */}
      <Loaded query={checks}>{({ items }) => !checks.error && <Health checks={items} />}</Loaded>
      <Loaded query={status}>{(data) => <Figures status={data} activity={activity.data} />}</Loaded>
      <MailCharts />
      <Loaded query={activity}>{(data) => <LoadCharts activity={data} />}</Loaded>
    </Page>
  );
}
