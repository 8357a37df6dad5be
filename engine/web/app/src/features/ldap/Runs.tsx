// The state of the sync, and what its latest run or dry run has changed and skipped.

import { api, call, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  confirm,
  DataTable,
  Details,
  Muted,
  Stack,
  Time,
  type Column,
} from '@/ui';
import { Failure, ofCustomer, type PartProps } from './shared';

type Run = Schemas['LdapRun'];
type Item = Schemas['LdapItem'] & { key: string };

const start = (customer: string, body: Schemas['LdapSyncRequest']) =>
  call(api.POST('/customers/{customer}/ldap/sync', { ...ofCustomer(customer), body }));

function useSummary() {
  const t = useT();
  return ({ finished_ms, failure, dry_run, users, groups, changes, skipped }: Run) => {
    if (finished_ms == null) return t('ldap-running');
    if (failure) return t('ldap-failed', { changes });
    return t(dry_run ? 'ldap-summary-dry' : 'ldap-summary', { users, groups, changes, skipped });
  };
}

function Items({ customer, run }: { customer: string; run: Run }) {
  const t = useT();
  const tone = ({ action }: Item) =>
    action === 'skip' ? 'warning' : ['leave', 'remove-alias'].includes(action) ? 'danger' : 'info';
  const columns: Column<Item>[] = [
    { id: 'name', header: t('ldap-entry'), cell: ({ name }) => name },
    {
      id: 'action',
      header: t('ldap-action'),
      cell: (item) => <Badge tone={tone(item)}>{t(`ldap-action-${item.action}`)}</Badge>,
    },
    {
      id: 'detail',
      header: t('ldap-detail'),
      cell: ({ reason, detail }) => (
        <>
          {reason && t(`ldap-skip-${reason}`)} <Muted>{detail}</Muted>
        </>
      ),
    },
  ];
  return (
    <DataTable
      id="ldap-run"
      deps={[customer, run.started_ms]}
      label={t(run.dry_run ? 'ldap-last-dry-run' : 'ldap-last-sync')}
      columns={columns}
      rowKey={({ key }) => key}
      rowName={({ name }) => name}
      load={async (query) => {
        const params = { path: { customer, run: run.started_ms }, query };
        const page = await call(api.GET('/customers/{customer}/ldap/runs/{run}', { params }));
        return { ...page, items: page.items.map((item, at) => ({ ...item, key: `${at}` })) };
      }}
    />
  );
}

function Unconfirmed({ customer, count }: { customer: string; count: number }) {
  const t = useT();
  const proceed = async () => {
    const [title, body] = [t('ldap-confirm-title', { count }), t('ldap-confirm-body')];
    if (await confirm({ title, body, action: t('ldap-sync-now'), danger: true }))
      await start(customer, { confirm: count });
  };
  const action = (
    <Button small onPress={proceed}>
      {t('ldap-confirm')}
    </Button>
  );
  return (
    <Alert tone="warning" action={action}>
      {t('ldap-unconfirmed', { count })}
    </Alert>
  );
}

export function Runs({ customer, status }: PartProps) {
  const [t, f, summary] = [useT(), useFormat(), useSummary()];
  const { last_sync: sync, last_dry_run: dry, settings } = status;
  const latest = dry && dry.started_ms > (sync?.started_ms ?? 0) ? dry : sync;
  const describe = (run: Run) => (
    <>
      <Time value={new Date(run.started_ms)} /> — {summary(run)}
    </>
  );
  const actions = (
    <>
      <Button onPress={() => start(customer, { dry_run: true })}>{t('ldap-dry-run')}</Button>
      <Button variant="primary" onPress={() => start(customer, {})}>
        {t('ldap-sync-now')}
      </Button>
    </>
  );
  return (
    <Card title={t('ldap-sync')} actions={actions}>
      <Stack>
        {!settings?.interval_minutes && <Alert>{t('ldap-unscheduled')}</Alert>}
        <Details
          items={[
            [t('ldap-accounts'), f.number(status.accounts)],
            [t('ldap-left-accounts'), f.number(status.left)],
            [t('ldap-last-sync'), sync ? describe(sync) : <Muted>{t('ldap-no-sync')}</Muted>],
            dry && latest === dry && [t('ldap-last-dry-run'), describe(dry)],
          ]}
        />
        {latest?.dry_run && latest.changes > 0 && <p>{t('ldap-only-dry')}</p>}
        {latest?.failure && <Failure failure={latest.failure} />}
        {latest && latest.unconfirmed > 0 && (
          <Unconfirmed customer={customer} count={latest.unconfirmed} />
        )}
        {latest && latest.changes + latest.skipped > 0 && (
          <Items customer={customer} run={latest} />
        )}
        {latest && latest.unlisted > 0 && (
          <Muted>{t('ldap-unlisted', { count: latest.unlisted })}</Muted>
        )}
      </Stack>
    </Card>
  );
}
