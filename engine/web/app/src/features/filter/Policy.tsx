// The filter policy of an account, a domain or the server.

import { api, call, useGet } from '@/api';
import { useAccess, useIsOwner } from '@/app';
import { useT } from '@/i18n';
import { Alert, Button, Card, confirm, Loaded, Page, Switch, Tabs, toast } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { Checks } from './Checks';
import { Classifier } from './Classifier';
import { Decisions } from './Decisions';
import { Explain } from './Explain';
import { List } from './Lists';
import { NoWarning } from './NoWarning';
import { useProtection } from './protection';
import { readPolicy, useIsFrozen, useScope, type Scope } from './scope';
import { Settings } from './Settings';
import { Sources } from './Sources';

function Services({ account }: { account: string }) {
  const t = useT();
  const params = { path: { account } };
  const query = useGet('/accounts/{account}', { params });
  const [access, isOwner, frozen] = [useAccess(), useIsOwner(), useIsFrozen()];
  const disabled = frozen || (isOwner && access.permissions?.switch_services === false);
  const effect = useProtection(account);
  const set = (body: { filter?: boolean; antivirus?: boolean }) =>
    call(api.PATCH('/accounts/{account}/services', { params, body }));
  const change = (name: 'filter' | 'antivirus') => async (on: boolean) => {
    await set({ [name]: on });
    toast(t('saved'), { undo: () => set({ [name]: !on }) });
  };
  return (
    <Card title={t('filter-protection')}>
      <Loaded query={query}>
        {({ services }) => (
          <>
            <Switch
              label={t('filter-service')}
              help={t('filter-service-help')}
              disabled={disabled}
              value={services.filter}
              onChange={change('filter')}
              {...effect('filter', services)}
            />
            <Switch
              label={t('filter-antivirus')}
              help={t('filter-antivirus-help')}
              disabled={disabled}
              value={services.antivirus}
              onChange={change('antivirus')}
              {...effect('antivirus', services)}
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Learning({ scope: { account, level } }: { scope: Scope }) {
  const t = useT();
  const frozen = useIsFrozen();
  const reset = async () => {
    const question = {
      title: t('filter-reset-title'),
      body: t(`filter-reset-${level}`),
      action: t('filter-reset'),
      danger: true,
    };
    if (!(await confirm(question))) return;
    if (account)
      await call(
        api.DELETE('/accounts/{account}/filter/training', { params: { path: { account } } }),
      );
    else await call(api.DELETE('/filter/training'));
    toast(t('filter-reset-done'));
  };
  const button = (
    <Button disabled={frozen} onPress={reset}>
      {t('filter-reset')}
    </Button>
  );
  return (
    <Card title={t('filter-learning')} description={t(`filter-learning-${level}`)} actions={button}>
      {level === 'cluster' && <Classifier />}
    </Card>
  );
}

export default function Policy() {
  const t = useT();
  const [scope, frozen] = [useScope(), useIsFrozen()];
  const query = useQuery({ queryKey: ['filter', scope], queryFn: () => readPolicy(scope) });
  const hidden = scope.level !== 'cluster';
  return (
    <Page
      title={t(scope.account ? 'filter-account-title' : 'filter-title')}
      help={t(`filter-help-${scope.level}`)}
    >
      {frozen && <Alert tone="info">{t('filter-frozen')}</Alert>}
      <Loaded query={query}>
        {(policy) => {
          const props = { scope, policy };
          const settings = (
            <>
              {scope.account && <Services account={scope.account} />}
              <Settings {...props} />
              {!scope.domain && <Learning scope={scope} />}
            </>
          );
          return (
            <Tabs
              key={scope.account ?? scope.domain}
              label={t('filter-title')}
              tabs={[
                { id: 'settings', label: t('filter-tab-settings'), content: settings },
                {
                  id: 'senders',
                  label: t('filter-tab-senders'),
                  content: <List kind="senders" {...props} />,
                },
                {
                  id: 'decisions',
                  hidden: !scope.account,
                  label: t('filter-tab-decisions'),
                  content: scope.account && <Decisions account={scope.account} />,
                },
                {
                  id: 'networks',
                  hidden,
                  label: t('filter-tab-networks'),
                  content: <List kind="networks" {...props} />,
                },
                {
                  id: 'files',
                  hidden,
                  label: t('filter-tab-files'),
                  content: <List kind="files" {...props} />,
                },
                {
                  id: 'warnings',
                  label: t('filter-tab-warnings'),
                  content: <NoWarning {...props} />,
                },
                { id: 'checks', label: t('filter-tab-checks'), content: <Checks {...props} /> },
                { id: 'sources', hidden, label: t('filter-tab-sources'), content: <Sources /> },
                { id: 'explain', hidden, label: t('filter-tab-explain'), content: <Explain /> },
              ]}
            />
          );
        }}
      </Loaded>
    </Page>
  );
}
