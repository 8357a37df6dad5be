import { api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Badge, Button, Card, DataTable, Loaded, Muted, Page, Row, Table, Time, toast } from '@/ui';
import { GitCompareArrows, MoveRight, Plus, Scale, X } from 'lucide-react';
import { useState } from 'react';
import { ColdTier } from './ColdTier';
import { CompareDialog, JoinDialog, MoveDialog, RebalanceDialog } from './dialogs';
import { FailedCommands } from './FailedCommands';
import { Faults } from './Faults';
import { Nodes } from './Nodes';

const LIVE = { refetchInterval: 5000 };
/** The lag, in log entries, above which a replica is marked. */
const LAG_NOTED = 100;

function Shards({
  groups,
  loads,
}: {
  groups: Schemas['ClusterGroup'][];
  loads: Schemas['ShardLoad'][];
}) {
  const [t, f] = [useT(), useFormat()];
  const accounts = (row: Schemas['ClusterGroup']) =>
    loads.find(({ shard }) => `shard-${shard}` === row.group)?.accounts;
  const replica = ({ node, voter, lag }: Schemas['Replica']) => (
    <Badge key={node} tone={lag === null || lag > LAG_NOTED ? 'warning' : 'neutral'}>
      {t('cluster-node', { node })}
      {!voter && ` · ${t('cluster-learner')}`}
      {lag !== 0 &&
        ` · ${lag === null ? t('cluster-lag-unknown') : t('cluster-lag', { count: lag })}`}
    </Badge>
  );
  return (
    <DataTable
      label={t('cluster-shards')}
      rows={groups}
      rowKey={(row) => row.group}
      search={groups.length > 10 ? undefined : false}
      columns={[
        { id: 'name', header: t('name'), value: (row) => row.group, cell: (row) => row.group },
        {
          id: 'leader',
          header: t('cluster-leader'),
          value: (row) => row.leader,
          cell: ({ leader }) =>
            leader === null ? (
              <Badge tone="danger">{t('cluster-no-leader')}</Badge>
            ) : (
              t('cluster-node', { node: leader })
            ),
        },
        {
          id: 'lag',
          header: t('cluster-replicas'),
          value: (row) =>
            Math.max(0, ...row.members.map(({ lag }) => lag ?? Number.MAX_SAFE_INTEGER)),
          cell: (row) => <Row>{row.members.map(replica)}</Row>,
        },
        {
          id: 'accounts',
          header: t('cluster-accounts'),
          align: 'end',
          value: accounts,
          cell: (row) => (accounts(row) === undefined ? null : f.number(accounts(row) ?? 0)),
        },
      ]}
    />
  );
}

function Moves({ moves }: { moves: Schemas['Migration'][] }) {
  const [t, f] = [useT(), useFormat()];
  const abort = async (account: string) => {
    await call(api.DELETE('/cluster/migrations/{account}', { params: { path: { account } } }));
    toast(t('cluster-move-aborted', { account }));
  };
  return (
    <Card title={t('cluster-moves')} flush>
      <Table
        label={t('cluster-moves')}
        rows={moves}
        rowKey={(row) => row.username}
        columns={[
          { id: 'account', header: t('account'), cell: (row) => row.username },
          {
            id: 'route',
            header: t('cluster-route'),
            cell: ({ from, to }) => `shard-${from} → shard-${to}`,
          },
          {
            id: 'state',
            header: t('state'),
            cell: (row) => (
              <>
                {t(`cluster-phase-${row.phase}`)} <Muted>{row.problem}</Muted>
              </>
            ),
          },
          {
            id: 'started',
            header: t('cluster-started'),
            cell: (row) => <Time relative value={new Date(row.started_ms)} />,
          },
          { id: 'size', header: t('size'), align: 'end', cell: (row) => f.size(row.bytes) },
        ]}
        rowActions={(row) => [
          { label: t('cluster-move-abort'), icon: X, onAction: () => abort(row.username) },
        ]}
      />
    </Card>
  );
}

export default function Cluster() {
  const t = useT();
  const cluster = useGet('/cluster', {}, LIVE);
  const loads = useGet('/status', {}, LIVE).data?.shards ?? [];
  const [dialog, setDialog] = useState<'join' | 'move' | 'rebalance' | 'compare'>();
  const close = () => setDialog(undefined);
  const add = (
    <Button
      variant="primary"
      icon={Plus}
      disabled={!cluster.data}
      onPress={() => setDialog('join')}
    >
      {t('cluster-join')}
    </Button>
  );
  const tools = (
    <>
      <Button small icon={MoveRight} onPress={() => setDialog('move')}>
        {t('cluster-move')}
      </Button>
      <Button small icon={Scale} onPress={() => setDialog('rebalance')}>
        {t('cluster-rebalance')}
      </Button>
      <Button small icon={GitCompareArrows} onPress={() => setDialog('compare')}>
        {t('cluster-compare')}
      </Button>
    </>
  );
  return (
    <Page title={t('cluster-title')} help={t('cluster-help')} actions={add}>
      <Loaded query={cluster}>
        {(data) => (
          <>
            <Faults faults={data.faults ?? []} />
            {data.failed_commands?.length ? (
              <FailedCommands commands={data.failed_commands} />
            ) : null}
            <Nodes cluster={data} />
            <ColdTier />
            {data.migrations.length > 0 && <Moves moves={data.migrations} />}
            <Card
              title={t('cluster-shards')}
              description={t('cluster-shards-help')}
              actions={tools}
              flush
            >
              <Shards groups={data.groups} loads={loads} />
            </Card>
            {dialog === 'join' && <JoinDialog standalone={!data.cluster} onClose={close} />}
            {dialog === 'move' && <MoveDialog loads={loads} onClose={close} />}
            {dialog === 'rebalance' && <RebalanceDialog onClose={close} />}
            {dialog === 'compare' && <CompareDialog onClose={close} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}
