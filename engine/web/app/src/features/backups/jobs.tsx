import type { Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Badge, Card, Muted, Stack, Table, Time, type Tone } from '@/ui';

export type Backup = Schemas['Backup'];
export type Job = Schemas['BackupJob'];

const TONES: Record<Job['state'] | Backup['state'], Tone> = {
  queued: 'neutral',
  running: 'info',
  done: 'success',
  failed: 'danger',
  unverified: 'neutral',
  verified: 'success',
  damaged: 'danger',
};
const REFRESH_MS = { busy: 1000, idle: 30_000 };

export const isActive = ({ state }: Job) => state === 'queued' || state === 'running';

/** Each refresh lists the repository, so it is frequent only while a job runs. */
export const refreshMs = (list?: Schemas['BackupList']) =>
  list?.jobs.some(isActive) ? REFRESH_MS.busy : REFRESH_MS.idle;

export function State({ state }: { state: keyof typeof TONES }) {
  const t = useT();
  return <Badge tone={TONES[state]}>{t(`backups-state-${state}`)}</Badge>;
}

function Outcome({ job: { kind, state, error, result } }: { job: Job }) {
  const [t, f] = [useT(), useFormat()];
  const more =
    result.problem_count + result.left_out_count - result.problems.length - result.left_out.length;
  const values = {
    messages: result.messages,
    present: result.present,
    rekeyed: result.rekeyed ?? 0,
    removed: result.removed.length,
    size: f.size(kind === 'prune' ? result.deleted_bytes : result.written_bytes),
  };
  return (
    <Stack gap="s">
      {result.dry_run && <strong>{t('backups-dry-run')}</strong>}
      {(state === 'running' || state === 'done' || result.messages > 0) && (
        <span>{t(`backups-result-${kind}`, values)}</span>
      )}
      {error && <strong lang="en">{error}</strong>}
      {result.created_count > 0 && (
        <span>{t('backups-created', { count: result.created_count })}</span>
      )}
      {[...result.problems, ...result.left_out].map(({ object, reason }, index) => (
        <span key={index} className="muted" lang="en">
          {object}: {reason}
        </span>
      ))}
      {more > 0 && <Muted>{t('backups-more-problems', { count: more })}</Muted>}
    </Stack>
  );
}

export function Jobs({ title, jobs }: { title: string; jobs: Job[] }) {
  const t = useT();
  if (jobs.length === 0) return null;
  return (
    <Card flush title={title}>
      <Table
        label={title}
        rows={jobs}
        rowKey={(job) => job.id}
        columns={[
          { id: 'kind', header: t('backups-job'), cell: (job) => t(`backups-kind-${job.kind}`) },
          {
            id: 'time',
            header: t('backups-time'),
            cell: (job) => <Time value={new Date(job.created_ms)} />,
          },
          { id: 'state', header: t('state'), cell: (job) => <State state={job.state} /> },
          { id: 'result', header: t('backups-result'), cell: (job) => <Outcome job={job} /> },
        ]}
      />
    </Card>
  );
}
