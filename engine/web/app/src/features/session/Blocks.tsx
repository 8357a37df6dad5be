import { api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Card, DataTable, Empty, Loaded, toast } from '@/ui';
import { LockOpen, ShieldCheck } from 'lucide-react';

type Block = Schemas['LoginBlock'];

/** A block of a name that does not exist can be lifted only together with its address. */
const target = ({ scope, client, account }: Block) => ({
  client: (scope !== 'site-and-account' && client) || undefined,
  account: account ?? undefined,
});

export function Blocks() {
  const [t, f] = [useT(), useFormat()];
  const query = useGet('/login-blocks');
  const client = (row: Block) => row.client ?? t('blocks-new-addresses');
  const account = (row: Block) =>
    row.account ?? t(row.scope === 'client' ? 'blocks-all-accounts' : 'blocks-unknown-name');
  const lift = (row: Block) =>
    call(api.DELETE('/login-blocks', { params: { query: target(row) } }));
  return (
    <Card flush description={t('blocks-help')}>
      <Loaded query={query}>
        {({ items }) => (
          <DataTable<Block>
            prefix="b"
            label={t('blocks-title')}
            rows={items}
            rowKey={(row) => `${items.indexOf(row)} ${row.client} ${row.account}`}
            rowName={(row) => `${client(row)}, ${account(row)}`}
            columns={[
              {
                id: 'client',
                header: t('sessions-client'),
                sortable: true,
                value: client,
                cell: client,
              },
              {
                id: 'account',
                header: t('account'),
                sortable: true,
                value: account,
                cell: account,
              },
              {
                id: 'failures',
                header: t('blocks-failures'),
                align: 'end',
                sortable: true,
                value: (row) => row.failures,
                cell: (row) => f.number(row.failures),
              },
            ]}
            rowActions={(row) => [
              {
                label: t('blocks-lift'),
                icon: LockOpen,
                hidden: !Object.values(target(row)).some(Boolean),
                onAction: () => lift(row).then(() => toast(t('blocks-lifted'))),
              },
            ]}
            bulk={[{ label: t('blocks-lift'), icon: LockOpen, each: lift }]}
            empty={
              <Empty icon={ShieldCheck} title={t('blocks-empty')}>
                {t('blocks-empty-help')}
              </Empty>
            }
          />
        )}
      </Loaded>
    </Card>
  );
}
