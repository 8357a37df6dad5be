import { api, call } from '@/api';
import { path, useAccess } from '@/app';
import { SizeMeter } from '@/features/domains/shared';
import { useFormat, useT } from '@/i18n';
import { Card, Details, Form, Grid, Link, NumberField, SizeField, Stack, useForm } from '@/ui';
import { ofCustomer, type Customer } from './shared';

/** Shows a customer's use of the directory, and lets an operator choose its budgets. */
export function Budgets({ customer }: { customer: Customer }) {
  const t = useT();
  const f = useFormat();
  const { operator } = useAccess();
  const { directory_bytes, largest_account, budgets } = customer;
  return (
    <Card title={t('customers-budgets-title')} description={t('customers-budgets-help')}>
      <Stack>
        <SizeMeter
          label={t('customers-directory')}
          used={directory_bytes.used}
          max={directory_bytes.allowed}
        />
        {largest_account && (
          <Link to={path`/accounts/${largest_account.username}`}>
            {t('customers-largest-account', {
              name: largest_account.username,
              size: f.size(largest_account.bytes),
            })}
          </Link>
        )}
        {operator ? (
          <BudgetsForm customer={customer} />
        ) : (
          budgets.account_messages != null && (
            <Details items={[[t('customers-messages'), f.number(budgets.account_messages)]]} />
          )
        )}
      </Stack>
    </Card>
  );
}

function BudgetsForm({ customer }: { customer: Customer }) {
  const t = useT();
  const form = useForm({
    initial: {
      directory_bytes: customer.budgets.directory_bytes ?? null,
      account_messages: customer.budgets.account_messages ?? null,
    },
    submit: (body) =>
      call(api.PUT('/customers/{customer}/budgets', { ...ofCustomer(customer.name), body })),
    success: t('saved'),
  });
  return (
    <Form form={form} submit={t('customers-budgets-apply')}>
      <Grid>
        <SizeField
          {...form.field('directory_bytes')}
          label={t('customers-directory-budget')}
          small
          placeholder={t('customers-budget-default')}
        />
        <NumberField
          {...form.field('account_messages')}
          label={t('customers-messages')}
          help={t('customers-messages-help')}
          min={1}
          placeholder={t('customers-budget-default')}
        />
      </Grid>
    </Form>
  );
}
