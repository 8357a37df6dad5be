// The accounts of an old server whose move needs a person, each with its remedy.

import { api, call, type Schemas } from '@/api';
import { path } from '@/app';
import { useT } from '@/i18n';
import { Badge, DataTable, Empty, Link, type Column } from '@/ui';
import { CircleCheck } from 'lucide-react';
import { useState } from 'react';
import { Batch } from './Batch';
import './migration.css';
import { markAction, MoveDetails } from './MoveDetails';
import { domainPage, REFRESH_LIST } from './shared';

type Row = Schemas['Attention'];

const isResting = ({ phase }: Row) => phase === 'unmoved' || phase === 'failed';

export function Attention({ server }: { server: string }) {
  const t = useT();
  const [shown, setShown] = useState<Row>();
  const [moving, setMoving] = useState<Row>();
  const columns: Column<Row>[] = [
    {
      id: 'account',
      header: t('account'),
      cell: ({ domain, address }) => (
        <Link to={domainPage(domain) + path`?search=${address}`}>{address}</Link>
      ),
    },
    {
      id: 'reason',
      header: t('old-servers-reason'),
      brief: true,
      cell: ({ reason, detail }) => (
        <div className="move-text">
          <Badge tone={reason === 'failed' ? 'danger' : 'warning'}>
            {t(`old-servers-reason-${reason}`)}
          </Badge>
          {detail && <p className="muted">{detail}</p>}
        </div>
      ),
    },
    {
      id: 'remedy',
      header: t('old-servers-remedy'),
      cell: ({ reason }) => t(`old-servers-remedy-${reason}`),
    },
  ];
  return (
    <>
      <DataTable
        id="old-server-attention"
        label={t('accounts-title')}
        prefix="attention-"
        deps={[server]}
        {...REFRESH_LIST}
        columns={columns}
        rowKey={({ username }) => username}
        rowName={({ address }) => address}
        load={({ search, after, limit }) => {
          const params = { path: { server }, query: { search, after, limit } };
          return call(api.GET('/old-servers/{server}/attention', { params }));
        }}
        rowActions={(row) => [
          { label: t('migration-details'), onAction: () => setShown(row) },
          { label: t('migration-move'), hidden: !isResting(row), onAction: () => setMoving(row) },
          { ...markAction(t, row, true), hidden: !isResting(row) },
        ]}
        empty={<Empty icon={CircleCheck} title={t('old-servers-attention-none')} />}
      />
      {shown && <MoveDetails move={shown} onClose={() => setShown(undefined)} />}
      {moving && (
        <Batch
          domain={moving.domain}
          chosen={[moving.address]}
          onClose={() => setMoving(undefined)}
        />
      )}
    </>
  );
}
