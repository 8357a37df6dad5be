import { api, call, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  AddressField,
  Alert,
  Badge,
  Dialog,
  Form,
  Muted,
  NumberField,
  Secret,
  Select,
  Table,
  TextField,
  useForm,
  type Tone,
} from '@/ui';
import { useState } from 'react';

interface Closable {
  onClose: () => void;
}

const HOUR_MS = 3_600_000;
const VERDICTS: Record<string, Tone> = { equal: 'success', different: 'danger' };

export function JoinDialog({ standalone, onClose }: Closable & { standalone: boolean }) {
  const t = useT();
  const [token, setToken] = useState<string>();
  const form = useForm({
    initial: { zone: '', hours: 24 as number | null },
    async submit({ zone, hours }) {
      if (standalone) await call(api.POST('/cluster'));
      const body = { zone: zone.trim() || undefined, valid_ms: Math.round((hours ?? 0) * HOUR_MS) };
      setToken((await call(api.POST('/cluster/tokens', { body }))).token);
    },
    fields: { valid_ms: 'hours' },
  });
  return (
    <Dialog title={t('cluster-join')} onClose={onClose}>
      {token ? (
        <>
          <p>{t('cluster-join-next')}</p>
          <Secret label={t('cluster-join-command')} value={`estafette cluster join ${token}`} />
        </>
      ) : (
        <Form form={form} submit={t('cluster-join-submit')} onCancel={onClose}>
          {standalone && <Alert>{t('cluster-join-first')}</Alert>}
          <TextField
            {...form.field('zone')}
            label={t('cluster-zone')}
            help={t('cluster-zone-help')}
            autoFocus
          />
          <NumberField
            {...form.field('hours')}
            label={t('cluster-join-hours')}
            min={1}
            max={720}
            required
          />
        </Form>
      )}
    </Dialog>
  );
}

export function MoveDialog({ loads, onClose }: Closable & { loads: Schemas['ShardLoad'][] }) {
  const t = useT();
  const form = useForm({
    initial: { account: '', to: '' },
    submit: ({ account, to }) =>
      call(
        api.POST('/cluster/migrations', {
          body: { account: account.trim(), to: to ? Number(to) : undefined },
        }),
      ),
    fields: { 'unknown-account': 'account', 'migration-in-progress': 'account' },
    success: t('cluster-move-started'),
    onDone: onClose,
  });
  const shards = loads.map(({ shard, accounts }) => ({
    value: `${shard}`,
    label: t('cluster-shard-load', { name: `shard-${shard}`, count: accounts }),
  }));
  return (
    <Dialog title={t('cluster-move')} onClose={onClose}>
      <Form form={form} submit={t('cluster-move-submit')} onCancel={onClose}>
        <AddressField
          {...form.field('account')}
          offer="accounts"
          label={t('account')}
          help={t('cluster-move-help')}
          required
          autoFocus
        />
        <Select
          {...form.field('to')}
          label={t('cluster-move-to')}
          options={[{ value: '', label: t('cluster-move-emptiest') }, ...shards]}
        />
      </Form>
    </Dialog>
  );
}

/** Shows the plan of a dry run before it offers to start. */
export function RebalanceDialog({ onClose }: Closable) {
  const [t, f] = [useT(), useFormat()];
  const [plan, setPlan] = useState<Schemas['PlannedMigration'][]>();
  const form = useForm({
    initial: {},
    submit: () =>
      call(api.POST('/cluster/rebalance', { body: { dry_run: !plan } }), {
        refresh: Boolean(plan),
      }),
    success: plan && t('cluster-move-started'),
    onDone: (result) => (plan ? onClose() : setPlan(result.migrations)),
  });
  if (plan?.length === 0) {
    return (
      <Dialog title={t('cluster-rebalance')} onClose={onClose}>
        <Alert tone="success">{t('cluster-balanced')}</Alert>
      </Dialog>
    );
  }
  return (
    <Dialog title={t('cluster-rebalance')} onClose={onClose}>
      <Form
        form={form}
        submit={
          plan ? t('cluster-rebalance-start', { count: plan.length }) : t('cluster-rebalance-plan')
        }
        onCancel={onClose}
      >
        <Muted>{t('cluster-rebalance-help')}</Muted>
        {plan && (
          <Table
            label={t('cluster-moves')}
            rows={plan}
            rowKey={(row) => row.account}
            columns={[
              { id: 'account', header: t('account'), cell: (row) => row.account },
              {
                id: 'route',
                header: t('cluster-route'),
                cell: ({ from, to }) => `shard-${from} → shard-${to}`,
              },
              { id: 'size', header: t('size'), align: 'end', cell: (row) => f.size(row.bytes) },
            ]}
          />
        )}
      </Form>
    </Dialog>
  );
}

export function CompareDialog({ onClose }: Closable) {
  const t = useT();
  const [groups, setGroups] = useState<Schemas['GroupComparison'][]>();
  const form = useForm({
    initial: {},
    submit: () => call(api.GET('/cluster/comparison')),
    onDone: (result) => setGroups(result.groups),
  });
  return (
    <Dialog title={t('cluster-compare')} onClose={onClose}>
      <Form
        form={form}
        submit={t(groups ? 'cluster-compare-again' : 'cluster-compare-submit')}
        onCancel={groups ? undefined : onClose}
      >
        <Muted>{t('cluster-compare-help')}</Muted>
        {groups && (
          <Table
            label={t('cluster-compare')}
            rows={groups}
            rowKey={(row) => row.group}
            columns={[
              { id: 'name', header: t('name'), cell: (row) => row.group },
              {
                id: 'replicas',
                header: t('cluster-replica-count'),
                align: 'end',
                cell: (row) => row.replicas.length,
              },
              {
                id: 'verdict',
                header: t('state'),
                cell: ({ verdict }) => (
                  <Badge tone={VERDICTS[verdict] ?? 'warning'}>
                    {t(`cluster-verdict-${verdict}`)}
                  </Badge>
                ),
              },
            ]}
          />
        )}
      </Form>
    </Dialog>
  );
}
