import { api, call, useGet, type Schemas } from '@/api';
import { administers, path, useAccess, useDomain } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  confirm,
  DataTable,
  Dialog,
  Empty,
  Link,
  Loaded,
  Muted,
  Page,
  Stack,
  Time,
  type Column,
  type Tone,
} from '@/ui';
import { FolderTree, Import, Pause, Play, Plus, RefreshCw, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { StartDialog } from './Start';

type Job = Schemas['ImapImport'];

const REFRESH = { refetchInterval: 2000 };
const TONES: Record<Job['state'], Tone> = {
  waiting: 'neutral',
  running: 'info',
  paused: 'warning',
  done: 'success',
  failed: 'danger',
};

const ofJob = (job: Job) => ({ params: { path: { account: job.username } } });
const setPaused = (job: Job, paused: boolean) =>
  call(api.PATCH('/accounts/{account}/imap-import', { ...ofJob(job), body: { paused } }));

export default function MailImport() {
  const [t, f, domain] = [useT(), useFormat(), useDomain()];
  const mayMigrate = administers(useAccess(), { domain });
  const jobs = useGet('/imap-imports', { params: { query: { domain } } }, REFRESH);
  const [starting, setStarting] = useState<{ again?: Job }>();
  const [shown, setShown] = useState<Job>();
  const remove = async (job: Job) =>
    (await confirm({
      title: t('mail-import-remove'),
      body: t('mail-import-remove-help'),
      action: t('mail-import-remove'),
      danger: true,
    })) && call(api.DELETE('/accounts/{account}/imap-import', ofJob(job)));
  const columns: Column<Job>[] = [
    {
      id: 'account',
      header: t('account'),
      sortable: true,
      value: (job) => job.address,
      cell: (job) => (
        <Stack gap="s">
          <strong>{job.address}</strong>
          <Muted>{job.host}</Muted>
        </Stack>
      ),
    },
    {
      id: 'state',
      header: t('state'),
      sortable: true,
      value: (job) => job.state,
      cell: (job) => (
        <div>
          <Badge tone={TONES[job.state]}>{t(`mail-import-state-${job.state}`)}</Badge>
          {job.state === 'waiting' && <p className="muted">{t('mail-import-waiting-help')}</p>}
          {job.error && <p>{job.error}</p>}
          {job.folders.length > 0 && (
            <p>{t('mail-import-folder-errors', { count: job.folders.length })}</p>
          )}
        </div>
      ),
    },
    {
      id: 'copied',
      header: t('mail-import-copied'),
      cell: ({ done, total, added, flagged, expunged }) => (
        <Stack gap="s">
          {t('used-of', { used: f.number(done), total: f.number(total) })}
          <Muted>{t('mail-import-changes', { added, flagged, expunged })}</Muted>
        </Stack>
      ),
    },
    {
      id: 'updated',
      header: t('mail-import-updated'),
      cell: (job) => <Time relative value={new Date(job.updated_ms)} />,
    },
  ];
  const start = (
    <Button variant="primary" icon={Plus} onPress={() => setStarting({})}>
      {t('mail-import-new')}
    </Button>
  );
  return (
    <Page title={t('mail-import-title')} help={t('mail-import-help')} actions={start}>
      {mayMigrate && (
        <p className="muted">
          {t('migration-from-import')}{' '}
          <Link to={path`/domains/${domain}/migration`}>{t('migration-title')}</Link>
        </p>
      )}
      <Loaded query={jobs}>
        {({ items }) => (
          <DataTable
            label={t('mail-import-title')}
            rows={items}
            rowKey={(job) => job.username}
            rowName={(job) => job.address}
            columns={columns}
            defaultSort={{ sort: 'account', order: 'asc' }}
            rowActions={(job) => [
              { label: t('mail-import-folders'), icon: FolderTree, onAction: () => setShown(job) },
              {
                label: t('mail-import-pause'),
                icon: Pause,
                hidden: job.state !== 'running' && job.state !== 'waiting',
                onAction: () => setPaused(job, true),
              },
              {
                label: t('mail-import-resume'),
                icon: Play,
                hidden: job.state !== 'paused',
                onAction: () => setPaused(job, false),
              },
              {
                label: t('mail-import-again'),
                icon: RefreshCw,
                hidden: job.has_password,
                onAction: () => setStarting({ again: job }),
              },
              {
                label: t('mail-import-remove'),
                icon: Trash2,
                danger: true,
                onAction: () => remove(job),
              },
            ]}
            empty={
              <Empty icon={Import} title={t('mail-import-empty')}>
                {t('mail-import-empty-help')}
              </Empty>
            }
          />
        )}
      </Loaded>
      {starting && <StartDialog {...starting} onClose={() => setStarting(undefined)} />}
      {shown && <Folders job={shown} onClose={() => setShown(undefined)} />}
    </Page>
  );
}

function Folders({ job, onClose }: { job: Job; onClose: () => void }) {
  const query = useGet('/accounts/{account}/imap-import', ofJob(job), REFRESH);
  return (
    <Dialog wide title={job.address} onClose={onClose}>
      <Loaded query={query}>
        {({ error, notes, folders }) => (
          <Stack>
            {error && <Alert tone="danger">{error}</Alert>}
            {notes.map((note) => (
              <Alert key={note}>{note}</Alert>
            ))}
            <FolderTable folders={folders} />
          </Stack>
        )}
      </Loaded>
    </Dialog>
  );
}

export function FolderTable({ folders }: { folders: Job['folders'] }) {
  const [t, f] = [useT(), useFormat()];
  const columns: Column<Job['folders'][number]>[] = [
    { id: 'name', header: t('name'), cell: (folder) => folder.name },
    {
      id: 'copied',
      header: t('mail-import-copied'),
      cell: ({ done, total }) => t('used-of', { used: f.number(done), total: f.number(total) }),
    },
    {
      id: 'note',
      header: t('mail-import-note'),
      cell: ({ error, done, keeps_uids }) =>
        error ?? (done > 0 && !keeps_uids ? t('mail-import-new-uids') : ''),
    },
  ];
  return (
    <DataTable
      label={t('mail-import-folders')}
      prefix="folders"
      rows={folders}
      rowKey={(folder) => folder.name}
      columns={columns}
    />
  );
}
