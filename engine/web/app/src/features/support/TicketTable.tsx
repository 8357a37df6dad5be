import { api, call, type Schemas } from '@/api';
import { useT } from '@/i18n';
import { Badge, DataTable, Empty, Link, Row, Time, type Column, type Tone } from '@/ui';
import { Check, LifeBuoy } from 'lucide-react';
import type { ComponentProps } from 'react';

type Summary = Schemas['TicketSummary'];

const TONES: Record<Summary['state'], Tone> = {
  open: 'warning',
  answered: 'info',
  closed: 'neutral',
};

async function close(ticket: Summary) {
  if (ticket.state === 'closed') return;
  const params = { path: { number: ticket.number } };
  await call(
    api.POST('/tickets/{number}/comments', { params, body: { text: '', action: 'close' } }),
  );
}

export function State({ ticket }: { ticket: Summary }) {
  const t = useT();
  return (
    <Row>
      <Badge tone={TONES[ticket.state]}>{t(`support-state-${ticket.state}`)}</Badge>
      {ticket.escalated && <Badge>{t('support-escalated')}</Badge>}
    </Row>
  );
}

interface Props {
  /** The account or domain, which identifies the list. */
  scope: string;
  load: ComponentProps<typeof DataTable<Summary>>['load'];
  showAccount?: boolean;
  empty: string;
}

export function TicketTable({ scope, load, showAccount, empty }: Props) {
  const t = useT();
  const columns: Column<Summary>[] = [
    {
      id: 'subject',
      header: t('support-subject'),
      sortable: true,
      cell: (row) => <Link to={`/tickets/${row.number}`}>{row.subject}</Link>,
    },
    { id: 'number', header: t('support-number'), sortable: true, cell: (row) => row.number },
    { id: 'account', header: t('account'), sortable: true, cell: (row) => row.account },
    {
      id: 'category',
      header: t('support-category'),
      cell: (row) => t(`support-category-${row.category}`),
    },
    { id: 'state', header: t('state'), sortable: true, cell: (row) => <State ticket={row} /> },
    {
      id: 'updated',
      header: t('support-updated'),
      sortable: true,
      cell: (row) => <Time relative value={new Date(row.updated_ms)} />,
    },
  ];
  return (
    <DataTable
      id="tickets"
      label={t('support-tickets')}
      deps={[scope]}
      load={load}
      rowKey={(row) => String(row.number)}
      rowName={(row) => row.subject}
      columns={columns.filter(({ id }) => showAccount || id !== 'account')}
      bulk={[{ label: t('close'), icon: Check, each: close }]}
      empty={
        <Empty icon={LifeBuoy} title={t('support-empty')}>
          {empty}
        </Empty>
      }
    />
  );
}
