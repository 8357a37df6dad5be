import { api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  Badge,
  Button,
  Card,
  DataTable,
  Dialog,
  Empty,
  Loaded,
  Row,
  Time,
  confirm,
  toast,
} from '@/ui';
import { KeySquare, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { IssuedPasswords, type IssuedPassword } from './IssuedPasswords';
import { TokenDialog } from './TokenDialog';

type Token = Schemas['ApiToken'];

type Revoked = Schemas['RevokedApiToken'];

function TokenTable({ rows, onRevoked }: { rows: Token[]; onRevoked: (left: Revoked) => void }) {
  const [t, f] = [useT(), useFormat()];
  const areas = (row: Token) =>
    row.areas ? f.list(row.areas.map((area) => t(`tokens-area-${area}`))) : t('tokens-reach-all');
  const revoke = async ({ id }: Token) =>
    onRevoked(await call(api.DELETE('/api-tokens/{id}', { params: { path: { id } } })));
  const question = (tokens: Token[]) => ({
    title: t('tokens-revoke-title', { count: tokens.length }),
    body: t('tokens-revoke-body', { names: f.list(tokens.map(({ name }) => name)) }),
    action: t('tokens-revoke'),
    danger: true,
  });
  const expiry = ({ expires_ms }: Token) =>
    expires_ms != null && expires_ms <= Date.now() ? (
      <Badge tone="warning">{t('tokens-expired')}</Badge>
    ) : (
      <Time value={expires_ms == null ? null : new Date(expires_ms)} relative />
    );
  return (
    <DataTable<Token>
      prefix="t"
      label={t('tokens-title')}
      rows={rows}
      rowKey={(row) => row.id}
      rowName={(row) => row.name}
      defaultSort={{ sort: 'created', order: 'desc' }}
      columns={[
        {
          id: 'name',
          header: t('name'),
          sortable: true,
          value: (row) => row.name,
          cell: (row) => row.name,
        },
        {
          id: 'account',
          header: t('tokens-account'),
          sortable: true,
          value: (row) => row.account,
          cell: (row) => row.account,
        },
        {
          id: 'scope',
          header: t('tokens-scope'),
          value: (row) => `${areas(row)} ${row.domain ?? ''}`,
          cell: (row) => (
            <Row>
              {areas(row)}
              {row.read_only && <Badge>{t('tokens-read-only')}</Badge>}
              {row.domain != null && (
                <Badge tone="info">{row.domain || t('tokens-domain-gone')}</Badge>
              )}
            </Row>
          ),
        },
        {
          id: 'created',
          header: t('tokens-created-at'),
          sortable: true,
          value: (row) => row.created_ms,
          cell: (row) => f.date(new Date(row.created_ms)),
        },
        {
          id: 'expires',
          header: t('tokens-expires'),
          sortable: true,
          value: (row) => row.expires_ms ?? Number.MAX_SAFE_INTEGER,
          cell: expiry,
        },
      ]}
      rowActions={(row) => [
        {
          label: t('tokens-revoke'),
          icon: Trash2,
          danger: true,
          onAction: async () => {
            if (!(await confirm(question([row])))) return;
            await revoke(row);
            toast(t('tokens-revoked'));
          },
        },
      ]}
      bulk={[
        { label: t('tokens-revoke'), icon: Trash2, danger: true, confirm: question, each: revoke },
      ]}
      empty={
        <Empty icon={KeySquare} title={t('tokens-empty')}>
          {t('tokens-empty-help')}
        </Empty>
      }
    />
  );
}

/** The tokens of all accounts that the user manages. A new one acts as the user. */
export default function TokensPanel({ jmapOnly = false }: { jmapOnly?: boolean }) {
  const t = useT();
  const [creating, setCreating] = useState(false);
  const [left, setLeft] = useState<{ rows: IssuedPassword[]; more: boolean }>();
  const query = useGet('/api-tokens');
  // Several tokens can be revoked at once, and their passwords are shown together.
  const add = ({ passwords, next }: Revoked) => {
    if (passwords.length === 0 && !next) return;
    setLeft((old) => ({
      rows: [...(old?.rows ?? []), ...passwords],
      more: Boolean(old?.more || next),
    }));
  };
  return (
    <>
      <Card
        flush
        description={t(jmapOnly ? 'tokens-rights-owner' : 'tokens-rights')}
        actions={
          <Button variant="primary" icon={Plus} onPress={() => setCreating(true)}>
            {t('tokens-create')}
          </Button>
        }
      >
        <Loaded query={query}>{({ items }) => <TokenTable rows={items} onRevoked={add} />}</Loaded>
      </Card>
      {left && (
        <Dialog title={t('issued-title')} onClose={() => setLeft(undefined)} wide>
          <IssuedPasswords {...left} />
          <Row>
            <Button variant="primary" onPress={() => setLeft(undefined)} autoFocus>
              {t('done')}
            </Button>
          </Row>
        </Dialog>
      )}
      {creating && <TokenDialog jmapOnly={jmapOnly} onClose={() => setCreating(false)} />}
    </>
  );
}
