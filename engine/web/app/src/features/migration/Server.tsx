// One old server: the progress of its move, its domains, its check and its settings.

import { api, call, refresh, useGet, type Schemas } from '@/api';
import { useNavigate, useParams } from '@/app';
import { useT } from '@/i18n';
import { Button, Card, confirm, Loaded, Page, Row, Tabs } from '@/ui';
import { useState } from 'react';
import { Attention } from './Attention';
import { Check } from './Check';
import { Domains } from './Domains';
import { ServerEditor } from './ServerEditor';
import { ServerFacts } from './ServerFacts';
import { ServerProgress } from './ServerProgress';
import { domainPage, ofServer, REFRESH, serverPage, SERVERS_PAGE } from './shared';
import { StageBadge, stageOf } from './stage';

type Info = Schemas['OldServerInfo'];

export default function Server() {
  const t = useT();
  const { server } = useParams();
  const query = useGet('/old-servers/{server}', ofServer(server));
  const isShared = query.data?.shared === true;
  const progress = useGet('/old-servers/{server}/progress', ofServer(server), {
    ...REFRESH,
    enabled: isShared,
  });
  const now = progress.data;
  const badge = now && <StageBadge stage={stageOf(now.domains, now.phase)} />;
  const tabsOf = (info: Info) => [
    { id: 'domains', label: t('domains-title'), content: <Domains server={server} /> },
    { id: 'check', label: t('old-servers-check'), content: <Check server={server} /> },
    {
      id: 'attention',
      label: t('old-servers-attention-tab', { count: now?.attention ?? 0 }),
      content: <Attention server={server} />,
    },
    { id: 'settings', label: t('domains-settings'), content: <Settings info={info} /> },
  ];
  return (
    <Page title={server} help={query.data?.server.host} badge={badge}>
      <Loaded query={query}>
        {(info) =>
          isShared ? (
            <>
              <Loaded query={progress}>{(read) => <ServerProgress progress={read} />}</Loaded>
              <Tabs label={t('migration-server')} tabs={tabsOf(info)} />
            </>
          ) : (
            <Card
              description={t('old-servers-of-domain')}
              actions={<Button to={domainPage(server)}>{t('migration-title')}</Button>}
            />
          )
        }
      </Loaded>
    </Page>
  );
}

function Settings({ info: { name, server } }: { info: Info }) {
  const t = useT();
  const navigate = useNavigate();
  const [editing, setEditing] = useState(false);
  // After a rename or a deletion, the old name must not be read again.
  const save = (body: Schemas['OldServerUpdate']) =>
    call(api.PATCH('/old-servers/{server}', { ...ofServer(name), body }), {
      refresh: body.name === name,
    });
  const leave = async (to: string) => {
    await navigate(to);
    await refresh();
  };
  const remove = async () => {
    const title = t('old-servers-delete-title', { name });
    const body = t('old-servers-delete-help');
    if (!(await confirm({ title, body, action: t('delete'), danger: true }))) return;
    await call(api.DELETE('/old-servers/{server}', ofServer(name)), { refresh: false });
    await leave(SERVERS_PAGE);
  };
  return (
    <Card>
      <ServerFacts server={server} />
      <Row>
        <Button onPress={() => setEditing(true)}>{t('edit')}</Button>
        <Button variant="danger" onPress={remove}>
          {t('delete')}
        </Button>
      </Row>
      {editing && (
        <ServerEditor
          isShared
          server={server}
          save={save}
          onSaved={(saved) => saved !== name && leave(`${serverPage(saved)}?tab=settings`)}
          onClose={() => setEditing(false)}
        />
      )}
    </Card>
  );
}
