import type { Summary } from './cache';
import { useView } from './view';

export const Dot = ({ color }: { color: string }) => (
  <span className="wm-dot" style={{ background: `var(--label-${color})` }} />
);

/** The labels that any of some emails has. */
export function Labels({ emails }: { emails: Summary[] }) {
  const { labels } = useView().settings;
  const has = (keyword: string) => emails.some(({ keywords }) => keywords[keyword.toLowerCase()]);
  return labels
    .filter(({ keyword }) => has(keyword))
    .map(({ keyword, name, color }) => (
      <span key={keyword} className="wm-chip">
        <Dot color={color} />
        {name}
      </span>
    ));
}
