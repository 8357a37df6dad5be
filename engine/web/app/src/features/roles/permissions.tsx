// The form that both permission panels share.

import type { Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Details, Fieldset, Form, Grid, NumberField, Select, useForm } from '@/ui';
import { PROTOCOLS } from './features';

const SETTINGS = [
  'manager',
  'change_password',
  'forward_outside',
  'switch_services',
  'change_filter',
  'choose_alias_names',
  'share',
] as const;
const SWITCHES = [...PROTOCOLS, ...SETTINGS];
const ALIASES_MAX = 1000;

type Name = (typeof SWITCHES)[number];
type Settings = Schemas['PermissionSettings'];

interface Props {
  settings: Settings;
  save: (body: Schemas['PermissionsUpdate']) => Promise<unknown>;
}

const slug = (name: string) => name.replaceAll('_', '-');
const choice = (own?: boolean | null): string => (own == null ? 'inherit' : own ? 'yes' : 'no');
const isOutsidePlan = ({ not_in_plan }: Settings, name: Name) =>
  not_in_plan.some((feature) => feature === slug(name));

/** The message that says who above has switched a permission off, if anybody has. */
function withheld(settings: Settings, name: Name) {
  if (isOutsidePlan(settings, name)) return 'permissions-not-in-plan';
  const isImposed = settings.imposed.includes(slug(name)) && !settings.effective[name];
  return isImposed ? 'permissions-overruled' : undefined;
}

/** An administrator has the permissions over settings by its role, unless they are withheld. */
const settingsShown = ({ unrestricted, effective }: Settings) =>
  SETTINGS.filter((name) => !unrestricted || !effective[name]);

function Editor({ settings, save }: Props) {
  const [t, { own, inherited, effective, unrestricted }] = [useT(), settings];
  const choices = Object.fromEntries(SWITCHES.map((name) => [name, choice(own[name])]));
  const form = useForm({
    initial: { ...(choices as Record<Name, string>), aliases: own.aliases ?? null },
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
  const select = (name: Name) => (
    <Select
      key={name}
      {...form.field(name)}
      label={t(`permission-${slug(name)}`)}
      help={t(withheld(settings, name) ?? `permission-${slug(name)}-help`)}
      disabled={isOutsidePlan(settings, name)}
      value={isOutsidePlan(settings, name) ? 'no' : form.values[name]}
      options={[
        {
          value: 'inherit',
          label: t(inherited[name] ? 'permissions-inherit-yes' : 'permissions-inherit-no'),
        },
        { value: 'yes', label: t('permissions-allowed') },
        { value: 'no', label: t('permissions-forbidden') },
      ]}
    />
  );
  return (
    <Form form={form} submit={t('permissions-save')}>
      <Fieldset legend={t('permissions-features')}>
        <Grid columns={2}>{PROTOCOLS.map(select)}</Grid>
      </Fieldset>
      <Fieldset legend={t('permissions-settings')}>
        {unrestricted && <Alert tone="info">{t('permissions-unrestricted')}</Alert>}
        <Grid columns={2}>
          {settingsShown(settings).map(select)}
          {!unrestricted && (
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
          )}
        </Grid>
      </Fieldset>
    </Form>
  );
}

export function Permissions(props: Props) {
  const [t, f] = [useT(), useFormat()];
  const { effective, editable } = props.settings;
  if (editable) return <Editor {...props} />;
  const rows = SWITCHES.map((name): [string, string] => [
    t(`permission-${slug(name)}`),
    t(
      effective[name]
        ? 'permissions-allowed'
        : (withheld(props.settings, name) ?? 'permissions-forbidden'),
    ),
  ]);
  return <Details items={[...rows, [t('permission-aliases'), f.number(effective.aliases)]]} />;
}
