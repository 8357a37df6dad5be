import { api, call } from '@/api';
import { useT } from '@/i18n';
import { Card, DataTable, Empty } from '@/ui';
import { History } from 'lucide-react';
import { useEntryColumns } from './entries';

/** What others changed or opened in an account. */
export default function AccountHistory({ account }: { account: string }) {
  const t = useT();
  const { time, actor, action, fields } = useEntryColumns();
  return (
    <Card title={t('audit-history')} description={t('audit-history-help')} flush>
      <DataTable
        id="account-history"
        prefix="a"
        label={t('audit-history')}
        deps={[account]}
        pageSize={20}
        load={({ search, after, limit }) =>
          call(
            api.GET('/accounts/{account}/history', {
              params: { path: { account }, query: { search, after, limit } },
            }),
          )
        }
        rowKey={(entry) => entry.sequence}
        columns={[time, actor, action, fields]}
        empty={<Empty icon={History} title={t('audit-history-empty')} />}
      />
    </Card>
  );
}
