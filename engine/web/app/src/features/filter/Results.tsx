import type { Schemas } from '@/api';
import { Phrase } from '@/features/phrases/phrase';
import { useFormat, useT } from '@/i18n';
import { Muted, Table } from '@/ui';
import { useCheckName } from './scope';

interface Result {
  stage: string;
  effect: string;
  score?: number;
  /** What the check observed. */
  phrase: Schemas['Phrase'];
}

/** The checks that reported on a message, with their scores. */
export function Results({ label, results }: { label: string; results: Result[] }) {
  const [t, f, nameOf] = [useT(), useFormat(), useCheckName()];
  const effect = ({ effect, score = 0 }: Result) =>
    effect === 'score'
      ? `${score > 0 ? '+' : ''}${f.number(Math.round(score * 100) / 100)}`
      : t(`filter-effect-${effect}`);
  return (
    <Table<Result>
      label={label}
      rows={results}
      rowKey={(row) => `${row.stage} ${JSON.stringify(row.phrase)}`}
      columns={[
        {
          id: 'check',
          header: t('filter-check'),
          cell: (row) => (
            <div className="mail-summary">
              <span>{nameOf(row.stage)}</span>
              <Muted>
                <Phrase of={row.phrase} />
              </Muted>
            </div>
          ),
        },
        { id: 'score', header: t('filter-score'), align: 'end', cell: effect },
      ]}
    />
  );
}
