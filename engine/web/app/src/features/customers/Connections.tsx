import { useGet, type Schemas } from '@/api';
import { CountMeter } from '@/features/domains/shared';
import { useT } from '@/i18n';
import { Alert, Card, Loaded, Table } from '@/ui';
import { ofCustomer } from './shared';

type NodeConnections = Schemas['NodeConnections'];

/** Shows a customer's present use of its shares of sessions and connections on each node. */
export function Connections({ customer }: { customer: string }) {
  const t = useT();
  const query = useGet('/customers/{customer}/connections', ofCustomer(customer));
  const column = (id: Exclude<keyof NodeConnections, 'node'>, header: string) => ({
    id,
    header,
    cell: (row: NodeConnections) => <CountMeter label={header} usage={row[id]} hideLabel />,
  });
  return (
    <Card title={t('customers-connections-title')} description={t('customers-connections-help')}>
      <Loaded query={query}>
        {({ nodes, unreachable_nodes }) => (
          <>
            {unreachable_nodes.map((node) => (
              <Alert key={node} tone="warning">
                {t('customers-connections-unreachable', { node })}
              </Alert>
            ))}
            <Table<NodeConnections>
              label={t('customers-connections-title')}
              rows={nodes}
              rowKey={(row) => `${row.node}`}
              columns={[
                { id: 'node', header: t('customers-connections-node'), cell: (row) => row.node },
                column('sessions', t('customers-connections-sessions')),
                column('https_connections', t('customers-connections-https')),
                column('http_connections', t('customers-connections-http')),
                column('outgoing_connections', t('customers-connections-outgoing')),
              ]}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}
