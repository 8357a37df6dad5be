import { api, call, useGet, type Schemas } from '@/api';
import { isOwner, useAccess } from '@/app';
import { useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  Copyable,
  Details,
  Empty,
  Loaded,
  Muted,
  Row,
  Table,
  Time,
  confirm,
  toast,
} from '@/ui';
import { ArrowLeftRight, Link2, Plus, Unlink } from 'lucide-react';
import { useState } from 'react';
import { LinkDialog, SharedPasswordDialog } from './linkDialogs';
import { switchTo } from './SwitchItems';

type Links = Schemas['LinkedAccounts'];
type Linked = Schemas['LinkedAccount'] & { incoming: boolean };

interface Props {
  account: string;
  links: Links;
  /** Whether the user signed in with this account's own password. */
  direct: boolean;
}

function LinkTable({ account, links, direct }: Props) {
  const t = useT();
  const name = (row: Linked) => row.address ?? row.username;
  const rows = [
    ...links.links.map((link) => ({ ...link, incoming: false })),
    ...links.linked_from.map((link) => ({ ...link, incoming: true })),
  ];
  const unlink = async (row: Linked) => {
    const question = {
      title: t('links-unlink-title', { name: name(row) }),
      body: t('links-unlink-body'),
    };
    if (!(await confirm({ ...question, action: t('links-unlink'), danger: true }))) return;
    const params = { path: { account, other: row.username } };
    await call(api.DELETE('/accounts/{account}/links/{other}', { params }));
    toast(t('links-unlinked'));
  };
  if (rows.length === 0) {
    return (
      <Empty icon={Link2} title={t('links-empty')}>
        {t('links-empty-help')}
      </Empty>
    );
  }
  return (
    <Table<Linked>
      label={t('links-title')}
      rows={rows}
      rowKey={(row) => `${row.incoming} ${row.username}`}
      rowName={name}
      columns={[
        {
          id: 'account',
          header: t('account'),
          cell: (row) => (
            <Row>
              {name(row)}
              <Muted>{row.real_name}</Muted>
            </Row>
          ),
        },
        {
          id: 'access',
          header: t('links-direction'),
          cell: (row) =>
            row.usable ? (
              t(row.incoming ? 'links-incoming' : 'links-outgoing')
            ) : (
              <Badge tone="warning">{t('links-unusable')}</Badge>
            ),
        },
        {
          id: 'since',
          header: t('links-since'),
          cell: (row) => <Time value={new Date(row.created_ms)} />,
        },
      ]}
      rowActions={(row) => [
        {
          label: t('links-switch'),
          icon: ArrowLeftRight,
          hidden: !direct || row.incoming || !row.usable,
          onAction: () => switchTo(row.username),
        },
        { label: t('links-unlink'), icon: Unlink, danger: true, onAction: () => unlink(row) },
      ]}
    />
  );
}

function SharedSignIn({ account, links, direct }: Props) {
  const t = useT();
  const [open, setOpen] = useState(false);
  const name = links.shared_sign_in;
  const remove = async () => {
    const question = { title: t('links-shared-remove-title'), body: t('links-shared-remove-body') };
    if (!(await confirm({ ...question, action: t('remove'), danger: true }))) return;
    await call(api.DELETE('/accounts/{account}/shared-sign-in', { params: { path: { account } } }));
  };
  if (!name && (links.links.length === 0 || !direct)) return null;
  return (
    <Card title={t('links-shared-title')} description={t('links-shared-help')}>
      {name && <Details items={[[t('links-shared-name'), <Copyable text={name} />]]} />}
      <Row>
        {direct && (
          <Button onPress={() => setOpen(true)}>
            {t(name ? 'links-shared-change' : 'links-shared-set')}
          </Button>
        )}
        {name && (
          <Button variant="ghost" onPress={remove}>
            {t('remove')}
          </Button>
        )}
      </Row>
      {open && <SharedPasswordDialog account={account} onClose={() => setOpen(false)} />}
    </Card>
  );
}

export default function LinkedAccountsPanel({ account }: { account: string }) {
  const t = useT();
  const [adding, setAdding] = useState(false);
  const own = isOwner(useAccess(), { account });
  const session = useGet('/session').data;
  const direct = own && session?.direct === true;
  const query = useGet('/accounts/{account}/links', { params: { path: { account } } });
  return (
    <>
      {own && session?.direct === false && <Alert tone="info">{t('links-indirect')}</Alert>}
      <Card
        flush
        title={t('links-title')}
        description={t('links-help')}
        actions={
          direct && (
            <Button icon={Plus} onPress={() => setAdding(true)}>
              {t('links-add')}
            </Button>
          )
        }
      >
        <Loaded query={query}>{(links) => <LinkTable {...{ account, links, direct }} />}</Loaded>
      </Card>
      {query.data && <SharedSignIn account={account} links={query.data} direct={direct} />}
      {adding && <LinkDialog account={account} onClose={() => setAdding(false)} />}
    </>
  );
}
