import { ApiError } from '@/api';
import { errorText, translate, useT } from '@/i18n';
import { useBlocker } from '@tanstack/react-router';
import { createContext, useContext, useEffect, useRef, useState } from 'react';
import type { FormEvent, ReactNode, RefObject } from 'react';
import { Button } from './Button';
import { confirm, toast } from './overlays';
import { Interactive } from './readOnly';
import { Alert } from './states';

type Errors<V> = Partial<Record<keyof V, string | undefined | false>>;

interface FormOptions<V, R> {
  /** The stored values. A field follows them until the user changes it. */
  initial: V;
  validate?: (values: V) => Errors<V>;
  submit: (values: V) => R | Promise<R>;
  /** The text of a toast after `submit`. */
  success?: string;
  onDone?: (result: R) => unknown;
  /** The form's name for each field that the API calls otherwise. */
  fields?: Record<string, keyof V & string>;
  /** False if leaving need not ask, as for a search or a sign-in. */
  guard?: boolean;
  /** Whether the fields return to `initial` after `submit`. */
  reset?: boolean;
}

/** What `Form` needs of a form, whatever its values. */
interface FormControl {
  busy: boolean;
  /** An error that belongs to no field. */
  error?: string;
  element: RefObject<HTMLFormElement | null>;
  /** Whether the form stores nothing, and so works on a read-only screen. */
  isQuery: boolean;
  /** Whether leaving would lose input. */
  unsaved: RefObject<boolean>;
  dirty: boolean;
  submit: () => Promise<void>;
}

export interface FormState<V> extends FormControl {
  values: V;
  errors: Errors<V>;
  set: <K extends keyof V>(name: K, value: V[K]) => void;
  setError: (name: keyof V, text: string) => void;
  reset: () => void;
  field: <K extends keyof V & string>(
    name: K,
  ) => { name: K; value: V[K]; onChange: (value: V[K]) => void; error?: string };
}

/** The forms with unsaved input inside a dialog or a tab. */
export const Drafts = createContext<Set<object> | null>(null);

export const confirmDiscard = () =>
  confirm({
    title: translate('unsaved-title'),
    body: translate('unsaved-body'),
    action: translate('unsaved-discard'),
    cancel: translate('unsaved-keep'),
    danger: true,
  });

const same = (a: unknown, b: unknown) =>
  a instanceof Blob || b instanceof Blob ? a === b : JSON.stringify(a) === JSON.stringify(b);
const controls = (form: HTMLFormElement | null) =>
  [...(form?.elements ?? [])] as HTMLInputElement[];

/** The errors that the markup declares: `required`, `min` and `max`. */
function declaredErrors(form: HTMLFormElement | null) {
  const errors: Record<string, string> = {};
  for (const { name, validity, min, max, willValidate } of controls(form)) {
    if (!name || !willValidate) continue;
    if (validity.badInput) errors[name] = translate('field-invalid');
    else if (validity.valueMissing) errors[name] = translate('required');
    else if (validity.rangeUnderflow) errors[name] = translate('field-minimum', { min });
    else if (validity.rangeOverflow) errors[name] = translate('field-maximum', { max });
  }
  return errors;
}

export function useForm<V extends object, R = unknown>(options: FormOptions<V, R>): FormState<V> {
  const [edits, setEdits] = useState<Partial<V>>({});
  // What was last submitted stays in the fields until the stored values change.
  const [saved, setSaved] = useState<{ values: V; initial: V }>();
  const [errors, setErrors] = useState<Errors<V>>({});
  const [error, setFormError] = useState<string>();
  const [busy, setBusy] = useState(false);
  const [failures, setFailures] = useState(0);
  const element = useRef<HTMLFormElement>(null);
  const unsaved = useRef(false);

  if (saved && !same(saved.initial, options.initial)) setSaved(undefined);
  const base = saved?.values ?? options.initial;
  const values = { ...base, ...edits };
  const dirty = (Object.keys(edits) as (keyof V)[]).some((key) => !same(edits[key], base[key]));
  useEffect(() => {
    unsaved.current = dirty && !busy && options.guard !== false;
  });
  useEffect(() => {
    if (failures > 0) element.current?.querySelector<HTMLElement>('[aria-invalid=true]')?.focus();
  }, [failures]);

  const fail = (found: Errors<V>, general?: string) => {
    setErrors(found);
    setFormError(general);
    setFailures((count) => count + 1);
  };
  /** Finds the visible field that an error of the API is about, such as `a` for `a[2]` or `b.a`. */
  const fieldOf = ({ field, code }: ApiError) => {
    const parts = field ? [field, ...field.split(/[.[\]]/).reverse()] : [];
    const names = [code, ...parts].map((part) => options.fields?.[part] ?? part);
    return names.find((name) => name && controls(element.current).some((c) => c.name === name));
  };
  const submit = async () => {
    if (busy) return;
    const own = Object.entries(options.validate?.(values) ?? {}).filter(([, text]) => text);
    const found = { ...declaredErrors(element.current), ...Object.fromEntries(own) };
    if (Object.keys(found).length > 0) return fail(found as Errors<V>);
    unsaved.current = false;
    setBusy(true);
    setErrors({});
    setFormError(undefined);
    try {
      const result = await options.submit(values);
      // What the user typed during the request stays.
      const later = ([key, value]: [string, unknown]) => value !== values[key as keyof V];
      setEdits((now) => Object.fromEntries(Object.entries(now).filter(later)) as Partial<V>);
      setSaved(options.reset ? undefined : { values, initial: options.initial });
      if (options.success) toast(options.success);
      await options.onDone?.(result);
    } catch (failure) {
      const name = failure instanceof ApiError ? fieldOf(failure) : undefined;
      if (name) fail({ [name]: errorText(failure) } as Errors<V>);
      else fail({}, errorText(failure));
    } finally {
      setBusy(false);
    }
  };
  const set = <K extends keyof V>(name: K, value: V[K]) => {
    setEdits((now) => ({ ...now, [name]: value }));
    setErrors((now) => (now[name] ? { ...now, [name]: undefined } : now));
  };
  return {
    ...{ values, errors, error, dirty, busy, element, unsaved, set, submit },
    isQuery: options.guard === false,
    setError: (name, text) => fail({ [name]: text } as Errors<V>),
    reset() {
      setEdits({});
      setSaved(undefined);
      setErrors({});
      setFormError(undefined);
    },
    field: (name) => ({
      name,
      value: values[name],
      onChange: (value) => set(name, value),
      error: (errors[name] as string | false | undefined) || undefined,
    }),
  };
}

interface FormProps {
  form: FormControl;
  /** The label of the button that submits. */
  submit?: string;
  onCancel?: () => void;
  danger?: boolean;
  disabled?: boolean;
  /** Further buttons. */
  actions?: ReactNode;
  children?: ReactNode;
}

export function Form({ form, submit, onCancel, danger, disabled, actions, children }: FormProps) {
  const t = useT();
  const drafts = useContext(Drafts);
  const { unsaved } = form;
  useBlocker({
    shouldBlockFn: async ({ current, next }) =>
      unsaved.current && current.pathname !== next.pathname && !(await confirmDiscard()),
    enableBeforeUnload: () => unsaved.current,
  });
  useEffect(() => {
    if (unsaved.current || (form.dirty && !form.busy)) drafts?.add(unsaved);
    return () => void drafts?.delete(unsaved);
  });
  const send = (event: FormEvent) => {
    event.preventDefault();
    // React passes the event from a dialog on to the form that rendered the dialog.
    event.stopPropagation();
    void form.submit();
  };
  const element = (
    <form ref={form.element} className="form" method="post" noValidate onSubmit={send}>
      {children}
      {form.error && <Alert tone="danger">{form.error}</Alert>}
      {(submit || onCancel || actions) && (
        <div className="form-actions">
          {submit && (
            <Button
              type="submit"
              variant={danger ? 'danger' : 'primary'}
              busy={form.busy}
              disabled={disabled}
            >
              {submit}
            </Button>
          )}
          {onCancel && (
            <Button reads onPress={onCancel}>
              {t('cancel')}
            </Button>
          )}
          {actions}
        </div>
      )}
    </form>
  );
  return form.isQuery ? <Interactive>{element}</Interactive> : element;
}
