import { sizeUnits, useT } from '@/i18n';
import { Eye, EyeOff } from 'lucide-react';
import { useId, useState, type ComponentProps, type ReactNode } from 'react';
import { IconButton } from './Button';
import { useReadOnly } from './readOnly';

export interface FieldProps<T> {
  label: string;
  value: T;
  onChange: (value: T) => void;
  name?: string;
  help?: ReactNode;
  error?: string;
  required?: boolean;
  disabled?: boolean;
  autoFocus?: boolean;
  hideLabel?: boolean;
}

type Described = Omit<FieldProps<unknown>, 'value' | 'onChange'>;

/** Returns the attributes of a field's control, and the help and error that they refer to. */
export function useField({ name, help, error, required, disabled, autoFocus }: Described) {
  const [id, isReadOnly] = [useId(), useReadOnly()];
  const control = {
    ...{ id, name, required, disabled: disabled || isReadOnly, autoFocus },
    'aria-invalid': error ? true : undefined,
    'aria-describedby':
      [error && `${id}-error`, help && `${id}-help`].filter(Boolean).join(' ') || undefined,
  };
  const notes = (
    <>
      {error && (
        <p id={`${id}-error`} className="field-error" role="alert">
          {error}
        </p>
      )}
      {help && (
        <div id={`${id}-help`} className="field-help">
          {help}
        </div>
      )}
    </>
  );
  return { control, notes };
}

type Control = ReturnType<typeof useField>['control'];

/** A label, a control, and its error and help. */
export function Field(props: Described & { children: (control: Control) => ReactNode }) {
  const { control, notes } = useField(props);
  return (
    <div className="field">
      <label htmlFor={control.id} className={props.hideLabel ? 'sr-only' : undefined}>
        {props.label}
      </label>
      {props.children(control)}
      {notes}
    </div>
  );
}

type InputOptions = Pick<
  ComponentProps<'input'>,
  'type' | 'placeholder' | 'autoComplete' | 'readOnly' | 'inputMode' | 'maxLength' | 'onBlur'
> & { suffix?: ReactNode; mono?: boolean };

const Suffix = ({ children }: { children: ReactNode }) =>
  typeof children === 'string' ? <span className="input-suffix">{children}</span> : children;

export function TextField(props: FieldProps<string> & InputOptions) {
  const { value, onChange, type, placeholder, autoComplete, readOnly, maxLength, onBlur } = props;
  // Browsers rewrite an internationalized domain in a field of the type `email`.
  const isAddress = type === 'email';
  const literal = isAddress || props.mono || autoComplete === 'username' || Boolean(props.suffix);
  return (
    <Field {...props}>
      {(control) => (
        <div className={`input${props.mono ? ' mono' : ''}`}>
          <input
            {...{ ...control, value, placeholder, autoComplete, readOnly, maxLength, onBlur }}
            type={isAddress ? 'text' : type}
            inputMode={isAddress ? 'email' : props.inputMode}
            autoCapitalize={literal ? 'none' : undefined}
            spellCheck={literal ? false : undefined}
            onChange={(event) => onChange(event.target.value)}
          />
          <Suffix>{props.suffix}</Suffix>
        </div>
      )}
    </Field>
  );
}

export function PasswordField(props: FieldProps<string> & InputOptions) {
  const t = useT();
  const [shown, setShown] = useState(false);
  const label = shown ? t('conceal') : t('reveal');
  const toggle = (
    <IconButton icon={shown ? EyeOff : Eye} label={label} onPress={() => setShown(!shown)} />
  );
  return (
    <TextField
      autoComplete="current-password"
      {...props}
      type={shown ? 'text' : 'password'}
      suffix={toggle}
    />
  );
}

export function TextArea(props: FieldProps<string> & InputOptions & { rows?: number }) {
  const { value, onChange, rows = 5, placeholder, readOnly, maxLength, mono } = props;
  return (
    <Field {...props}>
      {(control) => (
        <div className={`input tall${mono ? ' mono' : ''}`}>
          <textarea
            {...{ ...control, value, rows, placeholder, readOnly, maxLength }}
            spellCheck={mono ? false : undefined}
            onChange={(event) => onChange(event.target.value)}
          />
        </div>
      )}
    </Field>
  );
}

interface NumberOptions extends Pick<InputOptions, 'suffix' | 'placeholder' | 'readOnly'> {
  min?: number;
  max?: number;
  step?: number;
}

/** The value is null while the field is empty. */
export function NumberField(props: FieldProps<number | null> & NumberOptions) {
  const { value, onChange, min, max, step, placeholder, readOnly } = props;
  return (
    <Field {...props}>
      {(control) => (
        <div className="input short">
          <input
            {...{ ...control, min, max, step, placeholder, readOnly }}
            type="number"
            value={value ?? ''}
            onChange={({ target }) => onChange(target.value === '' ? null : target.valueAsNumber)}
          />
          <Suffix>{props.suffix}</Suffix>
        </div>
      )}
    </Field>
  );
}

/** A number of bytes, entered with a unit. */
export function SizeField(
  props: FieldProps<number | null> & {
    placeholder?: string;
    /** An empty field begins with megabytes instead of gigabytes. */
    small?: boolean;
  },
) {
  const { value, onChange } = props;
  const [t, units] = [useT(), sizeUnits()];
  const [chosen, setPower] = useState<number>();
  const fitting = value
    ? [4, 3, 2].find((n) => value >= 1024 ** n && (value * 4) % 1024 ** n === 0)
    : props.small
      ? 2
      : 3;
  const power = chosen ?? fitting ?? (value && value >= 1024 ** 2 ? 2 : 1);
  const amount = value === null ? null : Number((value / 1024 ** power).toFixed(3));
  const change = (number: number | null, unit: number) => {
    setPower(unit);
    onChange(number === null ? null : Math.round(number * 1024 ** unit));
  };
  const unit = (
    <select
      aria-label={t('unit')}
      disabled={props.disabled}
      value={power}
      onChange={(event) => change(amount, Number(event.target.value))}
    >
      {[1, 2, 3, 4].map((n) => (
        <option key={n} value={n}>
          {units[n]}
        </option>
      ))}
    </select>
  );
  return (
    <NumberField
      {...props}
      min={0}
      value={amount}
      onChange={(n) => change(n, power)}
      suffix={unit}
    />
  );
}

/** The value is `2026-03-01`, with `time` it is `2026-03-01T09:30`, or else it is empty. */
export function DateField(
  props: FieldProps<string> & { time?: boolean; min?: string; max?: string },
) {
  const { value, onChange, min, max } = props;
  return (
    <Field {...props}>
      {(control) => (
        <div className="input short">
          <input
            {...{ ...control, value, min, max }}
            type={props.time ? 'datetime-local' : 'date'}
            onChange={(event) => onChange(event.target.value)}
          />
        </div>
      )}
    </Field>
  );
}

export function FileField(props: FieldProps<File | null> & { accept?: string }) {
  const t = useT();
  return (
    <Field {...props} required={props.required && !props.value}>
      {(control) => (
        <div className="file">
          <input
            {...control}
            type="file"
            accept={props.accept}
            onClick={({ currentTarget }) => (currentTarget.value = '')}
            onChange={(event) => props.onChange(event.target.files?.[0] ?? null)}
          />
          <span className="button secondary small" aria-hidden>
            {t('file-choose')}
          </span>
          <span className={props.value ? undefined : 'muted'}>
            {props.value?.name ?? t('file-drop')}
          </span>
        </div>
      )}
    </Field>
  );
}
