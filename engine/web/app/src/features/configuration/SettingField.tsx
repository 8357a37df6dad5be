// Makes the field of a setting from its declaration.

import { translateOr, useT } from '@/i18n';
import {
  Button,
  Fieldset,
  NumberField,
  PasswordField,
  Row,
  Select,
  Switch,
  TextArea,
  TextField,
  type FieldProps,
} from '@/ui';
import { ArrowUp, Plus, Trash2 } from 'lucide-react';
import { ServerText } from './display';
import { labelOf, nameOf, REDACTED, type Declaration, type Values } from './values';

/** A text whose default is longer than this gets a field of several lines. */
const LINE_MAX = 80;
const ROWS = 3;

type Props = FieldProps<unknown> & { setting: Declaration & { fields?: Declaration[] } };

/** The server never returns a secret, so a stored one can only be kept or replaced. */
function SecretField(props: FieldProps<string>) {
  const t = useT();
  if (props.value !== REDACTED) return <PasswordField {...props} autoComplete="new-password" />;
  const replace = !props.disabled && (
    <Button small variant="ghost" onPress={() => props.onChange('')}>
      {t('configuration-secret-replace')}
    </Button>
  );
  return <TextField {...props} readOnly value={t('configuration-secret-set')} suffix={replace} />;
}

function TablesField({ setting: { fields = [] }, value, onChange, ...props }: Props) {
  const { label, help, disabled } = props;
  const t = useT();
  const tables = (value ?? []) as Values[];
  const splice = (index: number, count: number, ...added: Values[]) =>
    onChange([...tables.slice(0, index), ...added, ...tables.slice(index + count)]);
  const blank = Object.fromEntries(fields.map((field) => [nameOf(field.key), field.default]));
  const member = (table: Values, index: number, field: Declaration) => {
    const name = nameOf(field.key);
    const id = labelOf(field.key);
    const translated = translateOr(id, '');
    return (
      <SettingField
        key={name}
        setting={field}
        label={translated || name}
        help={translated ? translateOr(`${id}-help`, '') : <ServerText text={field.description} />}
        disabled={disabled}
        value={table[name]}
        onChange={(changed) => splice(index, 1, { ...table, [name]: changed })}
      />
    );
  };
  return (
    <Fieldset legend={label} help={help}>
      {tables.map((table, index) => (
        <Fieldset key={index} legend={t('configuration-table', { number: index + 1 })}>
          {fields.filter(({ shared }) => shared).map((field) => member(table, index, field))}
          <Row>
            {index > 0 && (
              <Button
                small
                icon={ArrowUp}
                disabled={disabled}
                onPress={() => splice(index - 1, 2, table, tables[index - 1])}
              >
                {t('configuration-table-up')}
              </Button>
            )}
            <Button small icon={Trash2} disabled={disabled} onPress={() => splice(index, 1)}>
              {t('remove')}
            </Button>
          </Row>
        </Fieldset>
      ))}
      <Row>
        <Button
          small
          icon={Plus}
          disabled={disabled}
          onPress={() => splice(tables.length, 0, blank)}
        >
          {t('configuration-table-add')}
        </Button>
      </Row>
    </Fieldset>
  );
}

export function SettingField({ setting, value, ...props }: Props) {
  const t = useT();
  const text = String(value ?? '');
  switch (setting.type) {
    case 'boolean':
      return <Switch {...props} value={value === true} />;
    case 'integer':
      return <NumberField {...props} min={0} value={typeof value === 'number' ? value : null} />;
    case 'secret':
      return <SecretField {...props} value={text} />;
    case 'choice': {
      const options = setting.choices.map((choice) => ({ value: choice, label: choice }));
      const unset = setting.default === null ? [{ value: '', label: t('none') }] : [];
      return <Select {...props} value={text} options={[...unset, ...options]} />;
    }
    case 'list':
      // An entry may hold spaces and commas, at which a `ListField` would split it.
      return (
        <TextArea
          {...props}
          mono
          rows={ROWS}
          placeholder={t('configuration-lines')}
          value={Array.isArray(value) ? value.join('\n') : ''}
          onChange={(lines) => props.onChange(lines.split('\n'))}
        />
      );
    case 'tables':
      return <TablesField {...props} setting={setting} value={value} />;
    default:
      if (String(setting.default).length > LINE_MAX || text.includes('\n')) {
        return <TextArea {...props} rows={ROWS} value={text} />;
      }
      return <TextField {...props} mono autoComplete="off" value={text} />;
  }
}
