// The state of signed updates, of feeds and of the DNS blocklists on each node.

import { useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Card, Copyable, Loaded, Muted, Table } from '@/ui';

function Feeds({ items }: { items: Schemas['FilterSources'][] }) {
  const t = useT();
  const f = useFormat();
  const rows = items.flatMap(({ node, feeds }) =>
    feeds.map((feed, place) => ({ ...feed, node, id: `${node} ${place}` })),
  );
  if (rows.length === 0) return null;
  return (
    <>
      {rows.map(
        ({ id, node, url, error }) =>
          error && (
            <Alert key={id} tone="warning" title={t('filter-sources-feed-failed', { node, url })}>
              <span lang="en">{error}</span>
            </Alert>
          ),
      )}
      <Table<(typeof rows)[number]>
        label={t('filter-sources-feeds')}
        rows={rows}
        rowKey={(row) => row.id}
        columns={[
          { id: 'url', header: t('filter-sources-feed'), cell: (row) => row.url },
          { id: 'node', header: t('filter-sources-node'), cell: (row) => row.node },
          { id: 'checksums', header: t('filter-sources-checksums'), cell: (row) => row.checksums },
          {
            id: 'issued',
            header: t('filter-sources-issued'),
            cell: (row) => row.issued_ms && f.dateTime(row.issued_ms / 1000),
          },
          {
            id: 'checked',
            header: t('filter-sources-checked'),
            cell: (row) => row.checked_ms && f.dateTime(row.checked_ms / 1000),
          },
        ]}
      />
    </>
  );
}

export function Sources() {
  const [t, f] = [useT(), useFormat()];
  const query = useGet('/filter/status');
  return (
    <Loaded query={query}>
      {({ items, feed_public_key, unreachable_nodes }) => (
        <Card description={t('filter-sources-help')}>
          {unreachable_nodes.map((node) => (
            <Alert key={node} tone="warning">
              {t('filter-sources-unreachable', { node })}
            </Alert>
          ))}
          {items.some((one) => one.refusing_blocklists.length > 0) && (
            <Alert tone="warning">{t('filter-sources-refused')}</Alert>
          )}
          {items.map(
            ({ node, update }) =>
              update?.error && (
                <Alert key={node} tone="warning" title={t('filter-sources-failed', { node })}>
                  <span lang="en">{update.error}</span>
                </Alert>
              ),
          )}
          <Table<Schemas['FilterSources']>
            label={t('filter-tab-sources')}
            rows={items}
            rowKey={(row) => `${row.node}`}
            columns={[
              { id: 'node', header: t('filter-sources-node'), cell: (row) => row.node },
              {
                id: 'update',
                header: t('filter-sources-update'),
                cell: ({ update }) => (
                  <>
                    {update ? (update.serial ?? t('none')) : t('off')}{' '}
                    {update?.rules_overridden && <Muted>{t('filter-sources-overridden')}</Muted>}
                  </>
                ),
              },
              {
                id: 'checked',
                header: t('filter-sources-checked'),
                cell: ({ update }) => update?.checked_ms && f.dateTime(update.checked_ms / 1000),
              },
              {
                id: 'refusing',
                header: t('filter-sources-refusing'),
                cell: (row) => row.refusing_blocklists.join(', ') || t('none'),
              },
            ]}
          />
          <Feeds items={items} />
          {feed_public_key && (
            <p>
              {t('filter-sources-feed-key')} <Copyable text={feed_public_key} />
            </p>
          )}
        </Card>
      )}
    </Loaded>
  );
}
