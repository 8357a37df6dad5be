// What the list of customers and the page of a customer have in common.

import { api, call, type Schemas } from '@/api';
import { path, useNavigate } from '@/app';
import { usePlanOptions } from '@/features/domains/shared';
import { translate, useT } from '@/i18n';
import {
  Dialog,
  Form,
  Grid,
  NumberField,
  Select,
  SizeField,
  TextField,
  toast,
  useForm,
} from '@/ui';

export type Customer = Schemas['Customer'];

export const ofCustomer = (customer: string) => ({ params: { path: { customer } } });
export const pageOf = (name: string) => path`/customers/${name}`;

export const changeCustomer = (name: string, body: Schemas['CustomerUpdate']) =>
  call(api.PATCH('/customers/{customer}', { ...ofCustomer(name), body }));

export async function suspendCustomer(name: string, suspended: boolean) {
  await changeCustomer(name, { suspended });
  toast(translate(suspended ? 'customers-suspended-done' : 'customers-resumed-done', { name }), {
    undo: () => changeCustomer(name, { suspended: !suspended }),
  });
}

/** Creates or changes a customer, and then shows its page. */
export function CustomerDialog({
  customer,
  onClose,
}: {
  customer?: Customer;
  onClose: () => void;
}) {
  const [t, navigate, plans] = [useT(), useNavigate(), usePlanOptions()];
  const form = useForm({
    initial: {
      name: customer?.name ?? '',
      plan: customer?.plan || (plans[0]?.value ?? ''),
      extra_storage_bytes: customer?.extra_storage_bytes || null,
      extra_mailboxes: customer?.extra_mailboxes || null,
    },
    fields: { 'allowance-exceeded': 'plan', 'allowance-needs-limit': 'plan' },
    submit: async (values) => {
      const body = {
        name: values.name.trim(),
        plan: values.plan,
        extra_storage_bytes: values.extra_storage_bytes ?? 0,
        extra_mailboxes: values.extra_mailboxes ?? 0,
      };
      await (customer
        ? changeCustomer(customer.name, body)
        : call(api.POST('/customers', { body })));
      return body.name;
    },
    success: t('saved'),
    onDone: (name) => {
      onClose();
      void navigate(pageOf(name), { replace: Boolean(customer) });
    },
  });
  return (
    <Dialog title={customer?.name ?? t('customers-create')} onClose={onClose}>
      <Form form={form} submit={t(customer ? 'save' : 'create')} onCancel={onClose}>
        <TextField
          {...form.field('name')}
          label={t('name')}
          required
          autoFocus
          autoComplete="off"
        />
        <Select {...form.field('plan')} label={t('plans-plan')} options={plans} required />
        <Grid>
          <SizeField
            {...form.field('extra_storage_bytes')}
            label={t('customers-extra-storage')}
            placeholder={t('none')}
          />
          <NumberField
            {...form.field('extra_mailboxes')}
            label={t('customers-extra-mailboxes')}
            min={0}
            placeholder={t('none')}
          />
        </Grid>
      </Form>
    </Dialog>
  );
}
