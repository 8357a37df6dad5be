import { useGet } from '@/api';
import { useT } from '@/i18n';
import { Alert, Stack } from '@/ui';

const REFRESH_MS = 3000;

/** Shows the progress of the restore that is filling the cluster, and nothing without one. */
export function ClusterRestore() {
  const t = useT();
  const { data } = useGet('/backups/cluster-restore', {}, { refetchInterval: REFRESH_MS });
  if (!data || data.phase === 'none') return null;
  const isDamaged = data.nodes.some(
    (node) => node.unavailable_messages + node.damaged_cold_accounts > 0,
  );
  const errors = data.nodes.filter((node) => node.error);
  const isStalled = errors.length > 0 || (isDamaged && !data.allow_missing);
  return (
    <Alert tone={isStalled ? 'danger' : 'info'} title={t('backups-restoring')}>
      <Stack>
        <span>
          {t(`backups-restoring-${data.phase}`, {
            joined: data.nodes.length,
            wanted: data.nodes_wanted,
            shards: data.waiting_shards.length,
            arrived: data.messages - data.missing_messages,
            total: data.messages,
          })}
        </span>
        {isDamaged && !data.allow_missing && <span>{t('backups-restoring-damaged')}</span>}
        {errors.map(({ node, error }) => (
          <span key={node} lang="en">{`node ${node}: ${error}`}</span>
        ))}
      </Stack>
    </Alert>
  );
}
