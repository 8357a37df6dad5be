// The senders whose mail goes to Junk or to the inbox because the owner has moved one message.

import { api, call, type Schemas } from '@/api';
import { useT } from '@/i18n';
import { Badge, Code, DataTable, Empty, IconButton, Muted, Time, toast } from '@/ui';
import { FolderInput, Undo2 } from 'lucide-react';

type Decision = Schemas['SenderDecision'];

export function Decisions({ account }: { account: string }) {
  const t = useT();
  const undo = ({ sender }: Decision) =>
    call(
      api.DELETE('/accounts/{account}/filter/senders/{sender}', {
        params: { path: { account, sender } },
      }),
    );
  const undoOne = async (row: Decision) => {
    await undo(row);
    toast(t('filter-decision-undone', { sender: row.sender }));
  };
  return (
    <>
      <Muted>{t('filter-decisions-help')}</Muted>
      <DataTable<Decision>
        id="sender-decisions"
        prefix="d"
        label={t('filter-tab-decisions')}
        deps={[account]}
        load={(query) =>
          call(
            api.GET('/accounts/{account}/filter/senders', { params: { path: { account }, query } }),
          )
        }
        rowKey={(row) => row.sender}
        rowName={(row) => row.sender}
        defaultSort={{ sort: 'time', order: 'desc' }}
        columns={[
          {
            id: 'sender',
            header: t('filter-decision-sender'),
            sortable: true,
            cell: (row) => (
              <div className="mail-summary">
                <Code>{row.sender}</Code>
              </div>
            ),
          },
          {
            id: 'decision',
            header: t('filter-decision-folder'),
            sortable: true,
            cell: (row) => (
              <Badge tone={row.decision === 'inbox' ? 'success' : 'warning'}>
                {t(`filter-decision-${row.decision}`)}
              </Badge>
            ),
          },
          {
            id: 'time',
            header: t('filter-decision-time'),
            sortable: true,
            cell: (row) => <Time value={new Date(row.time_ms)} />,
          },
          {
            id: 'undo',
            header: t('actions'),
            align: 'end',
            cell: (row) => (
              <IconButton
                icon={Undo2}
                label={t('filter-decision-undo-one', { sender: row.sender })}
                onPress={() => undoOne(row)}
              />
            ),
          },
        ]}
        bulk={[{ label: t('filter-decision-undo'), icon: Undo2, each: undo }]}
        empty={
          <Empty icon={FolderInput} title={t('filter-decisions-empty')}>
            {t('filter-decisions-empty-help')}
          </Empty>
        }
      />
    </>
  );
}
