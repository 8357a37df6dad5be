import { api, call, type Schemas } from '@/api';
import { path } from '@/app';
import { featureLabel, FEATURES } from '@/features/roles/features';
import { useFormat, useT } from '@/i18n';
import {
  Badge,
  Button,
  Checkbox,
  DataTable,
  Dialog,
  Empty,
  Fieldset,
  Form,
  Grid,
  Link,
  NumberField,
  Page,
  Row,
  SizeField,
  TextField,
  runBulk,
  useForm,
  type Column,
} from '@/ui';
import { Package, Plus } from 'lucide-react';
import { useState } from 'react';
import { PlanRates } from './PlanRates';

type Plan = Schemas['Plan'];
const COUNTS = ['mailboxes', 'aliases', 'max_domains', 'subdomains'] as const;
const RATES = ['account_limits', 'customer_limits'] as const;
const labelOf = (id: string) => `plans-${id.replace('_', '-')}`;

const fieldsOf = (plan?: Plan) => ({
  name: plan?.name ?? '',
  storage_bytes: plan?.storage_bytes ?? null,
  mailboxes: plan?.mailboxes ?? null,
  aliases: plan?.aliases ?? null,
  subdomains: plan?.subdomains ?? null,
  max_domains: plan?.max_domains ?? null,
  overcommit: plan?.overcommit ?? false,
  disabled_features: plan?.disabled_features ?? [],
  account_limits: plan?.account_limits ?? ({} as Schemas['PlanRates']),
  customer_limits: plan?.customer_limits ?? ({} as Schemas['PlanRates']),
});
const named = (plan: Plan) => ({ params: { path: { plan: plan.name } } });
const remove = (plan: Plan) => call(api.DELETE('/plans/{plan}', named(plan)));
const undo = (plan: Plan) => call(api.POST('/plans', { body: fieldsOf(plan) }));

export default function Plans() {
  const [t, f] = [useT(), useFormat()];
  const [editing, setEditing] = useState<{ plan?: Plan }>();
  const columns: Column<Plan>[] = [
    { id: 'name', header: t('name'), sortable: true, cell: (plan) => <strong>{plan.name}</strong> },
    {
      id: 'storage',
      header: t('plans-storage'),
      sortable: true,
      cell: ({ storage_bytes, overcommit }) => (
        <Row>
          {storage_bytes === null ? t('unlimited') : f.size(storage_bytes)}
          {overcommit && <Badge tone="info">{t('plans-overcommitted')}</Badge>}
        </Row>
      ),
    },
    ...COUNTS.map((id): Column<Plan> => ({
      id,
      header: t(labelOf(id)),
      sortable: id !== 'max_domains',
      align: 'end',
      cell: (plan) => (plan[id] === null ? t('unlimited') : f.number(plan[id])),
    })),
    {
      id: 'features',
      header: t('plans-without'),
      cell: ({ disabled_features: all }) =>
        all.length > 0 ? all.map((name) => t(featureLabel(name))).join(', ') : t('none'),
    },
    {
      id: 'domains',
      header: t('plans-used-by'),
      sortable: true,
      align: 'end',
      cell: ({ name, domains }) =>
        domains > 0 ? (
          <Link to={path`/domains?plan=${name}`}>{t('plans-domains', { count: domains })}</Link>
        ) : (
          t('none')
        ),
    },
  ];
  const create = (
    <Button variant="primary" icon={Plus} onPress={() => setEditing({})}>
      {t('plans-create')}
    </Button>
  );
  return (
    <Page title={t('plans-title')} help={t('plans-help')} actions={create}>
      <DataTable
        id="plans"
        label={t('plans-title')}
        columns={columns}
        rowKey={(plan) => plan.id}
        rowName={(plan) => plan.name}
        load={(query) => call(api.GET('/plans', { params: { query } }))}
        rowActions={(plan) => [
          { label: t('edit'), onAction: () => setEditing({ plan }) },
          {
            label: t('delete'),
            danger: true,
            onAction: () => runBulk([plan], ({ name }) => name, remove, { undo }),
          },
        ]}
        bulk={[{ label: t('delete'), danger: true, each: remove, undo }]}
        empty={
          <Empty icon={Package} title={t('plans-empty')}>
            {t('plans-empty-help')}
          </Empty>
        }
      />
      {editing && <PlanDialog {...editing} onClose={() => setEditing(undefined)} />}
    </Page>
  );
}

function PlanDialog({ plan, onClose }: { plan?: Plan; onClose: () => void }) {
  const t = useT();
  const form = useForm({
    initial: fieldsOf(plan),
    fields: { 'name-taken': 'name' },
    submit: (body) =>
      plan
        ? call(api.PATCH('/plans/{plan}', { ...named(plan), body }))
        : call(api.POST('/plans', { body })),
    success: t('saved'),
    onDone: onClose,
  });
  const disabled = form.values.disabled_features;
  const feature = (name: Schemas['Feature']) => (
    <Checkbox
      key={name}
      label={t(featureLabel(name))}
      value={!disabled.includes(name)}
      onChange={(on) =>
        form.set(
          'disabled_features',
          on ? disabled.filter((one) => one !== name) : [...disabled, name],
        )
      }
    />
  );
  return (
    <Dialog title={plan?.name ?? t('plans-create')} onClose={onClose}>
      <Form form={form} submit={t(plan ? 'save' : 'create')} onCancel={onClose}>
        <TextField {...form.field('name')} label={t('name')} required autoFocus />
        <Fieldset legend={t('plans-limits')} help={t('plans-limits-help')}>
          <Grid>
            <SizeField
              {...form.field('storage_bytes')}
              label={t('plans-storage')}
              placeholder={t('unlimited')}
            />
            {COUNTS.map((id) => (
              <NumberField
                key={id}
                {...form.field(id)}
                label={t(labelOf(id))}
                min={0}
                placeholder={t('unlimited')}
              />
            ))}
          </Grid>
        </Fieldset>
        <Checkbox
          {...form.field('overcommit')}
          label={t('plans-overcommit')}
          help={t('plans-overcommit-help')}
        />
        <Fieldset legend={t('permissions-features')} help={t('plans-features-help')}>
          <Grid>{FEATURES.map(feature)}</Grid>
        </Fieldset>
        <Fieldset legend={t('plans-rates')} help={t('plans-rates-help')}>
          {RATES.map((id) => (
            <PlanRates key={id} {...form.field(id)} label={t(labelOf(id))} errors={form.errors} />
          ))}
        </Fieldset>
      </Form>
    </Dialog>
  );
}
