// The quarantine of an account, or of all accounts of a domain.

import { api, call, type Schemas } from '@/api';
import { path, useSearchParam } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Badge,
  Button,
  DataTable,
  Empty,
  Link,
  Muted,
  Page,
  runBulk,
  Tabs,
  Time,
  type Column,
  type ListQuery,
} from '@/ui';
import { MailSearch, ShieldCheck } from 'lucide-react';
import { Preview } from './Preview';
import { daysLeft, useActions, useCauses, type Held } from './quarantined';
import { filledPage, useScope, type Scope } from './scope';
import { Summary } from './Summary';

function Nothing() {
  const t = useT();
  return (
    <Empty icon={ShieldCheck} title={t('quarantine-empty')}>
      {t('quarantine-empty-help')}
    </Empty>
  );
}

function Messages({ scope: { account, domain = '' } }: { scope: Scope }) {
  const [t, actions, causes] = [useT(), useActions(), useCauses()];
  const [opened, open] = useSearchParam('message');
  const [owner, id] = opened.split('/');
  const load = ({ search, order, limit, after: first }: ListQuery) =>
    filledPage(first, (after) => {
      const query = { search, order, limit, after };
      return account
        ? call(api.GET('/accounts/{account}/quarantine', { params: { path: { account }, query } }))
        : call(api.GET('/domains/{domain}/quarantine', { params: { path: { domain }, query } }));
    });
  const key = (row: Held) => `${row.account}/${row.id}`;
  const name = (row: Held) => row.subject || t('mail-no-subject');
  const columns: Column<Held>[] = [
    {
      id: 'subject',
      header: t('mail-message'),
      cell: (row) => (
        <Summary
          subject={row.subject}
          line={row.from ?? row.sender ?? ''}
          onOpen={() => open(key(row))}
        />
      ),
    },
    ...(account ? [] : [{ id: 'to', header: t('mail-to'), cell: (row: Held) => row.address }]),
    {
      id: 'reason',
      header: t('quarantine-reason'),
      cell: (row) => (
        <div className="mail-summary">
          <Badge tone={row.reason === 'virus' ? 'danger' : 'warning'}>
            {t(`quarantine-reason-${row.reason}`)}
          </Badge>
          <Muted>{causes(row)}</Muted>
        </div>
      ),
    },
    {
      id: 'date',
      header: t('date'),
      sortable: true,
      cell: (row) => <Time value={new Date(row.time_ms)} />,
    },
    { id: 'left', header: t('quarantine-days-left'), align: 'end', cell: daysLeft },
  ];
  return (
    <>
      <DataTable<Held>
        id="quarantine"
        label={t('quarantine-title')}
        deps={[account, domain]}
        load={load}
        search={t('quarantine-search')}
        rowKey={key}
        rowName={name}
        columns={columns}
        defaultSort={{ sort: 'date', order: 'desc' }}
        rowActions={(row) =>
          actions.map((action) => ({
            label: action.label,
            icon: action.icon,
            danger: action.danger,
            hidden: action.lists && !row.sender,
            onAction: () => action.one(row),
          }))
        }
        bulk={actions.map(({ label, icon, danger, agrees, run }) => ({
          label,
          icon,
          danger,
          all: async (rows) => (await agrees(rows)) && runBulk(rows, name, run),
        }))}
        empty={<Nothing />}
      />
      {id && <Preview account={owner} id={Number(id)} onClose={() => open('')} />}
    </>
  );
}

function Counts({ domain }: { domain: string }) {
  const [t, f] = [useT(), useFormat()];
  return (
    <DataTable<Schemas['QuarantineCount']>
      id="quarantine-counts"
      prefix="a"
      label={t('quarantine-by-address')}
      deps={[domain]}
      load={(query) =>
        call(
          api.GET('/domains/{domain}/quarantine/accounts', { params: { path: { domain }, query } }),
        )
      }
      rowKey={(row) => row.account}
      defaultSort={{ sort: 'messages', order: 'desc' }}
      columns={[
        {
          id: 'address',
          header: t('address'),
          sortable: true,
          cell: (row) => <Link to={path`/accounts/${row.account}/quarantine`}>{row.address}</Link>,
        },
        {
          id: 'messages',
          header: t('quarantine-messages'),
          sortable: true,
          align: 'end',
          cell: (row) => f.number(row.messages),
        },
        {
          id: 'size',
          header: t('size'),
          sortable: true,
          align: 'end',
          cell: (row) => f.size(row.bytes),
        },
        {
          id: 'newest',
          header: t('quarantine-newest'),
          sortable: true,
          cell: (row) => <Time value={new Date(row.newest_ms)} />,
        },
      ]}
      empty={<Nothing />}
    />
  );
}

export default function Quarantine() {
  const [t, scope] = [useT(), useScope()];
  const messages = <Messages scope={scope} />;
  const search = scope.account && (
    <Button icon={MailSearch} to={path`/accounts/${scope.account}/log`}>
      {t('log-account-title')}
    </Button>
  );
  return (
    <Page title={t('quarantine-title')} help={t(`quarantine-help-${scope.level}`)} actions={search}>
      {scope.domain ? (
        <Tabs
          label={t('quarantine-title')}
          tabs={[
            { id: 'messages', label: t('quarantine-messages'), content: messages },
            {
              id: 'addresses',
              label: t('quarantine-by-address'),
              content: <Counts domain={scope.domain} />,
            },
          ]}
        />
      ) : (
        messages
      )}
    </Page>
  );
}
