// The list below a combobox (WAI-ARIA Authoring Practices, "Combobox Pattern").
//
// The list takes the keys of its input, and sets the input's ARIA state, only while it is rendered.
// An input therefore needs no more than the role, and can load this script later.

import { useT } from '@/i18n';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import type { LucideIcon } from 'lucide-react';
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'react';
import type { ReactNode, RefObject } from 'react';

const TYPING_PAUSE_MS = 120;
/** The least distance between the list and the edges of the window. */
const MARGIN_PX = 8;

export interface Suggestion {
  value: string;
  label: string;
  note?: string;
  icon?: LucideIcon;
  /** Stands before the label, as an icon does. */
  mark?: ReactNode;
}

/** Loads the matches of a text once typing pauses. Until `isFresh`, they are those of an earlier text. */
export function useTyped<T>(key: unknown[], text: string, load: (text: string) => Promise<T>) {
  const [paused, setPaused] = useState('');
  useEffect(() => {
    const timer = setTimeout(() => setPaused(text), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  const { data, error, isPending, isPlaceholderData } = useQuery({
    queryKey: [...key, paused],
    queryFn: async (): Promise<{ found?: T }> => (paused ? { found: await load(paused) } : {}),
    placeholderData: keepPreviousData,
  });
  const isFresh = !text || (paused === text && !isPending && !isPlaceholderData);
  return { data: text ? data?.found : undefined, error: text ? error : null, isFresh };
}

/** Puts the list below its field, or above it if there is more room. No dialog can clip it. */
function place(list: HTMLElement, field: HTMLElement) {
  const { top, bottom, left, width } = field.getBoundingClientRect();
  const [above, below] = [top - MARGIN_PX, innerHeight - bottom - MARGIN_PX];
  const isAbove = below < list.scrollHeight && above > below;
  Object.assign(list.style, {
    left: `${left}px`,
    width: `${width}px`,
    top: isAbove ? '' : `${bottom}px`,
    bottom: isAbove ? `${innerHeight - top}px` : '',
    maxHeight: `${isAbove ? above : below}px`,
  });
}

export function Suggestions(props: {
  /** Its parent is the frame of the field. */
  input: RefObject<HTMLInputElement | null>;
  /** A change of the text forgets the user's choice. */
  typed: string;
  items: Suggestion[];
  /** Whether Enter takes the first item unless the user has chosen another. */
  isFirstChosen: boolean;
  /** Tab takes the chosen item too. The focus then stays in the input, or moves on. */
  onTab?: 'stay' | 'leave';
  /** A line below the items. */
  status?: string | false;
  onPick: (value: string) => void;
  onClose: () => void;
}) {
  const { typed, items, status, onPick } = props;
  const [t, id, frame] = [useT(), useId(), useRef<HTMLDivElement>(null)];
  const [choice, setChoice] = useState<{ typed: string; value: string }>();
  const chosen = items.findIndex(({ value }) => choice?.typed === typed && value === choice.value);
  const active = chosen < 0 && props.isFirstChosen && items.length > 0 ? 0 : chosen;
  useLayoutEffect(() => {
    const [input, list] = [props.input.current, frame.current];
    if (!input || !list) return;
    const follow = () => place(list, input.parentElement ?? input);
    const press = (event: KeyboardEvent) => {
      if (event.isComposing || event.ctrlKey || event.metaKey) return;
      const isTab = event.key === 'Tab' && !event.shiftKey && props.onTab !== undefined;
      if (isTab && active >= 0 && props.onTab === 'leave') return onPick(items[active].value);
      const next = { ArrowDown: active + 1, ArrowUp: Math.max(active, 0) - 1 }[event.key];
      const item = next === undefined ? undefined : items.at(next % items.length);
      if (item) setChoice({ typed, value: item.value });
      else if ((event.key === 'Enter' || isTab) && active >= 0) onPick(items[active].value);
      else if (event.key === 'Escape') props.onClose();
      else return;
      event.preventDefault();
      // The form must not submit, and its dialog must not close.
      event.stopPropagation();
    };
    follow();
    if (items.length > 0) {
      input.setAttribute('aria-expanded', 'true');
      input.setAttribute('aria-controls', id);
    }
    if (active >= 0) input.setAttribute('aria-activedescendant', `${id}-${active}`);
    const listening = new AbortController();
    const { signal } = listening;
    input.addEventListener('keydown', press, { signal });
    for (const name of ['scroll', 'resize'])
      addEventListener(name, follow, { signal, capture: true });
    return () => {
      listening.abort();
      input.setAttribute('aria-expanded', 'false');
      input.removeAttribute('aria-controls');
      input.removeAttribute('aria-activedescendant');
    };
  });
  useEffect(() => {
    document.getElementById(`${id}-${active}`)?.scrollIntoView({ block: 'nearest' });
  }, [id, active]);
  return (
    // A press must not take the focus from the input.
    <div ref={frame} className="popover offers" onMouseDown={(event) => event.preventDefault()}>
      {items.length > 0 && (
        <div id={id} className="menu" role="listbox" aria-label={t('suggestions')}>
          {items.map(({ value, label, note, icon: Icon, mark }, index) => (
            <div
              key={value}
              id={`${id}-${index}`}
              className="menu-item"
              role="option"
              aria-selected={index === active}
              onClick={() => onPick(value)}
            >
              {Icon ? <Icon aria-hidden /> : mark}
              <span>
                {label} {note && <small className="muted">{note}</small>}
              </span>
            </div>
          ))}
        </div>
      )}
      <p className="muted" role="status">
        {status}
      </p>
    </div>
  );
}
