// Restores from one backup. With `own`, it uses the routes that are confined to that account.

import { api, call, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Button,
  Checkbox,
  Dialog,
  Form,
  Muted,
  RadioGroup,
  Row,
  Select,
  Table,
  TextField,
  Time,
  useForm,
} from '@/ui';
import { useEffect, useState } from 'react';
import { isActive, type Backup, type Job } from './jobs';

type Message = Schemas['MessageSummary'];

const POLL_MS = 400;
/** A listing waits behind other jobs, such as the nightly backup. */
const POLLS_MAX = 1500;

function requests(own?: string) {
  const quiet = { refresh: false };
  if (!own) {
    return {
      browse: (body: Schemas['BackupBrowse']) => call(api.POST('/backups/browse', { body }), quiet),
      restore: (body: Schemas['BackupRestore']) => call(api.POST('/backups/restore', { body })),
      job: (job: string) => call(api.GET('/backups/jobs/{job}', { params: { path: { job } } })),
    };
  }
  const params = { path: { account: own } };
  return {
    browse: (body: Schemas['BackupBrowse']) =>
      call(api.POST('/accounts/{account}/storage/backups/browse', { params, body }), quiet),
    restore: (body: Schemas['BackupRestore']) =>
      call(api.POST('/accounts/{account}/storage/backups/restore', { params, body })),
    job: (job: string) =>
      call(
        api.GET('/accounts/{account}/storage/backups/jobs/{job}', {
          params: { path: { account: own, job } },
        }),
      ),
  };
}

export function RestoreDialog(props: { backup: Backup; own?: string; onClose: () => void }) {
  const { backup, own, onClose } = props;
  const [t, f, send] = [useT(), useFormat(), requests(own)];
  const [listing, setListing] = useState<Schemas['BackupResult']>();
  const [selected, setSelected] = useState<readonly Message[]>([]);
  const [failure, setFailure] = useState<Job>();
  const [busy, setBusy] = useState(false);
  const form = useForm({
    initial: {
      scope: 'account' as 'account' | 'domain' | 'customer',
      withPurged: false,
      dryRun: false,
      name: '',
      folder: '',
      place: 'beside' as 'beside' | 'original',
      beside: t('backups-default-folder', { day: new Date(backup.time_ms).toJSON().slice(0, 10) }),
    },
    guard: false,
    submit: ({ scope, name, folder, place, beside, withPurged, dryRun }) =>
      send.restore({
        backup: backup.id,
        ...(own ? {} : { [scope]: name.trim() }),
        folder: folder || null,
        uids: selected.map((message) => message.uid),
        beside: place === 'beside' ? beside : null,
        with_purged: withPurged && scope !== 'account',
        dry_run: dryRun,
      }),
    success: t('backups-started'),
    onDone: onClose,
  });
  const { scope, name, folder, place } = form.values;
  const forget = () => {
    setListing(undefined);
    setSelected([]);
    form.set('folder', '');
  };
  const browse = async (folder: string, before?: number | null) => {
    setBusy(true);
    try {
      const account = own ? null : name.trim();
      let job = await send.browse({ backup: backup.id, account, folder: folder || null, before });
      for (let polls = 0; isActive(job) && polls < POLLS_MAX; polls++) {
        await new Promise((resolve) => setTimeout(resolve, POLL_MS));
        job = await send.job(job.id);
      }
      setFailure(job.state === 'done' ? undefined : job);
      if (job.state !== 'done') return;
      const earlier = before ? (listing?.items ?? []) : [];
      setListing({ ...job.result, items: [...earlier, ...job.result.items] });
      if (!before) setSelected([]);
      form.set('folder', folder);
    } finally {
      setBusy(false);
    }
  };
  useEffect(() => setFailure(undefined), [scope, name]);
  const folders = (listing?.folders ?? []).map(({ name, messages }) => ({
    value: name,
    label: `${name} (${f.number(messages)})`,
  }));
  const submit =
    selected.length > 0
      ? t('backups-restore-selected', { count: selected.length })
      : t('backups-restore');
  return (
    <Dialog
      wide
      title={t('backups-restore-from', { time: f.dateTime(new Date(backup.time_ms)) })}
      onClose={onClose}
    >
      <Form form={form} submit={submit} disabled={busy} onCancel={onClose}>
        <Muted>{t('backups-restore-help')}</Muted>
        {!own && (
          <>
            <RadioGroup
              {...form.field('scope')}
              onChange={(value) => (form.set('scope', value), forget())}
              label={t('backups-scope')}
              options={[
                { value: 'account', label: t('backups-scope-account') },
                { value: 'domain', label: t('backups-scope-domain') },
                { value: 'customer', label: t('backups-scope-customer') },
              ]}
            />
            <TextField
              {...form.field('name')}
              onChange={(value) => (form.set('name', value), forget())}
              label={t(`backups-name-${scope}`)}
              required
              mono
            />
            {scope !== 'account' && (
              <Checkbox {...form.field('withPurged')} label={t('backups-with-purged')} />
            )}
            <Checkbox {...form.field('dryRun')} label={t('backups-try')} />
          </>
        )}
        {scope === 'account' && !listing && (
          <Row>
            <Button disabled={!own && !name.trim()} onPress={() => browse('')}>
              {t('backups-choose')}
            </Button>
          </Row>
        )}
        {failure && (
          <Alert tone="danger">
            {t(failure.code === 'not-in-backup' ? 'backups-not-found' : 'error-backup-failed')}
          </Alert>
        )}
        {listing && (
          <Select
            {...form.field('folder')}
            onChange={(value) => browse(value)}
            disabled={busy}
            label={t('backups-folder')}
            options={[{ value: '', label: t('backups-all-folders') }, ...folders]}
          />
        )}
        {listing && listing.items.length > 0 && (
          <>
            <Muted>{t('backups-select-help')}</Muted>
            <Table
              label={t('backups-messages')}
              rows={listing.items}
              rowKey={(message) => message.uid}
              rowName={(message) => message.subject ?? String(message.uid)}
              selected={selected}
              onSelect={setSelected}
              columns={[
                { id: 'subject', header: t('backups-subject'), cell: (message) => message.subject },
                { id: 'from', header: t('backups-from'), cell: (message) => message.from },
                {
                  id: 'time',
                  header: t('backups-time'),
                  cell: (message) => <Time value={new Date(message.time_ms)} />,
                },
              ]}
            />
            {listing.next && (
              <Row>
                <Button onPress={() => browse(folder, listing.next)}>{t('backups-older')}</Button>
              </Row>
            )}
          </>
        )}
        <RadioGroup
          {...form.field('place')}
          label={t('backups-place')}
          options={[
            { value: 'beside', label: t('backups-place-beside') },
            {
              value: 'original',
              label: t('backups-place-original'),
              help: t('backups-place-original-help'),
            },
          ]}
        />
        {place === 'beside' && (
          <TextField {...form.field('beside')} label={t('backups-new-folder')} required />
        )}
      </Form>
    </Dialog>
  );
}
