import { api, call, useGet } from '@/api';
import { administersCustomer, path, sells, useAccess, useNavigate, useParams } from '@/app';
import { CreateDomain } from '@/features/domains/CreateDomain';
import { CustomerLimits } from '@/features/domains/CustomerLimits';
import { CountMeter, SizeMeter } from '@/features/domains/shared';
import { FormerStaff } from '@/features/roles/FormerStaff';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Card, Details, Grid, Link, Loaded, Page, Row, Stack, confirm } from '@/ui';
import { Plus } from 'lucide-react';
import { useState } from 'react';
import { ResellerChoice } from './allowance';
import { Budgets } from './Budgets';
import { Connections } from './Connections';
import { Pool } from './Pool';
import { CustomerDialog, ofCustomer, suspendCustomer, type Customer } from './shared';

export default function CustomerScreen() {
  const [t, name, access] = [useT(), useParams().customer, useAccess()];
  const query = useGet('/customers/{customer}', ofCustomer(name));
  // A dialog keeps the customer as it was when the dialog opened.
  const [editing, setEditing] = useState<Customer>();
  const [adding, setAdding] = useState<Customer>();
  const actions = query.data && administersCustomer(access, { customer: name }) && (
    <>
      {sells(access) && <Button onPress={() => setEditing(query.data)}>{t('edit')}</Button>}
      <Button variant="primary" icon={Plus} onPress={() => setAdding(query.data)}>
        {t('domains-create')}
      </Button>
    </>
  );
  return (
    <Page title={name} help={t('customers-customer-help')} actions={actions}>
      <Loaded query={query}>
        {(customer) => (
          <Stack>
            {customer.suspended && (
              <Alert tone="danger" title={t('domains-suspended')}>
                {t('customers-suspended-help')}
              </Alert>
            )}
            {customer.storage_full && (
              <Alert tone="danger" title={t('domains-warn-storage')}>
                {t('domains-warn-storage-help')}
              </Alert>
            )}
            <Grid>
              <Usage customer={customer} />
              <Card title={t('domains-title')}>
                <Stack>
                  <CountMeter label={t('domains-title')} usage={customer.domains} />
                  <CountMeter label={t('plans-subdomains')} usage={customer.subdomains} />
                  {customer.domain_names.map((domain) => (
                    <Link key={domain} to={path`/domains/${domain}`}>
                      {domain}
                    </Link>
                  ))}
                </Stack>
              </Card>
            </Grid>
            <Budgets customer={customer} />
            <Connections customer={customer.name} />
            {(access.operator || access.role === 'support') && (
              <>
                <CustomerLimits customer={customer.name} />
                <Pool customer={customer.name} />
              </>
            )}
            {access.operator && <ResellerChoice customer={customer} />}
            {sells(access) && <FormerStaff domains={customer.domain_names} />}
            {sells(access) && <Removal customer={customer} />}
          </Stack>
        )}
      </Loaded>
      {editing && <CustomerDialog customer={editing} onClose={() => setEditing(undefined)} />}
      {adding && <CreateDomain customer={adding} onClose={() => setAdding(undefined)} />}
    </Page>
  );
}

function Usage({ customer }: { customer: Customer }) {
  const [t, f] = [useT(), useFormat()];
  const { plan, storage_bytes, overcommit } = customer;
  return (
    <Card
      title={plan ? t('domains-plan-is', { plan }) : t('customers-no-plan')}
      description={t('domains-plan-shared')}
    >
      <Stack>
        <CountMeter label={t('plans-mailboxes')} usage={customer.mailboxes} />
        <CountMeter label={t('plans-aliases')} usage={customer.aliases} />
        <SizeMeter
          label={t('domains-storage-promised')}
          used={storage_bytes.used}
          max={overcommit ? null : storage_bytes.allowed}
        />
        <Details
          items={[
            [t('customers-extra-storage'), f.size(customer.extra_storage_bytes)],
            [t('customers-extra-mailboxes'), f.number(customer.extra_mailboxes)],
            Boolean(customer.external_id) && [t('customers-external-id'), customer.external_id],
            [t('domains-administrator'), customer.administrator ?? t('none')],
            Boolean(customer.reseller) && [t('resellers-reseller'), customer.reseller],
          ]}
        />
      </Stack>
    </Card>
  );
}

function Removal({ customer }: { customer: Customer }) {
  const [t, navigate, { operator }] = [useT(), useNavigate(), useAccess()];
  const { name, suspended, domains } = customer;
  const remove = async () => {
    const [title, body] = [t('customers-delete-title', { name }), t('customers-delete-body')];
    if (!(await confirm({ title, body, action: t('delete'), danger: true }))) return;
    await navigate('/customers');
    await call(api.DELETE('/customers/{customer}', ofCustomer(name)));
  };
  return (
    <Card tone="danger" title={t('domains-removal')} description={t('customers-removal-help')}>
      <Row>
        {customer.suspension_imposed && !operator ? (
          <p>{t('customers-suspension-imposed')}</p>
        ) : (
          <Button onPress={() => suspendCustomer(name, !suspended)}>
            {t(suspended ? 'domains-resume' : 'domains-suspend')}
          </Button>
        )}
        {domains.used === 0 && (
          <Button variant="danger" onPress={remove}>
            {t('delete')}
          </Button>
        )}
      </Row>
    </Card>
  );
}
