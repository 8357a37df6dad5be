import type { Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Details } from '@/ui';
import type { ReactNode } from 'react';
import './migration.css';
import { PHASES, sum } from './shared';

/** Unlike a `Meter`, this bar gives no warning as it fills. */
export function Bar(props: { label: string; done: number; total: number; note?: ReactNode }) {
  const t = useT();
  const f = useFormat();
  const { label, done, total, note } = props;
  return (
    <div className="move-bar">
      <div>
        <span className="muted">{label}</span>{' '}
        <strong>{t('used-of', { used: f.number(done), total: f.number(total) })}</strong>
      </div>
      <progress aria-label={label} value={done} max={Math.max(1, total)} />
      {note && <strong>{note}</strong>}
    </div>
  );
}

/** How many accounts have moved, and the phases of the others. */
export function Counts(props: { counts: Schemas['DomainMigration']['counts']; note?: ReactNode }) {
  const t = useT();
  const f = useFormat();
  const { counts, note } = props;
  const others = PHASES.filter((phase) => phase !== 'moved' && counts[phase] > 0);
  return (
    <>
      <Bar
        label={t('migration-accounts-moved')}
        done={counts.moved}
        total={sum(counts)}
        note={note}
      />
      {others.length > 0 && (
        <Details
          items={others.map((phase) => [t(`migration-phase-${phase}`), f.number(counts[phase])])}
        />
      )}
    </>
  );
}
