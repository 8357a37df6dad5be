import type { Schemas } from '@/api';
import { useAccess } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Alert, Card, Form, Grid, NumberField, SizeField, useForm } from '@/ui';

const SIZE = 'max_message_size';

interface Props {
  limits: Schemas['SendingLimit'][];
  enforced: boolean;
  help: string;
  save: (changes: Record<string, number | 'default'>) => Promise<unknown>;
}

/** The sending limits of a customer, a domain or an account. An empty field inherits. */
export function Limits({ limits, enforced, help, save }: Props) {
  const [t, f, { operator }] = [useT(), useFormat(), useAccess()];
  const isOwn = ({ source }: Schemas['SendingLimit']) =>
    source === 'administrator' || (operator && source === 'operator');
  const initial = Object.fromEntries(
    limits.map((one) => [one.name, isOwn(one) ? one.limit : null]),
  );
  const form = useForm({
    initial,
    submit: (values) => {
      const changed = Object.entries(values).filter(([name, value]) => value !== initial[name]);
      return save(Object.fromEntries(changed.map(([name, value]) => [name, value ?? 'default'])));
    },
    success: t('saved'),
  });
  const control = (name: string) => ({
    ...form.field(name),
    value: form.values[name] ?? null,
    label: t(`limits-${name.replaceAll('_', '-')}`),
  });
  const stateOf = ({ limit: own, shared_limit, used }: Schemas['SendingLimit']) => {
    const lowest = shared_limit ?? own;
    const limit = lowest === null ? t('unlimited') : f.number(lowest);
    if (!enforced) return t('limits-idle', { limit });
    return t(shared_limit == null ? 'limits-now' : 'limits-shared', { limit, used: used ?? 0 });
  };
  const size = limits.find(({ name }) => name === SIZE);
  return (
    <Card title={t('limits-title')} description={help}>
      <Form form={form} submit={t('save')}>
        {size && (
          <SizeField
            {...control(SIZE)}
            small
            disabled={!operator}
            help={t('limits-size-help', { size: f.size(size.limit ?? 0) })}
          />
        )}
        {!enforced && <Alert tone="info">{t('limits-not-enforced')}</Alert>}
        <Grid>
          {limits
            .filter((one) => one !== size)
            .map((one) => (
              <NumberField
                key={one.name}
                {...control(one.name)}
                min={1}
                max={operator ? undefined : (one.ceiling ?? undefined)}
                help={stateOf(one)}
              />
            ))}
        </Grid>
      </Form>
    </Card>
  );
}
