import { api, call, type Schemas } from '@/api';
import { useT } from '@/i18n';
import { Badge, Card, confirm, Muted, Table, toast } from '@/ui';
import { RefreshCw, SkipForward, Trash2 } from 'lucide-react';

const REQUESTS = {
  force: (id: string) =>
    call(api.POST('/cluster/failed-commands/{id}/set-aside', { params: { path: { id } } })),
  retry: (id: string) =>
    call(api.POST('/cluster/failed-commands/{id}/retry', { params: { path: { id } } })),
  discard: (id: string) =>
    call(api.DELETE('/cluster/failed-commands/{id}', { params: { path: { id } } })),
};

/** The commands at which a replica is stalled, and those that were set aside. */
export function FailedCommands({ commands }: { commands: Schemas['FailedCommand'][] }) {
  const t = useT();
  const order = (name: keyof typeof REQUESTS, id: string) => {
    const label = t(`cluster-command-${name}`);
    const onAction = async () => {
      const body = t(`cluster-command-${name}-body`, { id });
      if (!(await confirm({ title: label, body, action: label, danger: true }))) return;
      await REQUESTS[name](id);
      toast(t(`cluster-command-${name}-done`));
    };
    return { label, onAction };
  };
  return (
    <Card title={t('cluster-commands')} description={t('cluster-commands-help')} flush>
      <Table
        label={t('cluster-commands')}
        rows={commands}
        rowKey={(row) => `${row.id} ${row.state}`}
        rowName={(row) => row.id}
        columns={[
          { id: 'entry', header: t('cluster-command-entry'), cell: (row) => row.id },
          { id: 'account', header: t('account'), cell: (row) => row.usernames.join(', ') },
          {
            id: 'state',
            header: t('state'),
            cell: ({ state, nodes }) => (
              <>
                <Badge tone={state === 'set-aside' ? 'warning' : 'danger'}>
                  {t(`cluster-command-${state}`)}
                </Badge>{' '}
                <Muted>{nodes.map((node) => t('cluster-node', { node })).join(', ')}</Muted>
              </>
            ),
          },
          {
            id: 'cause',
            header: t('cluster-command-cause'),
            cell: (row) => `${row.kind}: ${row.cause}`,
          },
        ]}
        rowActions={({ id, state }) => [
          { ...order('force', id), icon: SkipForward, hidden: state !== 'stalled' },
          { ...order('retry', id), icon: RefreshCw, hidden: state !== 'set-aside' },
          { ...order('discard', id), icon: Trash2, hidden: state !== 'set-aside' },
        ]}
      />
    </Card>
  );
}
