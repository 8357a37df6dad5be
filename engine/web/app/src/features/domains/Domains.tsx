import { api, ApiError, call, useGet, type Schemas } from '@/api';
import { administers, path, useAccess, useNavigate, useSearchParam } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Badge,
  Button,
  Card,
  DataTable,
  Empty,
  Grid,
  Link,
  Loaded,
  Muted,
  Page,
  Row,
  Stack,
  TextField,
  type Column,
} from '@/ui';
import { Globe, Plus } from 'lucide-react';
import { useEffect, useState } from 'react';
import { changeDomain, deleteDomain, suspendDomain } from './actions';
import { CreateDomain } from './CreateDomain';
import { CountMeter, hasDnsFault, SizeMeter, usePlanOptions, useWarnings } from './shared';
import './domains.css';

type Domain = Schemas['DomainOverview'];

export default function Domains() {
  const [t, f, access, navigate] = [useT(), useFormat(), useAccess(), useNavigate()];
  const [creating, setCreating] = useState(false);
  const plans = usePlanOptions(access.operator);
  const hidden = !access.operator;
  const create = access.operator && (
    <Button variant="primary" icon={Plus} onPress={() => setCreating(true)}>
      {t('domains-create')}
    </Button>
  );
  const count = (id: string, usage: (row: Domain) => Schemas['PlanUsage']): Column<Domain> => ({
    id,
    header: t(`plans-${id}`),
    cell: (row) => <CountMeter hideLabel label={t(`plans-${id}`)} usage={usage(row)} />,
  });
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
    count('mailboxes', (row) => row.mailboxes),
    count('aliases', (row) => row.plan_aliases),
    count('subdomains', (row) => row.subdomains),
    {
      id: 'used',
      header: t('plans-storage'),
      sortable: true,
      cell: (row) => (
        <SizeMeter
          hideLabel
          label={t('plans-storage')}
          used={row.plan_used_bytes}
          max={row.storage_bytes.allowed}
        />
      ),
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
  return (
    <Page title={t('domains-title')} help={t('domains-help')} actions={create}>
      <Search />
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
          access.operator ? [{ id: 'plan', label: t('plans-plan'), options: plans }] : undefined
        }
        bulk={access.operator ? [suspension(true), suspension(false)] : undefined}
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

function State({ domain }: { domain: Domain }) {
  const t = useT();
  const { data } = useWarnings(domain.name);
  const badges = [
    domain.suspended && t('domains-suspended'),
    domain.state !== 'live' && t(`domains-state-${domain.state}`),
    data?.storage_full && t('domains-warn-storage'),
    domain.nearly_full > 0 && t('domains-warn-full', { count: domain.nearly_full }),
    data && data.dead_destinations.length > 0 && t('domains-warn-dead'),
    data && hasDnsFault(data) && t('domains-warn-dns'),
    data && data.stuck_messages > 0 && t('domains-warn-stuck', { count: data.stuck_messages }),
  ].filter((text) => typeof text === 'string');
  if (badges.length === 0) return <Badge tone="success">{t('domains-active')}</Badge>;
  return (
    <Row>
      {badges.map((text) => (
        <Badge key={text} tone="warning">
          {text}
        </Badge>
      ))}
    </Row>
  );
}

/** One search over customers, domains, accounts and aliases. */
function Search() {
  const [t, { operator }] = [useT(), useAccess()];
  const [wanted, setWanted] = useSearchParam('find');
  const [typed, setTyped] = useState(wanted);
  useEffect(() => setTyped(wanted), [wanted]);
  useEffect(() => {
    const timer = setTimeout(() => typed !== wanted && setWanted(typed), 250);
    return () => clearTimeout(timer);
  }, [typed, wanted, setWanted]);
  const search = wanted.trim();
  const found = useGet(
    '/search',
    { params: { query: { search, limit: 8 } } },
    { enabled: search !== '' },
  );
  return (
    <Card>
      <Stack>
        <TextField
          name="find"
          type="search"
          label={t('domains-search')}
          placeholder={t('domains-search-example')}
          value={typed}
          onChange={setTyped}
        />
        {search && (
          <Loaded query={found}>
            {({ customers, domains, accounts, aliases }) => (
              <Grid columns={operator ? 4 : 3}>
                {operator && (
                  <Found
                    title={t('customers-title')}
                    more={customers.more}
                    links={customers.items.map((one) => [
                      one.name,
                      path`/operator/customers/${one.name}`,
                      one.plan,
                    ])}
                  />
                )}
                <Found
                  title={t('domains-title')}
                  more={domains.more}
                  links={domains.items.map((one) => [
                    one.name,
                    path`/domains/${one.name}`,
                    one.description,
                  ])}
                />
                <Found
                  title={t('accounts-title')}
                  more={accounts.more}
                  links={accounts.items.map((one) => [
                    one.addresses[0]?.address ?? one.username,
                    one.domain
                      ? path`/domains/${one.domain}/accounts/${one.username}`
                      : '/operator/access',
                    one.real_name,
                  ])}
                />
                <Found
                  title={t('aliases-title')}
                  more={aliases.more}
                  links={aliases.items.map((one) => [
                    one.address,
                    path`/domains/${one.address.split('@').at(-1) ?? ''}/aliases?search=${one.address}`,
                    one.destinations.slice(0, 3).join(', '),
                  ])}
                />
              </Grid>
            )}
          </Loaded>
        )}
      </Stack>
    </Card>
  );
}

function Found(props: {
  title: string;
  more: boolean;
  links: [name: string, to: string, note: string][];
}) {
  const t = useT();
  return (
    <section className="found" aria-label={t('domains-found', { kind: props.title })}>
      <strong>{props.title}</strong>
      {props.links.map(([name, to, note]) => (
        <div key={name}>
          <Link to={to}>{name}</Link>
          <p className="muted">{note}</p>
        </div>
      ))}
      {props.links.length === 0 && <Muted>{t('domains-found-none')}</Muted>}
      {props.more && <Muted>{t('domains-found-more')}</Muted>}
    </section>
  );
}
