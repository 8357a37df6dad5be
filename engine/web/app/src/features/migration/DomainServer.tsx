// The old server of one domain. A shared one is changed on its own page.

import { api, call, type Schemas } from '@/api';
import { useAccess } from '@/app';
import { inDomain } from '@/features/domains/shared';
import { useT } from '@/i18n';
import { Alert, Button, Card, confirm, Link, Muted, Row } from '@/ui';
import { useState } from 'react';
import { Findings } from './Findings';
import './migration.css';
import { ServerEditor } from './ServerEditor';
import { ServerFacts } from './ServerFacts';
import { serverPage, type PartProps } from './shared';

export function DomainServer({ status: { domain, state, server }, mayChange }: PartProps) {
  const t = useT();
  const { operator } = useAccess();
  const [editing, setEditing] = useState(false);
  const [tested, setTested] = useState<{ of: string; items: Schemas['OldServerCheck'][] }>();
  const settings = JSON.stringify(server);
  const checks = tested?.of === settings ? tested.items : [];
  const findings = checks.flatMap(({ finding }) => finding ?? []);
  const sharedName = server?.name;
  const test = async () => {
    setTested(undefined);
    const { items } = await call(
      api.POST('/domains/{domain}/migration/test', { ...inDomain(domain), body: {} }),
    );
    setTested({ of: settings, items });
  };
  const save = (body: Schemas['OldServerUpdate']) =>
    call(api.PATCH('/domains/{domain}/migration/server', { ...inDomain(domain), body }));
  const remove = async () =>
    (await confirm({
      title: t('migration-server'),
      body: t('migration-server-remove-help'),
      action: t('remove'),
      danger: true,
    })) && call(api.DELETE('/domains/{domain}/migration/server', inDomain(domain)));
  if (!mayChange)
    return <Card title={t('migration-server')} description={t('migration-server-reserved')} />;
  return (
    <>
      <Card title={t('migration-server')}>
        {sharedName && operator && (
          <p>
            {t('migration-server-shared')} <Link to={serverPage(sharedName)}>{sharedName}</Link>
          </p>
        )}
        {server ? (
          <ServerFacts server={server} checks={checks} />
        ) : state === 'migrating' ? (
          <Alert tone="warning">{t('migration-server-missing')}</Alert>
        ) : (
          <Muted>{t('migration-server-none')}</Muted>
        )}
        <Row>
          {!sharedName && (
            <Button onPress={() => setEditing(true)}>
              {t(server ? 'edit' : 'migration-server-set')}
            </Button>
          )}
          {server && <Button onPress={test}>{t('mail-import-test')}</Button>}
          {server && !sharedName && state !== 'migrating' && (
            <Button onPress={remove}>{t('remove')}</Button>
          )}
        </Row>
        {editing && <ServerEditor server={server} save={save} onClose={() => setEditing(false)} />}
      </Card>
      {checks.length > 0 && (
        <div className="move-findings stack">
          {checks.every(({ error }) => !error) && (
            <Alert tone="success">{t('old-servers-check-passed')}</Alert>
          )}
          <Findings findings={findings} />
        </div>
      )}
    </>
  );
}
