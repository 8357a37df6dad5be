import { api, call, useGet, type Schemas } from '@/api';
import { useSearchParam } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Card,
  Code,
  DataTable,
  Details,
  Dialog,
  Loaded,
  Muted,
  Pre,
  Stack,
  Table,
  Time,
  type ListQuery,
} from '@/ui';
import { Info } from 'lucide-react';
import { useState } from 'react';
import { filledPage } from '../filter/scope';
import { EmptyQueue, REFRESH_MS, useQueueActions } from './actions';

type Entry = Schemas['QueueEntry'];

const waiting = (entry: Entry) => entry.recipients.filter(({ state }) => state === 'waiting');

const nextAttempt = (entry: Entry) =>
  waiting(entry)
    .map(({ next_ms }) => next_ms ?? 0)
    .sort((a, b) => a - b)[0] ?? entry.next_ms;

function MessageDialog({ id, onClose }: { id: string; onClose: () => void }) {
  const [t, f] = [useT(), useFormat()];
  const query = useGet('/queue/{id}', { params: { path: { id } } });
  return (
    <Dialog title={t('queue-message')} onClose={onClose} wide>
      <Loaded query={query}>
        {(entry) => (
          <>
            <Details
              items={[
                [t('queue-id'), <Code>{entry.queue_id}</Code>],
                [t('queue-sender'), entry.sender || t('queue-null-sender')],
                entry.username !== null && [t('account'), entry.username],
                [t('size'), f.size(entry.size)],
                [t('queue-arrived'), <Time value={new Date(entry.created_ms)} />],
                [t('queue-attempts'), entry.attempts],
                entry.hold && [t('queue-held'), entry.hold.reason],
              ]}
            />
            <Table
              label={t('queue-recipients')}
              rows={entry.recipients}
              rowKey={(row) => row.address}
              columns={[
                { id: 'address', header: t('queue-recipients'), cell: (row) => row.address },
                { id: 'state', header: t('state'), cell: (row) => t(`queue-state-${row.state}`) },
                {
                  id: 'reply',
                  header: t('queue-last-reply'),
                  cell: (row) => row.last_reply && <Code>{row.last_reply}</Code>,
                },
              ]}
            />
            {entry.transcripts.map(({ destination, text }) => (
              <Card key={destination} title={t('queue-transcript', { destination })}>
                <Pre>{text}</Pre>
              </Card>
            ))}
          </>
        )}
      </Loaded>
    </Dialog>
  );
}

export function Messages() {
  const t = useT();
  const [shown, show] = useSearchParam('message');
  const [incomplete, setIncomplete] = useState(false);
  const actions = useQueueActions<Entry>(
    (row) => (waiting(row)[0] ?? row.recipients[0])?.address ?? row.queue_id,
    ({ id }) => ({ id }),
    () => 1,
  );
  const load = async (query: ListQuery, filters: Record<string, string | undefined>) => {
    const page = await filledPage(query.after, (after) =>
      call(api.GET('/queue', { params: { query: { ...query, ...filters, after } } })),
    );
    setIncomplete(page.missing_shards.length > 0);
    return page;
  };
  const recipients = (row: Entry) => {
    const reply = waiting(row).find(({ last_reply }) => last_reply)?.last_reply;
    return (
      <Stack gap="s">
        {t('queue-recipient-list', {
          first: actions.rowName(row),
          more: Math.max(0, waiting(row).length - 1),
        })}
        <Muted>{reply ? <Code>{reply}</Code> : t('queue-untried')}</Muted>
      </Stack>
    );
  };
  const next = (row: Entry) =>
    row.hold ? (
      <Badge tone="warning">{t('queue-held')}</Badge>
    ) : (
      <Time relative value={new Date(Math.max(nextAttempt(row), Date.now()))} />
    );
  return (
    <>
      {incomplete && <Alert tone="warning">{t('queue-missing')}</Alert>}
      <DataTable
        id="queue"
        label={t('queue-messages')}
        load={load}
        refetchInterval={REFRESH_MS}
        rowKey={(row) => row.id}
        defaultSort={{ sort: 'arrival', order: 'asc' }}
        filters={[
          { id: 'destination', label: t('queue-destination') },
          { id: 'sender', label: t('queue-sender') },
        ]}
        columns={[
          { id: 'recipients', header: t('queue-recipients'), cell: recipients },
          {
            id: 'sender',
            header: t('queue-sender'),
            cell: (row) => row.sender || t('queue-null-sender'),
          },
          {
            id: 'arrival',
            header: t('queue-arrived'),
            sortable: true,
            cell: (row) => <Time relative value={new Date(row.created_ms)} />,
          },
          {
            id: 'attempts',
            header: t('queue-attempts'),
            align: 'end',
            cell: (row) => row.attempts,
          },
          { id: 'next_attempt', header: t('queue-next'), sortable: true, cell: next },
        ]}
        empty={<EmptyQueue />}
        {...actions}
        rowActions={(row) => [
          { label: t('queue-details'), icon: Info, reads: true, onAction: () => show(row.id) },
          ...actions.rowActions(row),
        ]}
      />
      {shown && <MessageDialog id={shown} onClose={() => show('')} />}
    </>
  );
}
