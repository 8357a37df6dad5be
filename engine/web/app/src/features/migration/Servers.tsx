import { api, call, type Schemas } from '@/api';
import { useNavigate } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Button, DataTable, Empty, Link, Muted, Page, type Column } from '@/ui';
import { ArrowRightLeft, Plus } from 'lucide-react';
import { useState } from 'react';
import { ServerEditor } from './ServerEditor';
import { domainPage, REFRESH_LIST, serverPage, sum } from './shared';
import { StageBadge, stageOf } from './stage';

export default function Servers() {
  const t = useT();
  const f = useFormat();
  const navigate = useNavigate();
  const [creating, setCreating] = useState(false);
  const columns: Column<Schemas['OldServerInfo']>[] = [
    {
      id: 'name',
      sortable: true,
      header: t('name'),
      cell: ({ name, shared }) => (
        <div>
          <Link to={shared ? serverPage(name) : domainPage(name)}>{name}</Link>
          {!shared && <p className="muted">{t('old-servers-of-domain')}</p>}
        </div>
      ),
    },
    { id: 'host', sortable: true, header: t('migration-host'), cell: ({ server }) => server.host },
    {
      id: 'domains',
      header: t('old-servers-domains-live'),
      cell: ({ domains }) =>
        sum(domains) > 0 ? (
          t('used-of', { used: f.number(domains.live), total: f.number(sum(domains)) })
        ) : (
          <Muted>{t('none')}</Muted>
        ),
    },
    {
      id: 'state',
      header: t('state'),
      cell: ({ domains, waves }) => <StageBadge stage={stageOf(domains, waves)} />,
    },
  ];
  const create = (
    <Button variant="primary" icon={Plus} onPress={() => setCreating(true)}>
      {t('old-servers-create')}
    </Button>
  );
  return (
    <Page title={t('old-servers-title')} help={t('old-servers-help')} actions={create}>
      <DataTable
        id="old-servers"
        label={t('old-servers-title')}
        {...REFRESH_LIST}
        columns={columns}
        defaultSort={{ sort: 'name', order: 'asc' }}
        rowKey={({ name }) => name}
        load={(query) => call(api.GET('/old-servers', { params: { query } }))}
        empty={
          <Empty icon={ArrowRightLeft} title={t('old-servers-empty')}>
            {t('old-servers-empty-help')}
          </Empty>
        }
      />
      {creating && (
        <ServerEditor
          isShared
          save={(body) => call(api.POST('/old-servers', { body }))}
          onSaved={(name) => navigate(serverPage(name))}
          onClose={() => setCreating(false)}
        />
      )}
    </Page>
  );
}
