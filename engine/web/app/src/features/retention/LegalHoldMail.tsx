// Searches and exports the mail of an account under legal hold.

import { api, call, urlOf, useGet, type Schemas } from '@/api';
import { useParams } from '@/app';
import { ExportLinks } from '@/features/import/cards';
import { folderName } from '@/features/owner/shared';
import { dayStart } from '@/features/roles/Audit';
import { useFormat, useT } from '@/i18n';
import { Alert, Badge, Card, DataTable, Details, Dialog, Empty, Loaded, Muted, Page } from '@/ui';
import { Pre, Time, type Column } from '@/ui';
import { Eye } from 'lucide-react';
import { useState } from 'react';

type Message = Schemas['LegalHoldMessage'];

function useColumns(): Column<Message>[] {
  const t = useT();
  return [
    {
      id: 'subject',
      header: t('mail-subject'),
      cell: ({ subject, unreadable }) => (
        <>
          <bdi>{subject || t('mail-no-subject')}</bdi>{' '}
          {unreadable && <Badge tone="danger">{t('legal-hold-unreadable')}</Badge>}
        </>
      ),
    },
    { id: 'from', header: t('mail-from'), cell: (row) => <bdi>{row.from}</bdi> },
    {
      id: 'folder',
      header: t('own-folder'),
      cell: (row) => row.mailbox && folderName(row.mailbox),
    },
    { id: 'date', header: t('date'), cell: (row) => <Time value={new Date(row.time_ms)} /> },
    {
      id: 'deleted',
      header: t('past-state-deleted'),
      cell: (row) => row.deleted_ms != null && <Time value={new Date(row.deleted_ms)} />,
    },
  ];
}

/** The text of a message. Nothing in it is a link, and nothing is loaded for it. */
function Preview({ account, id, onClose }: { account: string; id: number; onClose: () => void }) {
  const t = useT();
  const f = useFormat();
  const query = useGet('/accounts/{account}/legal-hold/messages/{id}', {
    params: { path: { account, id } },
  });
  return (
    <Dialog title={t('own-preview')} onClose={onClose} wide>
      <Loaded query={query}>
        {({ message, text, attachments }) => (
          <>
            <Details
              items={[
                [t('mail-subject'), <bdi>{message.subject || t('mail-no-subject')}</bdi>],
                [t('mail-from'), <bdi>{message.from}</bdi>],
                [t('mail-to'), <bdi>{message.to}</bdi>],
                [t('date'), <Time value={new Date(message.time_ms)} />],
                [t('size'), f.size(message.size)],
                attachments.length > 0 && [t('past-attachments'), <bdi>{f.list(attachments)}</bdi>],
              ]}
            />
            {text.trim() && <Pre>{text}</Pre>}
            <Muted>{t('legal-hold-text-only')}</Muted>
          </>
        )}
      </Loaded>
    </Dialog>
  );
}

function Messages({ account }: { account: string }) {
  const t = useT();
  const [shown, show] = useState<Message>();
  const states = [{ value: 'deleted', label: t('past-state-deleted') }];
  return (
    <>
      <DataTable<Message>
        label={t('legal-hold-mail')}
        deps={[account]}
        load={({ search, after, limit }, filters) => {
          const period = { from_ms: dayStart(filters.from), before_ms: dayStart(filters.to, 1) };
          const query = { search, after, limit, deleted: Boolean(filters.state), ...period };
          const params = { path: { account }, query };
          return call(api.GET('/accounts/{account}/legal-hold/messages', { params }));
        }}
        rowKey={(row) => row.id}
        rowName={(row) => row.subject || t('mail-no-subject')}
        columns={useColumns()}
        search={t('legal-hold-search')}
        filters={[
          { id: 'state', label: t('legal-hold-messages'), options: states },
          { id: 'from', label: t('legal-hold-from'), type: 'date' },
          { id: 'to', label: t('legal-hold-to'), type: 'date' },
        ]}
        rowActions={(row) => [{ label: t('own-preview'), icon: Eye, onAction: () => show(row) }]}
        empty={<Empty title={t('legal-hold-no-mail')} />}
      />
      {shown && <Preview account={account} id={shown.id} onClose={() => show(undefined)} />}
    </>
  );
}

export default function LegalHoldMail() {
  const t = useT();
  const { held: account } = useParams();
  const query = useGet('/accounts/{account}/legal-hold', { params: { path: { account } } });
  return (
    <Page title={account} help={t('legal-hold-mail-help')}>
      <Loaded query={query}>
        {({ in_effect }) => (
          <>
            {!in_effect && <Alert tone="warning">{t('legal-hold-pending-help')}</Alert>}
            <Messages account={account} />
            <Card title={t('legal-hold-export')} description={t('legal-hold-export-help')}>
              <ExportLinks
                url={(format) =>
                  urlOf('/accounts/{account}/legal-hold/export', {
                    path: { account },
                    query: { format },
                  })
                }
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}
