// The frame of the pages that set up an outside service: its state, a short form, and a test.

import { api, call, useGet, type Schemas } from '@/api';
import { errorText, translateOr, useT } from '@/i18n';
import { Alert, Button, Card, Form, Link, Loaded, Page, useForm, type FormState } from '@/ui';
import { PlugZap } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import { useSave } from './change';
import { Comparison, lockOf, ServerText } from './display';
import { SettingField } from './SettingField';
import {
  isSame,
  isUndecided,
  labelOf,
  pick,
  sectionOf,
  toRequest,
  valuesOf,
  type Setting,
  type Settings,
  type Values,
} from './values';

/** What a page may base its own parts on. */
export interface Draft {
  form: FormState<Values>;
  /** The values that would be saved. */
  changes: Values;
  settings: Settings;
}

interface Props {
  /** Also names the messages of the page. */
  service: Schemas['TestedService'];
  /** The settings of the form. The service is on if the first one is neither empty nor false. */
  keys: string[];
  /** Leaves out the fields that do not apply to the other values. */
  applies?: (key: string, values: Values) => boolean;
  /** Follows the state of the service. */
  link?: ReactNode;
  /** Follows the fields. */
  more?: (draft: Draft) => ReactNode;
  /** Returns the errors by field that keep the values from being saved. */
  validate?: (draft: Draft) => Record<string, string | false>;
}

interface Trial {
  changes: Values;
  results?: Schemas['NodeTestResult'][];
  error?: string;
}

function Results({ trial: { results = [], error } }: { trial: Trial }) {
  const t = useT();
  if (error) return <Alert tone="danger">{error}</Alert>;
  return results.map(({ node, passed, message }) => (
    <Alert
      key={node}
      tone={passed ? 'success' : 'danger'}
      title={t(passed ? 'configuration-test-passed' : 'configuration-test-failed', { node })}
    >
      <ServerText text={message} />
    </Alert>
  ));
}

function Input({ setting, draft: { form, settings } }: { setting: Setting; draft: Draft }) {
  const t = useT();
  const { key } = setting;
  const id = labelOf(key);
  const lock = lockOf(setting, settings);
  // A secret in a file of the node takes precedence over the shared one.
  const file = pick(settings, [`${key}_file`])[0]?.value;
  const help = (
    <>
      {translateOr(`${id}-help`, '')} {lock && <strong>{t(lock)}</strong>}{' '}
      {Boolean(file) && <strong>{t('configuration-secret-file', { file: String(file) })}</strong>}
    </>
  );
  return (
    <SettingField
      {...form.field(key)}
      setting={setting}
      label={translateOr(id, key)}
      help={help}
      disabled={!setting.writable}
    />
  );
}

function ServiceForm({ settings, ...props }: Props & { settings: Settings }) {
  const t = useT();
  const { service, keys } = props;
  const all = pick(settings, keys);
  const [trial, setTrial] = useState<Trial>();
  const save = useSave(settings.version, () => form.dirty);
  const form: FormState<Values> = useForm({
    initial: valuesOf(all),
    validate: () => props.validate?.(draft) ?? {},
    submit: () => save(changes),
    reset: true,
  });
  const shown = all.filter(({ key }) => props.applies?.(key, form.values) ?? true);
  const changes: Values = {};
  for (const setting of shown.filter(({ writable }) => writable)) {
    const value = toRequest(setting, form.values[setting.key]);
    if (!isSame(value, setting.value) || isUndecided(settings, setting.key)) {
      changes[setting.key] = value;
    }
  }
  const draft = { form, changes, settings };
  const test = async () => {
    setTrial(undefined);
    try {
      const body = { service, values: changes };
      const { items } = await call(api.POST('/settings/tests', { body }), { refresh: false });
      setTrial({ changes, results: items });
    } catch (error) {
      setTrial({ changes, error: errorText(error) });
    }
  };
  const testButton = (
    <Button icon={PlugZap} onPress={test}>
      {t('configuration-test')}
    </Button>
  );
  return (
    <Card>
      <Form
        form={form}
        submit={t('save')}
        disabled={shown.every(({ writable }) => !writable)}
        actions={testButton}
      >
        {shown.map((setting) => (
          <Input key={setting.key} setting={setting} draft={draft} />
        ))}
        {props.more?.(draft)}
        {/* A result holds only for the values that were tested. */}
        {trial && isSame(trial.changes, changes) && (
          <div className="stack gap-s" role="status">
            <Results trial={trial} />
          </div>
        )}
      </Form>
    </Card>
  );
}

/** Describes the values in force, and never those in the form. */
function State({ settings, service, keys, link }: Props & { settings: Settings }) {
  const t = useT();
  const value = pick(settings, keys)[0]?.value;
  if (isUndecided(settings, keys[0])) return null;
  return (
    <Alert action={link}>
      {t(`configuration-${service}-${value ? 'on' : 'off'}`, { value: String(value) })}
    </Alert>
  );
}

export function SetUp(props: Props) {
  const t = useT();
  const { service, keys } = props;
  const query = useGet('/settings');
  const search = service === 'antivirus' ? keys[0] : `${sectionOf(keys[0])}.`;
  return (
    <Page title={t(`configuration-${service}`)} help={t(`configuration-${service}-help`)}>
      <Loaded query={query}>
        {(settings) => (
          <>
            <State {...props} settings={settings} />
            <Comparison settings={settings} keys={keys} />
            <ServiceForm {...props} settings={settings} />
            <p>
              <Link to={`/operator/configuration?q=${search}`}>{t('configuration-further')}</Link>
            </p>
          </>
        )}
      </Loaded>
    </Page>
  );
}
