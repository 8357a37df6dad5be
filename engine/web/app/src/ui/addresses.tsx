// The fields that take addresses. They complete from the accounts and aliases that the user may see.

import { api, call, useGet } from '@/api';
import { useParams } from '@/app/url';
import { useT } from '@/i18n';
import { X } from 'lucide-react';
import { useRef, useState, type ReactNode } from 'react';
import { IconButton } from './Button';
import { entriesIn, splitTyped } from './entries';
import { Field, type FieldProps } from './fields';
import { Suggestions, useTyped } from './Suggestions';

interface AddressOptions {
  placeholder?: string;
  readOnly?: boolean;
  /** What the field completes from. The default is accounts and aliases. */
  offer?: 'accounts' | 'none';
  /** Also offers the addresses of other customers than the screen's, if the user may see them. */
  anyCustomer?: boolean;
  /** The text may be a fragment, so only an address that the user chooses replaces it. */
  asTyped?: boolean;
  /** Addresses that are not offered. */
  except?: string[];
}

const LITERAL = { autoCapitalize: 'none', autoComplete: 'off', spellCheck: false } as const;

/** The domain of the screen, which is undefined until that of its account is known. */
function useScreenDomain(enabled: boolean) {
  const { domain, account } = useParams();
  const { data } = useGet(
    '/accounts/{account}',
    { params: { path: { account } } },
    { enabled: enabled && Boolean(account) },
  );
  return domain ?? data?.domain ?? undefined;
}

/**
 * Returns the attributes of the input, the list to render beside it, and the address that the text
 * stands for if it is a whole local part.
 */
function useCompletion(text: string, options: AddressOptions, onPick: (address: string) => void) {
  const { offer, anyCustomer, except = [] } = options;
  const ref = useRef<HTMLInputElement>(null);
  const [isOpen, setOpen] = useState(false);
  const isOn = offer !== 'none' && !options.readOnly;
  const home = useScreenDomain(isOn && isOpen);
  const query = { domain: anyCustomer ? undefined : home, accounts_only: offer === 'accounts' };
  const typed = isOn && isOpen ? text.trim().toLowerCase() : '';
  const { data, isFresh } = useTyped(['addresses', query], typed, (search) =>
    call(api.GET('/address-suggestions', { params: { query: { ...query, search } } })),
  );
  const found = data?.items ?? [];
  const find = (wanted: string) => found.find(({ address }) => address.toLowerCase() === wanted);
  const items = found
    .filter(({ address }) => !except.includes(address))
    .map(({ address, name }) => ({ value: address, label: address, note: name }));
  const list = items.length > 0 && !find(typed) && (
    <Suggestions
      {...{ typed, items }}
      input={ref}
      // Whoever types a domain may mean an address elsewhere that merely resembles one here.
      isFirstChosen={isFresh && !options.asTyped && !/@./.test(typed)}
      onClose={() => setOpen(false)}
      onPick={(address) => (setOpen(false), onPick(address))}
    />
  );
  const combobox = {
    role: 'combobox',
    'aria-expanded': false,
    'aria-autocomplete': 'list',
  } as const;
  const input = { ...LITERAL, ...(isOn && combobox), ref };
  return { input, list, setOpen, whole: find(`${typed}@${home}`)?.address };
}

/** One address. The text stays free, because it may also be a username or an address elsewhere. */
export function AddressField(props: FieldProps<string> & AddressOptions) {
  const { value, onChange, placeholder, readOnly } = props;
  const { input, list, setOpen, whole } = useCompletion(value, props, onChange);
  const type = (text: string) => {
    const pasted = text.includes('>') ? entriesIn(text) : [];
    setOpen(true);
    onChange(pasted.length === 1 ? pasted[0] : text);
  };
  return (
    <Field {...props}>
      {(control) => (
        <div className="input">
          <input
            {...{ ...control, ...input, value, placeholder, readOnly }}
            inputMode="email"
            onChange={(event) => type(event.target.value)}
            onBlur={() => {
              setOpen(false);
              if (whole && !props.asTyped) onChange(whole);
            }}
          />
          {list}
        </div>
      )}
    </Field>
  );
}

/** A list of addresses or patterns. Enter, a comma or leaving the field ends an entry. */
export function ListField(
  props: FieldProps<string[]> &
    AddressOptions & { show?: (entry: string, index: number) => ReactNode },
) {
  const { value, onChange, placeholder, readOnly } = props;
  const t = useT();
  const [draft, setDraft] = useState('');
  // The draft is part of the value, so that it is submitted even if the user does not end it.
  const drafted = draft !== '' && value.at(-1) === draft;
  const entries = drafted ? value.slice(0, -1) : value;
  const change = (added: string[], rest = '') => {
    setDraft(rest);
    onChange([...new Set([...entries, ...added]), ...(rest ? [rest] : [])]);
  };
  const { input, list, setOpen, whole } = useCompletion(
    drafted ? draft : '',
    { ...props, except: [...entries, ...(props.except ?? [])] },
    (address) => change([address]),
  );
  const end = () => drafted && change(whole ? [whole] : entriesIn(draft));
  const type = (text: string) => {
    setOpen(true);
    if (whole && /^[,;]$/.test(text.slice(draft.length)) && text.startsWith(draft)) end();
    else change(...splitTyped(text, props.offer !== 'none'));
  };
  return (
    <Field {...props} required={props.required && value.length === 0}>
      {(control) => (
        <div className="input chips">
          {entries.map((entry, index) => (
            <span className="chip" key={entry}>
              <span>{props.show?.(entry, index) ?? entry}</span>
              {!props.disabled && !readOnly && (
                <IconButton
                  icon={X}
                  label={t('remove-entry', { name: entry })}
                  onPress={() => onChange(value.filter((other) => other !== entry))}
                />
              )}
            </span>
          ))}
          <input
            {...{ ...control, ...input, readOnly }}
            value={drafted ? draft : ''}
            placeholder={entries.length === 0 ? placeholder : undefined}
            onChange={(event) => type(event.target.value)}
            onBlur={() => (setOpen(false), end())}
            onKeyDown={(event) => {
              if (event.key !== 'Enter' || !drafted) return;
              event.preventDefault();
              end();
            }}
          />
          {list}
        </div>
      )}
    </Field>
  );
}
