// The chips and the combobox of every field that takes a list of addresses, with all its keys.

import { useT } from '@/i18n';
import { CircleAlert, X } from 'lucide-react';
import { useId, useRef, useState } from 'react';
import type { ClipboardEvent, ComponentProps, KeyboardEvent, ReactNode } from 'react';
import { Suggestions, type Suggestion } from './Suggestions';

/** The attributes of an input whose text no browser may correct. */
export const LITERAL = { autoCapitalize: 'none', autoComplete: 'off', spellCheck: false } as const;
export const COMBOBOX = {
  role: 'combobox',
  'aria-expanded': false,
  'aria-autocomplete': 'list',
} as const;

/** A suggestion with what it adds to a field. */
export type Offer<T> = Suggestion & { entries: T[] };

/** What completes the text of a field. */
export interface Completion<T> {
  offers: Offer<T>[];
  /** Whether Enter and Tab take the first offer unless the user has chosen another. */
  isFirstChosen: boolean;
}

/** How the entries of a list are written. */
export interface Syntax<T> {
  /** The entries of a whole text. */
  read: (text: string) => T[];
  /** The finished entries of a text that is being typed, and the rest. */
  split: (text: string) => [entries: T[], rest: string];
  /** The entries of a pasted text, if it is a list and not the beginning of an entry. */
  paste?: (text: string) => T[] | undefined;
  write: (entry: T) => string;
  /** Entries with the same address are one. */
  addressOf: (entry: T) => string;
}

export interface EntriesProps<T> {
  value: T[];
  /** The text that is not an entry yet. */
  typed: string;
  onChange: (value: T[], typed: string) => void;
  className: string;
  input: ComponentProps<'input'>;
  isInvalid?: (entry: T) => boolean;
  /** Tab passes over the buttons that remove entries. */
  skipsButtons?: boolean;
}

export function EntriesInput<T>(
  props: EntriesProps<T> & {
    syntax: Syntax<T>;
    completion?: Completion<T>;
    show: (entry: T, index: number) => ReactNode;
  },
) {
  const { value, typed, onChange, syntax, completion, input, isInvalid = () => false } = props;
  const [t, id, ref] = [useT(), useId(), useRef<HTMLInputElement>(null)];
  const [isOpen, setOpen] = useState(false);
  const isLocked = input.disabled || input.readOnly;
  const isAmong = (entry: T, list: T[]) =>
    list.some((other) => syntax.addressOf(other) === syntax.addressOf(entry));
  const joined = (list: T[], more: T[]) => [
    ...list,
    ...more.filter((entry, at) => !isAmong(entry, list) && !isAmong(entry, more.slice(0, at))),
  ];
  const offers = (isOpen && typed ? (completion?.offers ?? []) : []).filter(({ entries }) =>
    entries.some((entry) => !isAmong(entry, value)),
  );
  const add = (entries: T[], rest = '') => onChange(joined(value, entries), rest);
  const end = () => typed && add(syntax.read(typed));
  const without = (entry: T) => value.filter((other) => other !== entry);
  const remove = (entry: T) => {
    onChange(without(entry), typed);
    ref.current?.focus();
  };
  const reopen = (entry: T) => {
    onChange(joined(without(entry), syntax.read(typed)), syntax.write(entry));
    ref.current?.focus();
  };
  const onKeyDown = (event: KeyboardEvent<HTMLInputElement>) => {
    if (event.nativeEvent.isComposing || event.ctrlKey || event.metaKey || isLocked) return;
    const last = typed ? undefined : value.at(-1);
    if (event.key === 'Enter' && typed) end();
    else if (event.key === 'Backspace' && last) remove(last);
    else if (event.key === 'ArrowLeft' && last) reopen(last);
    else return input.onKeyDown?.(event);
    event.preventDefault();
  };
  const onPaste = (event: ClipboardEvent) => {
    const pasted = !typed && syntax.paste?.(event.clipboardData.getData('text/plain'));
    if (!pasted) return;
    event.preventDefault();
    add(pasted);
  };
  return (
    <div className={props.className}>
      {value.map((entry, index) => (
        <span
          key={syntax.write(entry)}
          className={isInvalid(entry) ? 'chip invalid' : 'chip'}
          title={syntax.write(entry)}
          onDoubleClick={() => isLocked || reopen(entry)}
        >
          {isInvalid(entry) && <CircleAlert role="img" aria-label={t('invalid-address')} />}
          <span>{props.show(entry, index)}</span>
          {!isLocked && (
            <button
              type="button"
              className="button ghost small icon-only"
              tabIndex={props.skipsButtons ? -1 : undefined}
              aria-label={t('remove-entry', { name: syntax.addressOf(entry) })}
              onClick={() => remove(entry)}
            >
              <X aria-hidden />
            </button>
          )}
        </span>
      ))}
      <span id={id} hidden>
        {value.map(syntax.write).join(', ')}
      </span>
      <input
        {...{ ...input, ...LITERAL, ...(completion && COMBOBOX), ref, onKeyDown, onPaste }}
        value={typed}
        aria-describedby={`${id} ${input['aria-describedby'] ?? ''}`.trim()}
        aria-invalid={input['aria-invalid'] ?? (value.some(isInvalid) || undefined)}
        onChange={({ target }) => {
          setOpen(true);
          add(...syntax.split(target.value));
        }}
        onBlur={() => {
          setOpen(false);
          // The text stays as it is while the user looks something up in another window.
          if (document.hasFocus()) end();
        }}
      />
      {completion && offers.length > 0 && (
        <Suggestions
          {...{ input: ref, typed, items: offers, isFirstChosen: completion.isFirstChosen }}
          onTab="stay"
          onClose={() => setOpen(false)}
          onPick={(picked) => add(offers.find((offer) => offer.value === picked)?.entries ?? [])}
        />
      )}
    </div>
  );
}
