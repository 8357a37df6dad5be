import type { ReactNode } from 'react';
import { Field, useField, type FieldProps } from './fields';
import { attempt } from './overlays';

export interface Option<T extends string = string> {
  value: T;
  label: string;
  help?: ReactNode;
  disabled?: boolean;
  /** In a `Select`, the heading above this option. Options without one come first. */
  group?: string;
}

type ChoiceProps<T extends string, V> = FieldProps<V> & { options: readonly Option<NoInfer<T>>[] };

export function Select<T extends string>(props: ChoiceProps<T, T>) {
  const help = props.options.find((option) => option.value === props.value)?.help ?? props.help;
  const groups = new Set(props.options.flatMap(({ group }) => group ?? []));
  const optionsOf = (group: string | undefined) =>
    props.options
      .filter((option) => option.group === group)
      .map(({ value, label, disabled }) => (
        <option key={value} value={value} disabled={disabled}>
          {label}
        </option>
      ));
  return (
    <Field {...props} help={help}>
      {(control) => (
        <div className="input">
          <select
            {...control}
            value={props.value}
            onChange={({ target }) => void attempt(() => props.onChange(target.value as T))}
          >
            {optionsOf(undefined)}
            {[...groups].map((group) => (
              <optgroup key={group} label={group}>
                {optionsOf(group)}
              </optgroup>
            ))}
          </select>
        </div>
      )}
    </Field>
  );
}

function Toggle(
  props: FieldProps<boolean> & { kind: 'checkbox' | 'radio' | 'switch'; invalid?: boolean },
) {
  const { control, notes } = useField(props);
  const { kind } = props;
  return (
    <div className="toggle">
      <input
        {...control}
        aria-invalid={props.invalid || control['aria-invalid']}
        type={kind === 'radio' ? 'radio' : 'checkbox'}
        role={kind === 'switch' ? 'switch' : undefined}
        checked={props.value}
        onChange={({ target }) => void attempt(() => props.onChange(target.checked))}
      />
      <div>
        <label htmlFor={control.id} className={props.hideLabel ? 'sr-only' : undefined}>
          {props.label}
        </label>
        {notes}
      </div>
    </div>
  );
}

export const Checkbox = (props: FieldProps<boolean>) => <Toggle {...props} kind="checkbox" />;
export const Switch = (props: FieldProps<boolean>) => <Toggle {...props} kind="switch" />;

function Group(
  props: Omit<FieldProps<unknown>, 'onChange'> & { children: (name: string) => ReactNode },
) {
  const { control, notes } = useField(props);
  return (
    <fieldset
      className="field"
      aria-describedby={control['aria-describedby']}
      disabled={props.disabled}
    >
      <legend className={props.hideLabel ? 'sr-only' : undefined}>{props.label}</legend>
      <div className="stack gap-s">{props.children(props.name ?? control.id)}</div>
      {notes}
    </fieldset>
  );
}

export function RadioGroup<T extends string>(props: ChoiceProps<T, T>) {
  return (
    <Group {...props}>
      {(name) =>
        props.options.map((option) => (
          <Toggle
            key={option.value}
            {...option}
            kind="radio"
            name={name}
            value={option.value === props.value}
            onChange={() => props.onChange(option.value)}
          />
        ))
      }
    </Group>
  );
}

export function CheckboxGroup<T extends string>(props: ChoiceProps<T, T[]>) {
  const change = (value: T, on: boolean) =>
    props.onChange(on ? [...props.value, value] : props.value.filter((other) => other !== value));
  return (
    <Group {...props}>
      {(name) =>
        props.options.map((option) => (
          <Toggle
            key={option.value}
            {...option}
            kind="checkbox"
            name={name}
            invalid={Boolean(props.error)}
            value={props.value.includes(option.value)}
            onChange={(on) => change(option.value, on)}
          />
        ))
      }
    </Group>
  );
}
