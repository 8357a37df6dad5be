import { useT } from '@/i18n';
import { Search, type LucideIcon } from 'lucide-react';
import { useEffect, useRef, useState } from 'react';
import type { Option } from './choices';

const TYPING_PAUSE_MS = 250;

export interface Filter {
  /** The name in the URL, and in the filters that `load` gets. */
  id: string;
  label: string;
  /** Without an option whose value is empty, "All" is added. */
  options?: Option[];
  type?: 'text' | 'date';
}

interface TextProps {
  value: string;
  onChange: (value: string) => void;
}

/** The attributes of an input that reports its text once the user pauses. */
function usePausedInput({ value, onChange }: TextProps) {
  const [draft, setDraft] = useState<string>();
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useEffect(() => () => clearTimeout(timer.current), []);
  useEffect(
    () => setDraft((text) => (timer.current || text?.trim() === value ? text : undefined)),
    [value],
  );
  return {
    value: draft ?? value,
    onChange({ target: { value: text } }: { target: { value: string } }) {
      setDraft(text);
      clearTimeout(timer.current);
      timer.current = setTimeout(() => {
        timer.current = undefined;
        onChange(text.trim());
      }, TYPING_PAUSE_MS);
    },
  };
}

export function SearchBox(
  props: TextProps & { label: string; icon?: LucideIcon; autoFocus?: boolean },
) {
  const Icon = props.icon ?? Search;
  return (
    <div className="input search">
      <Icon aria-hidden />
      <input
        type="search"
        autoFocus={props.autoFocus}
        aria-label={props.label}
        placeholder={props.label}
        {...usePausedInput(props)}
      />
    </div>
  );
}

export function FilterControl({ filter, ...props }: TextProps & { filter: Filter }) {
  const t = useT();
  const input = usePausedInput(props);
  const { label, options } = filter;
  return (
    <label className="input filter">
      <span className="muted">{label}</span>
      {options ? (
        <select
          aria-label={label}
          value={props.value}
          onChange={(event) => props.onChange(event.target.value)}
        >
          {!options.some((option) => option.value === '') && (
            <option value="">{t('filter-any')}</option>
          )}
          {options.map((option) => (
            <option key={option.value} value={option.value}>
              {option.label}
            </option>
          ))}
        </select>
      ) : (
        <input type={filter.type ?? 'text'} {...input} />
      )}
    </label>
  );
}
