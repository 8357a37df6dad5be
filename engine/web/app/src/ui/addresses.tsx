// The fields that take addresses. They complete from the accounts and aliases that the user may see.

import { api, call, useGet } from '@/api';
import { useParams } from '@/app/url';
import { useRef, useState, type ReactNode } from 'react';
import { entriesIn, splitTyped } from './entries';
import { COMBOBOX, EntriesInput, LITERAL, type Completion, type Syntax } from './EntriesInput';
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

/** Completes a text. `whole` is the address that it stands for if it is a whole local part. */
function useDirectory(text: string, options: AddressOptions) {
  const { offer, anyCustomer, except = [] } = options;
  const isOn = offer !== 'none' && !options.readOnly;
  const typed = isOn ? text.trim().toLowerCase() : '';
  const home = useScreenDomain(typed !== '');
  const query = { domain: anyCustomer ? undefined : home, accounts_only: offer === 'accounts' };
  const { data, isFresh } = useTyped(['addresses', query], typed, (search) =>
    call(api.GET('/address-suggestions', { params: { query: { ...query, search } } })),
  );
  const found = data?.items ?? [];
  const find = (wanted: string) => found.find(({ address }) => address.toLowerCase() === wanted);
  const offers = (find(typed) ? [] : found)
    .filter(({ address }) => !except.includes(address))
    .map(({ address, name }) => ({
      value: address,
      label: address,
      note: name,
      entries: [address],
    }));
  // Whoever types a domain may mean an address elsewhere that merely resembles one here.
  const isFirstChosen = isFresh && !options.asTyped && !/@./.test(typed);
  return {
    completion: isOn ? { offers, isFirstChosen } : undefined,
    whole: find(`${typed}@${home}`)?.address,
  };
}

/**
 * One address. The text stays free, because it may also be a username or an address elsewhere.
 * `completion` takes the place of the accounts and aliases.
 */
export function AddressField(
  props: FieldProps<string> & AddressOptions & { completion?: Completion<string> },
) {
  const { value, onChange, placeholder, readOnly } = props;
  const ref = useRef<HTMLInputElement>(null);
  const [isOpen, setOpen] = useState(false);
  const directory = useDirectory(isOpen && !props.completion ? value : '', props);
  const completion = props.completion ?? directory.completion;
  const type = (text: string) => {
    const pasted = text.includes('>') ? entriesIn(text) : [];
    setOpen(true);
    onChange(pasted.length === 1 ? pasted[0] : text);
  };
  const pick = (picked: string) => {
    setOpen(false);
    onChange(completion?.offers.find((offer) => offer.value === picked)?.entries[0] ?? value);
  };
  return (
    <Field {...props}>
      {(control) => (
        <div className="input">
          <input
            {...{ ...control, ...LITERAL, ...(completion && COMBOBOX) }}
            {...{ ref, value, placeholder, readOnly }}
            inputMode="email"
            onChange={(event) => type(event.target.value)}
            onBlur={() => {
              setOpen(false);
              if (directory.whole && !props.asTyped) onChange(directory.whole);
            }}
          />
          {isOpen && completion && completion.offers.length > 0 && (
            <Suggestions
              {...{ input: ref, typed: value, isFirstChosen: completion.isFirstChosen }}
              items={completion.offers}
              onTab="leave"
              onClose={() => setOpen(false)}
              onPick={pick}
            />
          )}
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
  const [draft, setDraft] = useState('');
  // The draft is part of the value, so that it is submitted even if the user does not end it.
  const typed = value.at(-1) === draft ? draft : '';
  const entries = typed ? value.slice(0, -1) : value;
  const { completion, whole } = useDirectory(typed, props);
  const syntax: Syntax<string> = {
    read: (text) => (whole ? [whole] : entriesIn(text)),
    split: (text) =>
      whole && [`${typed},`, `${typed};`].includes(text)
        ? [[whole], '']
        : splitTyped(text, props.offer !== 'none'),
    write: (entry) => entry,
    addressOf: (entry) => entry,
  };
  return (
    <Field {...props} required={props.required && value.length === 0}>
      {(control) => (
        <EntriesInput
          {...{ typed, syntax, completion }}
          value={entries}
          className="input chips"
          input={{
            ...control,
            readOnly,
            placeholder: entries.length > 0 ? undefined : placeholder,
          }}
          show={(entry, index) => props.show?.(entry, index) ?? entry}
          onChange={(list, rest) => {
            setDraft(rest);
            onChange(rest ? [...list, rest] : list);
          }}
        />
      )}
    </Field>
  );
}
