// The sending limits in the form of a plan.

import type { Schemas } from '@/api';
import { useT } from '@/i18n';
import { Grid, NumberField } from '@/ui';
import './domains.css';

type Rates = Schemas['PlanRates'];

const KINDS = ['messages', 'recipients', 'new_recipients', 'forwarded_recipients'] as const;
const PERIODS = ['hour', 'day'] as const;

export function PlanRates(props: {
  name: string;
  label: string;
  value: Rates;
  onChange: (value: Rates) => void;
  /** The error of each field, by its name. */
  errors: Partial<Record<string, string | false>>;
}) {
  const [t, { value, onChange }] = [useT(), props];
  const field = (kind: (typeof KINDS)[number], period: (typeof PERIODS)[number]) => {
    const id = `${kind}_per_${period}` as const;
    const name = `${props.name}.${id}`;
    return (
      <NumberField
        key={id}
        name={name}
        label={t('plans-rate', { kind, period })}
        value={value[id] ?? null}
        onChange={(number) => onChange({ ...value, [id]: number })}
        error={props.errors[name] || undefined}
        placeholder={t('plans-rate-default')}
        min={1}
      />
    );
  };
  const count = Object.values(value).filter((limit) => limit != null).length;
  const hasError = Object.keys(props.errors).some((name) => name.startsWith(`${props.name}.`));
  return (
    <details className="plan-rates" open={hasError || undefined}>
      <summary>{t('plans-rates-set', { label: props.label, count })}</summary>
      <Grid>{KINDS.flatMap((kind) => PERIODS.map((period) => field(kind, period)))}</Grid>
    </details>
  );
}
