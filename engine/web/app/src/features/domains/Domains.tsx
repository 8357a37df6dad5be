import { api, ApiError, call, useGet, type Schemas } from '@/api';
import { administers, path, sells, soleCustomer, useAccess, useNavigate } from '@/app';
import { loadAllMessages, useFormat, useT } from '@/i18n';
import { Badge, Button, DataTable, Empty, Link, Page, type Column } from '@/ui';
import { Globe, Plus } from 'lucide-react';
import { lazy, Suspense, useState, type ComponentProps } from 'react';
import { changeDomain, deleteDomain, suspendDomain } from './actions';
import { usePlanOptions, useWarnings } from './shared';
import './domains.css';

type Domain = Schemas['DomainOverview'];

const CreationDialog = lazy(async () => {
  const [loaded] = await Promise.all([import('./CreateDomain'), loadAllMessages()]);
  return { default: loaded.CreateDomain };
});

function CreateDomain(props: ComponentProps<typeof CreationDialog>) {
  return (
    <Suspense>
      <CreationDialog {...props} />
    </Suspense>
  );
}

export default function Domains() {
  const [t, f, access, navigate] = [useT(), useFormat(), useAccess(), useNavigate()];
  const [creating, setCreating] = useState(false);
  const plans = usePlanOptions(sells(access));
  const hidden = !sells(access);
  const create = sells(access) && (
    <Button variant="primary" icon={Plus} onPress={() => setCreating(true)}>
      {t('domains-create')}
    </Button>
  );
  const columns: Column<Domain>[] = [
    {
      id: 'name',
      header: t('domain'),
      sortable: true,
      cell: (row) => (
        <div>
          <Link to={path`/domains/${row.name}`}>{row.name}</Link>
          <p className="muted domain-note">{t('domains-prefix-is', { prefix: row.prefix })}</p>
        </div>
      ),
    },
    { id: 'customer', header: t('customers-customer'), cell: (row) => row.customer },
    {
      id: 'plan',
      header: t('plans-plan'),
      sortable: true,
      cell: (row) => (
        <div>
          {row.plan}
          <p className="muted domain-note">
            {t('domains-quota-is', { size: f.size(row.default_quota_bytes) })}
          </p>
        </div>
      ),
    },
    {
      id: 'accounts',
      header: t('accounts-title'),
      sortable: true,
      align: 'end',
      cell: (row) => f.number(row.accounts),
    },
    {
      id: 'aliases',
      header: t('plans-aliases'),
      align: 'end',
      cell: (row) => f.number(row.own_aliases),
    },
    {
      id: 'used',
      header: t('plans-storage'),
      sortable: true,
      align: 'end',
      cell: (row) => f.size(row.used_bytes),
    },
    { id: 'state', header: t('state'), cell: (row) => <State domain={row} /> },
  ];
  const suspension = (suspended: boolean) => ({
    label: t(suspended ? 'domains-suspend' : 'domains-resume'),
    each: ({ name, suspended_with }: Domain) => {
      if (!suspended_with) return changeDomain(name, { suspended });
      throw new ApiError(0, { code: 'suspended-with', values: { name: suspended_with } });
    },
    undo: (row: Domain) => changeDomain(row.name, { suspended: row.suspended }),
  });
  const own = soleCustomer(access);
  const actions = create || (own && <AddOwnDomain name={own} />);
  return (
    <Page title={t('domains-title')} help={t('domains-help')} actions={actions}>
      <DataTable
        id="domains"
        label={t('domains-title')}
        load={(query, { plan }) =>
          call(api.GET('/domains', { params: { query: { ...query, plan } } }))
        }
        rowKey={(row) => row.id}
        rowName={(row) => row.name}
        columns={columns}
        defaultSort={{ sort: 'name', order: 'asc' }}
        search={t('domains-filter')}
        filters={
          sells(access) ? [{ id: 'plan', label: t('plans-plan'), options: plans }] : undefined
        }
        bulk={sells(access) ? [suspension(true), suspension(false)] : undefined}
        rowActions={(row) => [
          { label: t('domains-overview'), onAction: () => navigate(path`/domains/${row.name}`) },
          {
            label: t('domains-settings'),
            hidden: !administers(access, { domain: row.name }),
            onAction: () => navigate(path`/domains/${row.name}/settings`),
          },
          {
            label: t(row.suspended ? 'domains-resume' : 'domains-suspend'),
            hidden: hidden || Boolean(row.suspended_with),
            onAction: () => suspendDomain(row.name, !row.suspended),
          },
          { label: t('delete'), danger: true, hidden, onAction: () => deleteDomain(row.name) },
        ]}
        empty={
          <Empty icon={Globe} title={t('domains-empty')}>
            {t('domains-empty-help')}
          </Empty>
        }
      />
      {creating && <CreateDomain onClose={() => setCreating(false)} />}
    </Page>
  );
}

/** Lets the administrator of a customer add a further domain. */
function AddOwnDomain({ name }: { name: string }) {
  const t = useT();
  const customer = useGet('/customers/{customer}', { params: { path: { customer: name } } }).data;
  const [adding, setAdding] = useState(false);
  if (!customer) return null;
  return (
    <>
      <Button variant="primary" icon={Plus} onPress={() => setAdding(true)}>
        {t('domains-create')}
      </Button>
      {adding && <CreateDomain customer={customer} onClose={() => setAdding(false)} />}
    </>
  );
}

/** The short form of each finding. The other findings concern the DNS. */
const BADGES: Record<string, string | undefined> = {
  'domain-storage': 'domains-warn-storage',
  'domain-quotas': 'domains-warn-full',
  'domain-destinations': 'domains-warn-dead',
  'domain-queue': 'domains-warn-stuck',
};

function State({ domain }: { domain: Domain }) {
  const t = useT();
  const checks = useWarnings(domain.name).data?.checks ?? [];
  const found = checks.filter(({ status }) => status === 'failed');
  const badges = [
    domain.suspended && t('domains-suspended'),
    !domain.proof.method && t('domains-proof-by-none'),
    domain.state !== 'live' && t(`domains-state-${domain.state}`),
    ...new Set(found.map(({ code, count }) => t(BADGES[code] ?? 'domains-warn-dns', { count }))),
  ].filter((text) => typeof text === 'string');
  if (badges.length === 0) return <Badge tone="success">{t('domains-active')}</Badge>;
  return (
    <div className="row domain-state">
      {badges.map((text) => (
        <Badge key={text} tone="warning">
          {text}
        </Badge>
      ))}
    </div>
  );
}
