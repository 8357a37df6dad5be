import { useGet } from '@/api';
import { useT } from '@/i18n';
import { Badge, Card, DataTable, Loaded, Page, Time } from '@/ui';

/** The background jobs of the node that answers, with the failing ones first. */
export default function Jobs() {
  const t = useT();
  const jobs = useGet('/status/jobs', {}, { refetchInterval: 5000 });
  return (
    <Page title={t('jobs-title')} help={t('jobs-help')}>
      <Loaded query={jobs}>
        {({ node, items }) => (
          <Card title={t('cluster-node', { node })} flush>
            <DataTable
              label={t('jobs-title')}
              rows={[...items].sort((a, b) => b.consecutive_failures - a.consecutive_failures)}
              rowKey={(job) => job.name}
              columns={[
                {
                  id: 'name',
                  header: t('name'),
                  value: (job) => job.name,
                  cell: (job) => job.name,
                },
                {
                  id: 'state',
                  header: t('state'),
                  cell: ({ state, consecutive_failures: failures }) => (
                    <Badge tone={failures > 0 ? 'danger' : 'neutral'}>
                      {t(`jobs-state-${failures > 0 ? 'failing' : state}`)}
                    </Badge>
                  ),
                },
                {
                  id: 'run',
                  header: t('jobs-last-run'),
                  cell: ({ last_run_ms: ms, state }) =>
                    (ms || state !== 'running') && (
                      <Time relative value={ms ? new Date(ms) : null} />
                    ),
                },
                {
                  id: 'error',
                  header: t('jobs-error'),
                  cell: (job) => job.consecutive_failures > 0 && job.last_error,
                },
              ]}
            />
          </Card>
        )}
      </Loaded>
    </Page>
  );
}
