import { api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  Badge,
  Card,
  confirm,
  Meter,
  Muted,
  Row,
  Stack,
  Table,
  toast,
  type Column,
  type MenuAction,
  type Tone,
} from '@/ui';
import { Play, Trash2, Unplug, Waves } from 'lucide-react';

type Node = Pick<
  Schemas['ClusterNode'],
  'id' | 'state' | 'standing' | 'zone' | 'address' | 'safe_to_stop'
>;

const TONES: Record<string, Tone> = {
  active: 'success',
  leaving: 'info',
  unreachable: 'warning',
  rebuilding: 'warning',
  behind: 'warning',
  recovering: 'info',
  impaired: 'warning',
};

export function Nodes({ cluster }: { cluster: Schemas['ClusterStatus'] }) {
  const [t, f] = [useT(), useFormat()];
  const activity = useGet(
    '/cluster/activity',
    { params: { query: { hours: 1 } } },
    { refetchInterval: 15000 },
  );
  const about = (row: Node) => activity.data?.nodes.find(({ node }) => node === row.id);
  const alone = {
    id: cluster.node,
    state: 'active',
    standing: null,
    zone: '',
    address: '',
    safe_to_stop: false,
  };
  const rows: Node[] = cluster.nodes.length > 0 ? cluster.nodes : [alone];
  const replicas = (row: Node) =>
    cluster.groups.filter(({ members }) => members.some(({ node }) => node === row.id)).length;

  const actions = (row: Node): MenuAction[] => {
    const values = { node: row.id };
    const params = { path: values };
    const set = (state: Schemas['NodeState']) =>
      call(api.PATCH('/cluster/nodes/{node}', { params, body: { state } }));
    const agreed = (what: string) =>
      confirm({
        title: t(`cluster-${what}-title`, values),
        body: t(`cluster-${what}-body`),
        action: t(`cluster-${what}`),
        danger: true,
      });
    return [
      {
        label: t('cluster-drain'),
        icon: Waves,
        hidden: row.state === 'leaving' || row.state === 'dead',
        onAction: () =>
          set('leaving').then(() =>
            toast(t('cluster-draining', values), { undo: () => set('active') }),
          ),
      },
      {
        label: t('cluster-activate'),
        icon: Play,
        hidden: row.state !== 'leaving',
        onAction: () => set('active'),
      },
      {
        label: t('cluster-give-up'),
        icon: Unplug,
        danger: true,
        hidden: row.state !== 'unreachable',
        onAction: async () => (await agreed('give-up')) && set('dead'),
      },
      {
        label: t('cluster-remove'),
        icon: Trash2,
        danger: true,
        async onAction() {
          if (!(await agreed('remove'))) return;
          await call(api.DELETE('/cluster/nodes/{node}', { params }));
          toast(t('cluster-removed', values));
        },
      },
    ];
  };
  const disk = (row: Node) => {
    const space = about(row)?.disk;
    if (!space) return null;
    const text = t('cluster-disk-free', {
      free: f.size(space.free_bytes),
      total: f.size(space.total_bytes),
    });
    return (
      <Meter
        label={t('cluster-disk')}
        value={space.total_bytes - space.free_bytes}
        max={space.total_bytes}
        text={text}
      />
    );
  };
  const columns: Column<Node>[] = [
    {
      id: 'node',
      header: t('name'),
      cell: (row) => (
        <Stack gap="s">
          <strong>
            {[t('cluster-node', { node: row.id }), about(row)?.hostname]
              .filter(Boolean)
              .join(' · ')}
          </strong>
          {row.address && <Muted>{[row.address, row.zone].filter(Boolean).join(' · ')}</Muted>}
        </Stack>
      ),
    },
    {
      id: 'state',
      header: t('state'),
      cell: ({ state, standing }) => (
        <Row>
          <Badge tone={TONES[state] ?? 'danger'}>{t(`cluster-state-${state}`)}</Badge>
          {standing && standing !== 'well' && (
            <Badge tone={TONES[standing] ?? 'danger'}>{t(`cluster-standing-${standing}`)}</Badge>
          )}
        </Row>
      ),
    },
    { id: 'version', header: t('cluster-version'), cell: (row) => about(row)?.version },
    { id: 'disk', header: t('cluster-disk'), cell: disk },
    { id: 'replicas', header: t('cluster-replica-count'), align: 'end', cell: replicas },
    {
      id: 'safe',
      header: t('cluster-safe'),
      cell: (row) =>
        row.safe_to_stop ? (
          <Badge tone="success">{t('yes')}</Badge>
        ) : (
          <Badge tone={rows.length > 1 ? 'warning' : 'neutral'}>
            {t(rows.length > 1 ? 'cluster-unsafe' : 'cluster-only')}
          </Badge>
        ),
    },
  ];
  return (
    <Card
      title={t('cluster-nodes')}
      description={t(rows.length > 1 ? 'cluster-nodes-help' : 'cluster-standalone')}
      flush
    >
      <Table
        label={t('cluster-nodes')}
        rows={rows}
        rowKey={(row) => row.id}
        rowName={(row) => t('cluster-node', { node: row.id })}
        columns={columns}
        rowActions={rows.length > 1 ? actions : undefined}
      />
    </Card>
  );
}
