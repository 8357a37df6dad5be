// The allowance of a reseller: its meters, its fields, and the choice of a customer's reseller.

import { allPages, api, call, useGet, type Schemas } from '@/api';
import { SizeMeter, usePlanOptions } from '@/features/domains/shared';
import { useT } from '@/i18n';
import { Alert, Card, Checkbox, CheckboxGroup, Details, Form, Grid, Loaded, Meter } from '@/ui';
import {
  Muted,
  NumberField,
  Select,
  SizeField,
  confirm,
  toast,
  useForm,
  type FormState,
} from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { ofCustomer, type Customer } from './shared';

export type Reseller = Schemas['Reseller'];
type AllowanceValues = ReturnType<typeof allowanceValues>;

const COUNTS = ['customers', 'domains', 'mailboxes'] as const;
export const TOTALS = [...COUNTS, 'storage_bytes'] as const;

export const allowanceValues = (allowance?: Reseller['allowance']) => ({
  plans: allowance?.plans ?? [],
  customers: allowance?.customers ?? null,
  domains: allowance?.domains ?? null,
  mailboxes: allowance?.mailboxes ?? null,
  storage_bytes: allowance?.storage_bytes ?? null,
  any_domain: allowance?.any_domain ?? false,
});

/** How much of one total a reseller has assigned. */
export function Total(props: {
  of: Reseller;
  total: (typeof TOTALS)[number];
  hideLabel?: boolean;
}) {
  const { of, total, hideLabel } = props;
  const t = useT();
  const [label, used, max] = [t(`resellers-${total}`), of.assigned[total], of.allowance[total]];
  if (used == null) {
    return (
      <Muted>{hideLabel ? t('resellers-unlimited') : t('resellers-no-limit', { label })}</Muted>
    );
  }
  return total === 'storage_bytes' ? (
    <SizeMeter {...{ label, used, max, hideLabel }} />
  ) : (
    <Meter {...{ label, max, hideLabel }} value={used} />
  );
}

/** Shows a reseller its own allowance. */
export function OwnAllowance({ reseller }: { reseller: string }) {
  const t = useT();
  return (
    <Card title={t('resellers-own')} description={t('resellers-counting')}>
      <Loaded query={useGet('/resellers/{reseller}', { params: { path: { reseller } } })}>
        {(own) => (
          <>
            {!own.allowance.plans?.length && (
              <Alert tone="warning">{t('resellers-no-plans')}</Alert>
            )}
            <Details
              items={TOTALS.map((total) => [
                t(`resellers-${total}`),
                <Total key={total} of={own} total={total} hideLabel />,
              ])}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

export function AllowanceFields({ form }: { form: Pick<FormState<AllowanceValues>, 'field'> }) {
  const [t, plans] = [useT(), usePlanOptions()];
  const placeholder = t('resellers-unlimited');
  return (
    <>
      <CheckboxGroup {...form.field('plans')} label={t('resellers-plans')} options={plans} />
      <Muted>{t('resellers-counting')}</Muted>
      <Grid>
        {COUNTS.map((name) => (
          <NumberField
            key={name}
            {...form.field(name)}
            label={t(`resellers-${name}`)}
            min={0}
            placeholder={placeholder}
          />
        ))}
        <SizeField
          {...form.field('storage_bytes')}
          label={t('resellers-storage_bytes')}
          placeholder={placeholder}
        />
      </Grid>
      <Checkbox
        {...form.field('any_domain')}
        label={t('resellers-any-domain')}
        help={t('resellers-any-domain-help')}
      />
    </>
  );
}

/** Lets an operator give a customer to a reseller. Without any reseller it shows nothing. */
export function ResellerChoice({ customer }: { customer: Customer }) {
  const t = useT();
  const { data: resellers = [] } = useQuery({
    queryKey: ['reseller-options'],
    queryFn: () =>
      allPages((after) => call(api.GET('/resellers', { params: { query: { after } } }))),
  });
  const form = useForm({
    initial: { reseller: customer.reseller ?? '' },
    fields: { 'allowance-exceeded': 'reseller', 'allowance-needs-limit': 'reseller' },
    reset: true,
    submit: async ({ reseller }) => {
      const name = customer.reseller;
      if (name && name !== reseller) {
        const [title, body] = [t('resellers-take-title', { name }), t('resellers-take-body')];
        if (!(await confirm({ title, body, action: t('resellers-assign') }))) return;
      }
      const body = { reseller: reseller || null };
      await call(api.PUT('/customers/{customer}/reseller', { ...ofCustomer(customer.name), body }));
      toast(t('saved'));
    },
  });
  if (resellers.length === 0) return null;
  const options = resellers.map(({ username }) => ({ value: username, label: username }));
  return (
    <Card title={t('resellers-of-customer')}>
      <Form form={form} submit={t('resellers-assign')}>
        <Select
          {...form.field('reseller')}
          label={t('resellers-reseller')}
          options={[{ value: '', label: t('resellers-none') }, ...options]}
        />
      </Form>
    </Card>
  );
}
