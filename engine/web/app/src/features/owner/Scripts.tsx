// The Sieve scripts that mail apps store by ManageSieve, beside the one that holds the rules.

import { api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Badge, Button, Card, confirm, Dialog, Loaded, Pre, Table, toast } from '@/ui';
import { Eye, Power, PowerOff, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { useParamsOfAccount } from './shared';

type Stored = Schemas['Rules'];

/** The name of the script that holds the rules. */
const RULES = 'rules';

function useActivate({ active_script }: Stored) {
  const [t, params] = [useT(), useParamsOfAccount()];
  const put = (name: string | null) =>
    call(api.PUT('/accounts/{account}/sieve/active', { params, body: { name } }));
  return async (name: string | null) => {
    await put(name);
    toast(t('saved'), { undo: () => put(active_script ?? null) });
  };
}

/** Says that the rules do not run at delivery, and offers to change that. */
export function RulesUnused({ stored }: { stored: Stored }) {
  const [t, activate] = [useT(), useActivate(stored)];
  const [name, exists] = [stored.active_script, typeof stored.script === 'string'];
  if (name === RULES || (!name && !exists)) return null;
  const action = exists && (
    <Button small onPress={() => activate(RULES)}>
      {t('own-rules-use')}
    </Button>
  );
  return (
    <Alert tone="warning" action={action}>
      {name ? t('own-rules-displaced', { name }) : t('own-rules-unused')}
    </Alert>
  );
}

function Source({ name, onClose }: { name: string; onClose: () => void }) {
  const params = { path: { ...useParamsOfAccount().path, name } };
  const query = useGet('/accounts/{account}/sieve-scripts/{name}', { params });
  return (
    <Dialog title={name} onClose={onClose}>
      <Loaded query={query}>{({ script }) => <Pre>{script}</Pre>}</Loaded>
    </Dialog>
  );
}

/** Lists the scripts other than the rules, if there are any. */
export function OtherScripts({ stored }: { stored: Stored }) {
  const [t, f, params, activate] = [useT(), useFormat(), useParamsOfAccount(), useActivate(stored)];
  const [shown, setShown] = useState<string>();
  const { data } = useGet('/accounts/{account}/sieve-scripts', { params });
  const rows = data?.items.filter(({ name }) => name !== RULES) ?? [];
  if (rows.length === 0) return null;
  const remove = async (name: string) => {
    const title = t('own-scripts-delete', { name });
    const body = t('own-scripts-delete-help');
    if (!(await confirm({ title, body, action: t('delete'), danger: true }))) return;
    const path = { ...params.path, name };
    await call(api.DELETE('/accounts/{account}/sieve-scripts/{name}', { params: { path } }));
    toast(t('deleted'));
  };
  return (
    <Card flush title={t('own-scripts')} description={t('own-scripts-help')}>
      <Table
        label={t('own-scripts')}
        rows={rows}
        rowKey={({ name }) => name}
        rowName={({ name }) => name}
        columns={[
          { id: 'name', header: t('name'), cell: ({ name }) => name },
          {
            id: 'active',
            header: t('own-scripts-state'),
            cell: ({ active }) =>
              active ? (
                <Badge tone="success">{t('own-scripts-active')}</Badge>
              ) : (
                <Badge>{t('own-scripts-inactive')}</Badge>
              ),
          },
          { id: 'size', header: t('size'), align: 'end', cell: ({ size }) => f.size(size) },
        ]}
        rowActions={({ name, active }) => [
          { label: t('own-scripts-show'), icon: Eye, onAction: () => setShown(name) },
          {
            label: t(active ? 'own-switch-off' : 'own-switch-on'),
            icon: active ? PowerOff : Power,
            onAction: () => activate(active ? null : name),
          },
          {
            label: t('delete'),
            icon: Trash2,
            danger: true,
            hidden: active,
            onAction: () => remove(name),
          },
        ]}
      />
      {shown !== undefined && <Source name={shown} onClose={() => setShown(undefined)} />}
    </Card>
  );
}
