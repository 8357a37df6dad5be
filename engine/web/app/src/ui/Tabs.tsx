import { useSearchParam } from '@/app/url';
import { useId, useState, type KeyboardEvent, type ReactNode } from 'react';
import { confirmDiscard, Drafts } from './Form';

interface Tab {
  id: string;
  label: ReactNode;
  content: ReactNode;
  hidden?: boolean;
}

/** Tabs whose choice is kept in the URL parameter `param`. */
export function Tabs(props: { label: string; tabs: Tab[]; param?: string }) {
  const id = useId();
  const [chosen, choose] = useSearchParam(props.param ?? 'tab');
  const [drafts] = useState(() => new Set<object>());
  const tabs = props.tabs.filter((tab) => !tab.hidden);
  const current = tabs.find((tab) => tab.id === chosen) ?? tabs[0];
  const open = async (tab: Tab) => {
    if (tab === current || (drafts.size > 0 && !(await confirmDiscard()))) return;
    choose(tab === tabs[0] ? '' : tab.id);
  };
  const move = (event: KeyboardEvent, index: number) => {
    const target = { ArrowLeft: index - 1, ArrowRight: index + 1, Home: 0, End: -1 }[event.key];
    if (target === undefined) return;
    event.preventDefault();
    document.getElementById(`${id}-${tabs.at(target % tabs.length)?.id}`)?.focus();
  };
  return (
    <div className="stack gap-l">
      <div className="tabs" role="tablist" aria-label={props.label}>
        {tabs.map((tab, index) => (
          <button
            key={tab.id}
            id={`${id}-${tab.id}`}
            type="button"
            role="tab"
            aria-selected={tab === current}
            aria-controls={tab === current ? id : undefined}
            tabIndex={tab === current ? 0 : -1}
            onClick={() => void open(tab)}
            onKeyDown={(event) => move(event, index)}
          >
            {tab.label}
          </button>
        ))}
      </div>
      <div
        key={current.id}
        id={id}
        role="tabpanel"
        className="stack gap-l"
        aria-labelledby={`${id}-${current.id}`}
      >
        <Drafts value={drafts}>{current.content}</Drafts>
      </div>
    </div>
  );
}
