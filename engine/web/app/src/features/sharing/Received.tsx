// What other accounts share with an account, which can decline it and take that back.

import { api, call, useGet, type Schemas } from '@/api';
import { folderName } from '@/features/owner/shared';
import { useT } from '@/i18n';
import { Badge, Card, DataTable, Muted, Row, toast, useReadOnly } from '@/ui';
import { Check, CheckCheck, Ban, X } from 'lucide-react';

type Share = Schemas['ReceivedShare'];

export function Received({ account }: { account: string }) {
  const t = useT();
  const isReadOnly = useReadOnly();
  const params = { path: { account } };
  const { data } = useGet('/accounts/{account}/shares', { params }, { enabled: !isReadOnly });
  if (!data?.items.length) return null;
  const nameOf = ({ kind, name }: Share) => {
    if (kind === 'mail') return t('share-whole');
    if (!name) return t(`share-kind-${kind}`);
    if (kind === 'folder') return folderName(name);
    if (name !== 'default') return name;
    return t(kind === 'calendar' ? 'dav-name-calendar' : 'dav-name-book');
  };
  const answer = async (body: Schemas['ShareAnswer']) => {
    await call(api.POST('/accounts/{account}/shares/answer', { params, body }));
    toast(t('saved'));
  };
  return (
    <Card flush title={t('share-received')} description={t('share-received-help')}>
      <DataTable
        label={t('share-received')}
        prefix="received"
        rows={data.items}
        rowKey={({ owner, id }) => `${owner} ${id}`}
        rowName={(share) => `${nameOf(share)} (${share.owner})`}
        columns={[
          {
            id: 'what',
            header: t('share-what'),
            cell: (share) => (
              <Row>
                <bdi>{nameOf(share)}</bdi>
                {share.kind !== 'mail' && <Muted>{t(`share-kind-${share.kind}`)}</Muted>}
                {share.declined && <Badge tone="warning">{t('share-inactive-declined')}</Badge>}
              </Row>
            ),
          },
          { id: 'owner', header: t('share-received-from'), cell: ({ owner }) => owner },
        ]}
        rowActions={({ owner, id, declined }) => [
          {
            label: t(declined ? 'share-accept' : 'share-decline'),
            icon: declined ? Check : X,
            onAction: () => answer({ owner, id, declined: !declined }),
          },
          {
            label: t(declined ? 'share-accept-all' : 'share-decline-all'),
            icon: declined ? CheckCheck : Ban,
            onAction: () => answer({ owner, declined: !declined }),
          },
        ]}
      />
    </Card>
  );
}
