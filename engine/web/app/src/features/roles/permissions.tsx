// The form that both permission panels share.

import type { Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Details, Form, Grid, NumberField, Select, useForm } from '@/ui';

const SWITCHES = [
  'manager',
  'change_password',
  'forward_outside',
  'switch_services',
  'change_filter',
  'choose_alias_names',
] as const;
const ALIASES_MAX = 1000;

interface Props {
  settings: Schemas['PermissionSettings'];
  save: (body: Schemas['PermissionsUpdate']) => Promise<unknown>;
}

const slug = (name: string) => name.replaceAll('_', '-');
const choice = (own?: boolean | null): string => (own == null ? 'inherit' : own ? 'yes' : 'no');

function Editor({ settings: { own, inherited, effective }, save }: Props) {
  const t = useT();
  const form = useForm({
    initial: {
      manager: choice(own.manager),
      change_password: choice(own.change_password),
      forward_outside: choice(own.forward_outside),
      switch_services: choice(own.switch_services),
      change_filter: choice(own.change_filter),
      choose_alias_names: choice(own.choose_alias_names),
      aliases: own.aliases ?? null,
    },
    submit: async (values) => {
      // An operator imposes each permission that it names, so only the changed ones are sent.
      const switches = SWITCHES.filter((name) => values[name] !== choice(own[name])).map(
        (name) => [name, values[name] === 'inherit' ? null : values[name] === 'yes'] as const,
      );
      const aliases = values.aliases === (own.aliases ?? null) ? undefined : values.aliases;
      await save({ ...Object.fromEntries(switches), aliases });
    },
    success: t('saved'),
  });
  return (
    <Form form={form} submit={t('permissions-save')}>
      <Grid columns={2}>
        {SWITCHES.map((name) => (
          <Select
            key={name}
            {...form.field(name)}
            label={t(`permission-${slug(name)}`)}
            help={t(
              own[name] && !effective[name]
                ? 'permissions-overruled'
                : `permission-${slug(name)}-help`,
            )}
            options={[
              {
                value: 'inherit',
                label: t(inherited[name] ? 'permissions-inherit-yes' : 'permissions-inherit-no'),
              },
              { value: 'yes', label: t('permissions-allowed') },
              { value: 'no', label: t('permissions-forbidden') },
            ]}
          />
        ))}
        <NumberField
          {...form.field('aliases')}
          label={t('permission-aliases')}
          help={
            (own.aliases ?? 0) > effective.aliases
              ? t('permissions-overruled-aliases', { count: effective.aliases })
              : t('permission-aliases-help', { count: inherited.aliases })
          }
          min={0}
          max={ALIASES_MAX}
        />
      </Grid>
    </Form>
  );
}

export function Permissions(props: Props) {
  const [t, f] = [useT(), useFormat()];
  const { effective, unrestricted, editable } = props.settings;
  if (unrestricted) return <Alert tone="info">{t('permissions-unrestricted')}</Alert>;
  if (editable) return <Editor {...props} />;
  const rows = SWITCHES.map((name): [string, string] => [
    t(`permission-${slug(name)}`),
    t(effective[name] ? 'permissions-allowed' : 'permissions-forbidden'),
  ]);
  return <Details items={[...rows, [t('permission-aliases'), f.number(effective.aliases)]]} />;
}
