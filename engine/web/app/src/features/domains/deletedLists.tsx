// The lists of deleted accounts and domains, for the operator and inside one domain.

import { api, call, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  DataTable,
  Dialog,
  Empty,
  Form,
  Select,
  Time,
  confirm,
  toast,
  useForm,
  type Column,
} from '@/ui';
import { ArchiveRestore } from 'lucide-react';
import { useState } from 'react';
import { restoreDomain } from './actions';
import { usePlanOptions } from './shared';

type Deleted = Schemas['DeletedAccount'] | Schemas['DeletedDomain'];
const byId = (id: number) => ({ params: { path: { id } } });

export const restoreAccount = (id: number) =>
  call(api.POST('/deleted/accounts/{id}/restore', byId(id)));

/** The columns and actions that both lists have. */
function useCommon<R extends Deleted>(
  name: (row: R) => string,
  restore: (row: R) => Promise<unknown>,
  purge: (row: R) => Promise<unknown>,
) {
  const [t, f] = [useT(), useFormat()];
  const question = (rows: R[]) => ({
    title: t('deleted-purge-title', { count: rows.length }),
    body: t('deleted-purge-body', { names: f.list(rows.map(name)) }),
    action: t('deleted-purge'),
    danger: true,
  });
  const times: Column<R>[] = [
    {
      id: 'deleted',
      header: t('deleted-when'),
      sortable: true,
      cell: (row) =>
        t('domains-when-by', { date: f.dateTime(new Date(row.deleted_ms)), name: row.deleted_by }),
    },
    {
      id: 'purge',
      header: t('deleted-until'),
      cell: (row) => <Time value={new Date(row.purge_ms)} />,
    },
  ];
  const actions = (row: R) => [
    {
      label: t('deleted-restore'),
      hidden: !row.permitted,
      onAction: async () => {
        await restore(row);
        toast(t('deleted-restored', { name: name(row) }));
      },
    },
    {
      label: t('deleted-purge'),
      hidden: !row.permitted,
      danger: true,
      onAction: async () => (await confirm(question([row]))) && purge(row),
    },
  ];
  const table = {
    rowKey: (row: R) => row.id,
    rowName: name,
    defaultSort: { sort: 'deleted', order: 'desc' as const },
    bulk: [
      { label: t('deleted-restore'), each: restore },
      { label: t('deleted-purge'), danger: true, confirm: question, each: purge },
    ],
  };
  return { times, actions, table };
}

export function DeletedAccounts({ domain }: { domain?: string }) {
  const t = useT();
  const { times, actions, table } = useCommon<Schemas['DeletedAccount']>(
    (row) => row.address ?? row.username,
    (row) => restoreAccount(row.id),
    (row) => call(api.DELETE('/deleted/accounts/{id}', byId(row.id))),
  );
  return (
    <DataTable
      {...table}
      id="deleted-accounts"
      prefix="a"
      label={t('deleted-accounts')}
      deps={[domain]}
      rowActions={actions}
      load={(query) =>
        call(api.GET('/deleted/accounts', { params: { query: { ...query, domain } } }))
      }
      columns={[
        {
          id: 'address',
          header: t('address'),
          sortable: true,
          cell: (row) => (
            <div>
              {table.rowName(row)}
              <p className="muted">{row.permitted ? row.real_name : t('deleted-ask')}</p>
            </div>
          ),
        },
        {
          id: 'username',
          header: t('accounts-username'),
          sortable: true,
          cell: (row) => row.username,
        },
        ...times,
      ]}
      empty={
        <Empty icon={ArchiveRestore} title={t('deleted-no-accounts')}>
          {t('deleted-empty-help')}
        </Empty>
      }
    />
  );
}

export function DeletedDomains({ parent }: { parent?: string }) {
  const t = useT();
  const [moving, setMoving] = useState<Schemas['DeletedDomain']>();
  const { times, actions, table } = useCommon<Schemas['DeletedDomain']>(
    (row) => row.name,
    (row) => restoreDomain(row.id),
    (row) => call(api.DELETE('/deleted/domains/{id}', byId(row.id))),
  );
  return (
    <>
      <DataTable
        {...table}
        id="deleted-domains"
        prefix="d"
        label={t('deleted-domains')}
        deps={[parent]}
        rowActions={(row) => [
          ...actions(row),
          { label: t('deleted-other-plan'), hidden: row.subdomain, onAction: () => setMoving(row) },
        ]}
        load={(query) =>
          call(api.GET('/deleted/domains', { params: { query: { ...query, domain: parent } } }))
        }
        columns={[
          {
            id: 'name',
            header: t('deleted-domain'),
            sortable: true,
            cell: (row) => (
              <div>
                {row.name}
                <p className="muted">{row.permitted ? row.plan : t('deleted-ask')}</p>
              </div>
            ),
          },
          {
            id: 'accounts',
            header: t('accounts-title'),
            align: 'end',
            cell: (row) => row.accounts,
          },
          ...times,
        ]}
        empty={
          <Empty icon={ArchiveRestore} title={t('deleted-no-domains')}>
            {t('deleted-empty-help')}
          </Empty>
        }
      />
      {moving && <OtherPlan domain={moving} onClose={() => setMoving(undefined)} />}
    </>
  );
}

function OtherPlan({ domain, onClose }: { domain: Schemas['DeletedDomain']; onClose: () => void }) {
  const [t, plans] = [useT(), usePlanOptions()];
  const form = useForm({
    initial: { plan: domain.plan ?? plans[0]?.value ?? '' },
    fields: { 'plan-limit': 'plan' },
    submit: ({ plan }) => restoreDomain(domain.id, plan),
    success: t('deleted-restored', { name: domain.name }),
    onDone: onClose,
  });
  return (
    <Dialog title={domain.name} onClose={onClose}>
      <Form form={form} submit={t('deleted-restore')} onCancel={onClose}>
        <Select {...form.field('plan')} label={t('plans-plan')} options={plans} required />
      </Form>
    </Dialog>
  );
}
