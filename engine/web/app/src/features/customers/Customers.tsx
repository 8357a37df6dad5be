import { api, call } from '@/api';
import { isReseller, sells, useAccess } from '@/app';
import { CountMeter, SizeMeter } from '@/features/domains/shared';
import { useT } from '@/i18n';
import { Badge, Button, DataTable, Empty, Link, Page, type Column } from '@/ui';
import { Building2, Plus } from 'lucide-react';
import { useState } from 'react';
import { OwnAllowance } from './allowance';
import { changeCustomer, CustomerDialog, pageOf, suspendCustomer, type Customer } from './shared';

export default function Customers() {
  const [t, access] = [useT(), useAccess()];
  const [creating, setCreating] = useState(false);
  const count = (id: 'domains' | 'mailboxes', header: string): Column<Customer> => ({
    id,
    header,
    cell: (row) => <CountMeter hideLabel label={header} usage={row[id]} />,
  });
  const columns: Column<Customer>[] = [
    {
      id: 'name',
      header: t('name'),
      sortable: true,
      cell: ({ name, reseller }) => (
        <div>
          <Link to={pageOf(name)}>{name}</Link>
          {reseller && !isReseller(access) && (
            <p className="muted">{t('customers-via', { reseller })}</p>
          )}
        </div>
      ),
    },
    { id: 'plan', header: t('plans-plan'), cell: (row) => row.plan || t('none') },
    count('domains', t('domains-title')),
    count('mailboxes', t('plans-mailboxes')),
    {
      id: 'storage',
      header: t('domains-storage-promised'),
      cell: ({ storage_bytes: { used, allowed }, overcommit }) => (
        <SizeMeter
          hideLabel
          label={t('domains-storage-promised')}
          used={used}
          max={overcommit ? null : allowed}
        />
      ),
    },
    {
      id: 'state',
      header: t('state'),
      cell: ({ suspended, storage_full }) =>
        suspended || storage_full ? (
          <Badge tone="warning">
            {t(suspended ? 'domains-suspended' : 'domains-warn-storage')}
          </Badge>
        ) : (
          <Badge tone="success">{t('domains-active')}</Badge>
        ),
    },
  ];
  const suspension = (suspended: boolean) => ({
    label: t(suspended ? 'domains-suspend' : 'domains-resume'),
    each: (row: Customer) => changeCustomer(row.name, { suspended }),
    undo: (row: Customer) => changeCustomer(row.name, { suspended: row.suspended }),
  });
  const create = sells(access) && (
    <Button variant="primary" icon={Plus} onPress={() => setCreating(true)}>
      {t('customers-create')}
    </Button>
  );
  return (
    <Page title={t('customers-title')} help={t('customers-help')} actions={create}>
      {isReseller(access) && <OwnAllowance reseller={access.account} />}
      <DataTable
        id="customers"
        label={t('customers-title')}
        columns={columns}
        rowKey={(row) => row.id}
        rowName={(row) => row.name}
        defaultSort={{ sort: 'name', order: 'asc' }}
        load={(query) => call(api.GET('/customers', { params: { query } }))}
        bulk={sells(access) ? [suspension(true), suspension(false)] : undefined}
        rowActions={({ name, suspended, suspension_imposed }) => [
          {
            hidden: !sells(access) || (suspension_imposed && !access.operator),
            label: t(suspended ? 'domains-resume' : 'domains-suspend'),
            onAction: () => suspendCustomer(name, !suspended),
          },
        ]}
        empty={
          <Empty icon={Building2} title={t('customers-empty')}>
            {t('customers-empty-help')}
          </Empty>
        }
      />
      {creating && <CustomerDialog onClose={() => setCreating(false)} />}
    </Page>
  );
}
