import { ApiError, type Schemas } from '@/api';
import { errorText, useT } from '@/i18n';
import { Alert, DataTable, Link } from '@/ui';
import './migration.css';
import { domainPage } from './shared';

export type Outcome = Schemas['DomainOutcome'];

const REFUSALS_PER_PAGE = 10;

export const areAllDone = (outcomes: Outcome[]) => outcomes.every(({ error }) => !error);

/** The domains for which a request about many has failed, each with the reason. */
export function Refusals({ outcomes }: { outcomes: Outcome[] }) {
  const t = useT();
  const rows = outcomes.flatMap(({ domain, error }) =>
    error ? [{ domain, code: error.code, reason: errorText(new ApiError(422, error)) }] : [],
  );
  const cell = ({ domain, code, reason }: (typeof rows)[number]) => (
    <div className="move-text">
      {code === 'unknown-domain' ? domain : <Link to={domainPage(domain)}>{domain}</Link>}
      <p className="muted">{reason}</p>
    </div>
  );
  return (
    <>
      <Alert tone="danger">
        {t('old-servers-refusals', { done: outcomes.length - rows.length, refused: rows.length })}
      </Alert>
      <DataTable
        label={t('domains-title')}
        prefix="refused-"
        search={rows.length > REFUSALS_PER_PAGE ? undefined : false}
        pageSize={REFUSALS_PER_PAGE}
        rows={rows}
        rowKey={({ domain }) => domain}
        columns={[{ id: 'domain', header: t('domain'), cell }]}
      />
    </>
  );
}
