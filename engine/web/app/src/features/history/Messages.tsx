import { api, call, useGet, type Schemas } from '@/api';
import { useAccount, useIsOwner, useSearchParams } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Badge, Button, confirm, DataTable, Details, Dialog, Empty, Loaded } from '@/ui';
import { Muted, Pre, Row, Time, toast, type Column } from '@/ui';
import { ArchiveRestore, Eraser, Eye, History } from 'lucide-react';
import { useState } from 'react';
import { folderName } from '../owner/shared';
import { RestoreDialog, type Choice } from './RestoreDialog';

type Message = Schemas['PastMessage'];

const TONES = { present: 'success', moved: 'info', trashed: 'warning', deleted: 'danger' } as const;
const FLAGS = ['\\Flagged', '\\Answered', '\\Draft'];

function Flags({ flags }: Message) {
  const t = useT();
  const names = [
    ...(flags.includes('\\Seen') ? [] : [t('past-flag-unread')]),
    ...FLAGS.filter((flag) => flags.includes(flag)).map((flag) =>
      t(`past-flag-${flag.slice(1).toLowerCase()}`),
    ),
    ...flags.filter((flag) => !/^[\\$]/.test(flag)),
  ];
  return (
    <Row>
      {names.map((name, index) => (
        <Badge key={index}>{name}</Badge>
      ))}
    </Row>
  );
}

function useColumns(isMoment: boolean): Column<Message>[] {
  const t = useT();
  return [
    {
      id: 'subject',
      header: t('mail-subject'),
      cell: (row) => <bdi>{row.subject || t('mail-no-subject')}</bdi>,
    },
    { id: 'from', header: t('mail-from'), cell: (row) => <bdi>{row.from}</bdi> },
    { id: 'folder', header: t('own-folder'), cell: (row) => folderName(row.mailbox) },
    { id: 'flags', header: t('past-flags'), cell: (row) => <Flags {...row} /> },
    { id: 'date', header: t('date'), cell: (row) => <Time value={new Date(row.time_ms)} /> },
    isMoment
      ? {
          id: 'state',
          header: t('past-now'),
          cell: ({ state }) => <Badge tone={TONES[state]}>{t(`past-state-${state}`)}</Badge>,
        }
      : {
          id: 'deleted',
          header: t('past-state-deleted'),
          cell: (row) => <Time value={new Date(row.deleted_ms ?? 0)} relative />,
        },
  ];
}

/** The messages as they were at a moment, or else the deleted ones. */
export function Messages({ at }: { at?: number }) {
  const [t, account, [params, change]] = [useT(), useAccount(), useSearchParams()];
  const [choice, choose] = useState<Choice>();
  const [shown, show] = useState<Message>();
  const [path, prefix] = [{ account }, at ? 'm-' : ''];
  const folders = useGet('/accounts/{account}/mail-history/mailboxes', {
    params: { path, query: { at_ms: at } },
  });
  const options = (folders.data?.items ?? []).map(({ name, current_name }) => ({
    value: name,
    label: current_name ? folderName(name) : t('past-folder-gone', { name: folderName(name) }),
  }));
  const drafts = [
    { value: '', label: t('past-drafts-hide') },
    { value: 'yes', label: t('past-drafts-show') },
  ];
  const mailbox = params[`${prefix}mailbox`] || undefined;
  const restore = (rows: Message[]) => choose({ at_ms: at, messages: rows.map(({ id }) => id) });
  const mayErase = useIsOwner() && !at;
  const erase = async (rows: Message[]) => {
    const [title, body] = [t('past-erase-title', { count: rows.length }), t('own-irreversible')];
    if (!(await confirm({ title, body, action: t('past-erase'), danger: true }))) return;
    const request = { params: { path }, body: { messages: rows.map(({ id }) => id) } };
    const { erased } = await call(api.POST('/accounts/{account}/mail-history/erase', request));
    toast(t('past-erased', { count: erased }));
  };
  const before = ({ deleted_ms }: Message) =>
    change({ tab: 'moment', at: String((deleted_ms ?? 0) - 1), 'm-mailbox': '', 'm-after': '' });
  return (
    <>
      <DataTable<Message>
        label={t(at ? 'past-moment' : 'past-deleted')}
        deps={[account, at]}
        prefix={prefix}
        load={({ search, after, limit }, filters) => {
          const chosen = { mailbox: filters.mailbox, drafts: Boolean(filters.drafts) };
          const query = { at_ms: at, search, after, limit, ...chosen };
          return call(
            api.GET('/accounts/{account}/mail-history/messages', { params: { path, query } }),
          );
        }}
        rowKey={(row) => row.id}
        rowName={(row) => row.subject || t('mail-no-subject')}
        columns={useColumns(Boolean(at))}
        search={t('past-search')}
        filters={[
          { id: 'mailbox', label: t('own-folder'), options },
          ...(at ? [] : [{ id: 'drafts', label: t('own-folder-drafts'), options: drafts }]),
        ]}
        toolbar={
          <Button
            icon={ArchiveRestore}
            onPress={() => choose({ at_ms: at, mailbox, drafts: !at && Boolean(params.drafts) })}
          >
            {t(mailbox ? 'past-restore-folder' : 'past-restore-all')}
          </Button>
        }
        bulk={[
          { label: t('past-restore'), icon: ArchiveRestore, all: restore },
          { label: t('past-erase'), icon: Eraser, danger: true, hidden: !mayErase, all: erase },
        ]}
        rowActions={(row) => [
          { label: t('own-preview'), icon: Eye, onAction: () => show(row) },
          { label: t('past-restore'), icon: ArchiveRestore, onAction: () => restore([row]) },
          {
            label: t('past-before'),
            icon: History,
            hidden: Boolean(at),
            onAction: () => before(row),
          },
          {
            label: t('past-erase'),
            icon: Eraser,
            danger: true,
            hidden: !mayErase,
            onAction: () => erase([row]),
          },
        ]}
        empty={
          <Empty title={t(at ? 'past-moment-none' : 'past-deleted-none')}>
            {t(at ? 'past-moment-none-help' : 'past-deleted-none-help')}
          </Empty>
        }
      />
      {choice && <RestoreDialog choice={choice} onClose={() => choose(undefined)} />}
      {shown && <Preview id={shown.id} at={at} onClose={() => show(undefined)} />}
    </>
  );
}

/** The text of a past message. Nothing in it is a link, and nothing is loaded for it. */
function Preview({ id, at, onClose }: { id: string; at?: number; onClose: () => void }) {
  const [t, f, account] = [useT(), useFormat(), useAccount()];
  const query = useGet('/accounts/{account}/mail-history/messages/{id}', {
    params: { path: { account, id }, query: { at_ms: at } },
  });
  return (
    <Dialog title={t('own-preview')} onClose={onClose} wide>
      <Loaded query={query}>
        {({ message, to, text, attachments }) => (
          <>
            <Details
              items={[
                [t('mail-subject'), <bdi>{message.subject || t('mail-no-subject')}</bdi>],
                [t('mail-from'), <bdi>{message.from}</bdi>],
                [t('mail-to'), <bdi>{to}</bdi>],
                [t('date'), <Time value={new Date(message.time_ms)} />],
                [t('size'), f.size(message.size)],
                attachments.length > 0 && [t('past-attachments'), <bdi>{f.list(attachments)}</bdi>],
              ]}
            />
            {text.trim() && <Pre>{text}</Pre>}
            <Muted>{t('past-text-only')}</Muted>
          </>
        )}
      </Loaded>
    </Dialog>
  );
}
