import { ApiError } from '@/api';
import { useT } from '@/i18n';
import { Button, Details, Dialog, Form, Row, useForm, type FormState } from '@/ui';
import { Undo2 } from 'lucide-react';
import { useState } from 'react';
import { useSave } from './change';
import { Origin, ServerText, Value } from './display';
import { SettingField } from './SettingField';
import { pick, toRequest, valuesOf, type Setting, type Settings, type Values } from './values';

interface Props {
  settings: Settings;
  setting: Setting;
  onClose: () => void;
}

export function EditDialog({ settings, setting, onClose }: Props) {
  const t = useT();
  // A new address of a server is accepted only together with the secret that is sent to it.
  const [secrets, setSecrets] = useState<Setting[]>([]);
  const shown = [setting, ...secrets];
  const save = useSave(settings.version, () => form.dirty);
  const askForSecret = (error: unknown) => {
    const isNeeded = error instanceof ApiError && error.code === 'setting-secret-needed';
    if (isNeeded) setSecrets(pick(settings, [String(error.values.key)]));
    throw error;
  };
  const form: FormState<Values> = useForm({
    initial: valuesOf(shown),
    submit(values) {
      const entries = shown.map((one) => [one.key, toRequest(one, values[one.key])] as const);
      return save(Object.fromEntries(entries)).catch(askForSecret);
    },
    onDone: onClose,
  });
  const reset = () => save({ [setting.key]: null }).then(onClose);
  const resetButton = setting.origin !== 'default' && (
    <Button icon={Undo2} onPress={reset}>
      {t('configuration-reset')}
    </Button>
  );
  const inForce = (
    <Row>
      <Value value={setting.value} />
      <Origin setting={setting} node={settings.node} />
    </Row>
  );
  return (
    <Dialog title={t('configuration-edit')} wide={setting.type === 'tables'} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose} actions={resetButton}>
        {shown.map((one) => (
          <SettingField
            key={one.key}
            {...form.field(one.key)}
            setting={one}
            label={one.key}
            help={<ServerText text={one.description} />}
            autoFocus={one === setting}
          />
        ))}
        <Details
          items={[
            [t('configuration-value'), inForce],
            [t('configuration-default'), <Value value={setting.default} />],
            setting.range ? [t('configuration-range'), <ServerText text={setting.range} />] : null,
          ]}
        />
      </Form>
    </Dialog>
  );
}
