import { api, call, type Schemas } from '@/api';
import { administers, path, useAccess, useDomain, useNavigate } from '@/app';
import { DeletedAccounts, restoreAccount } from '@/features/domains/deletedLists';
import { SizeMeter, useDomainDetails, useWarnings } from '@/features/domains/shared';
import { useT } from '@/i18n';
import {
  ActionMenu,
  Button,
  DataTable,
  Empty,
  Link,
  Loaded,
  Muted,
  Page,
  Stack,
  Tabs,
  Time,
  downloadCsv,
  runBulk,
  toast,
  type BulkAction,
  type Column,
} from '@/ui';
import { DoorOpen, Plus, Upload, Users } from 'lucide-react';
import { useState } from 'react';
import { CreateAccount, SetQuota } from './dialogs';
import {
  addressOf,
  changeAccount,
  KINDS,
  removeAccount,
  State,
  statesOf,
  useDeletion,
  type Account,
} from './shared';
import { CreateTeam } from './Team';

const STATES = ['enabled', 'disabled', 'locked', 'nearly-full'] as const;

export default function Accounts() {
  const [t, domain] = [useT(), useDomain()];
  const details = useDomainDetails(domain);
  const [creating, setCreating] = useState<Schemas['AccountKind']>();
  const close = () => setCreating(undefined);
  const navigate = useNavigate();
  const importPath = path`/domains/${domain}/accounts/import`;
  const importing = {
    label: t('import-title'),
    icon: Upload,
    onAction: () => navigate(importPath),
  };
  const otherKinds = [
    { label: t('team-create-room'), icon: DoorOpen, onAction: () => setCreating('room') },
    { label: t('team-create-team'), icon: Users, onAction: () => setCreating('team') },
  ];
  const actions = (
    <>
      <span className="wide-only">
        <Button icon={Upload} to={importPath}>
          {t('import-title')}
        </Button>
        {otherKinds.map(({ label, icon, onAction }) => (
          <Button key={label} icon={icon} onPress={onAction}>
            {label}
          </Button>
        ))}
      </span>
      <Button variant="primary" icon={Plus} onPress={() => setCreating('person')}>
        {t('accounts-create')}
      </Button>
      <span className="narrow-only">
        <ActionMenu items={[...otherKinds, importing]} />
      </span>
    </>
  );
  return (
    <Page title={t('accounts-title')} help={t('accounts-help')} actions={actions}>
      <Loaded query={details}>
        {(data) => (
          <>
            <Tabs
              label={t('accounts-title')}
              tabs={[
                { id: 'accounts', label: t('accounts-title'), content: <List details={data} /> },
                {
                  id: 'deleted',
                  label: t('deleted-title'),
                  content: <DeletedAccounts domain={domain} />,
                },
              ]}
            />
            {creating === 'person' && <CreateAccount details={data} onClose={close} />}
            {creating && creating !== 'person' && (
              <CreateTeam kind={creating} details={data} onClose={close} />
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function List({ details }: { details: Schemas['DomainDetails'] }) {
  const [t, access, navigate, deletion] = [useT(), useAccess(), useNavigate(), useDeletion()];
  const domain = details.domain.name;
  const [resizing, setResizing] = useState<Account[]>();
  const link = (row: Account) => path`/accounts/${row.username}`;
  const time = (ms: number | null | undefined) =>
    ms ? <Time relative value={new Date(ms)} /> : <span className="muted">{t('never')}</span>;
  const warnings = useWarnings(details.domain.name).data;
  const columns: Column<Account>[] = [
    {
      id: 'address',
      header: t('address'),
      sortable: true,
      cell: (row) => <Link to={link(row)}>{addressOf(row)}</Link>,
    },
    { id: 'name', header: t('name'), sortable: true, cell: (row) => row.real_name },
    { id: 'username', header: t('accounts-username'), sortable: true, cell: (row) => row.username },
    {
      id: 'usage',
      brief: true,
      header: t('plans-storage'),
      sortable: true,
      cell: (row) =>
        row.used_bytes === null ? (
          t('accounts-unknown')
        ) : (
          <SizeMeter
            hideLabel
            share
            label={t('plans-storage')}
            used={row.used_bytes}
            max={row.quota_bytes}
          />
        ),
    },
    {
      id: 'state',
      brief: true,
      header: t('state'),
      sortable: true,
      cell: (row) => <State account={row} warnings={warnings} />,
    },
    {
      id: 'last_sign_in',
      header: t('accounts-last-sign-in'),
      sortable: true,
      cell: (row) => row.kind === 'person' && time(row.last_sign_in_ms),
    },
    {
      id: 'last_received',
      header: t('accounts-last-received'),
      sortable: true,
      cell: (row) => time(row.last_received_ms),
    },
  ];
  const set = (label: string, key: 'disabled' | 'locked', value: boolean) => ({
    label: t(label),
    each: (row: Account) => changeAccount(row.username, { [key]: value }),
    undo: (row: Account) => changeAccount(row.username, { [key]: row[key] }),
  });
  const [disable, enable] = [
    set('accounts-disable', 'disabled', true),
    set('accounts-enable', 'disabled', false),
  ];
  const exportRows = (rows: Account[]) => {
    const stamp = (ms: number | null | undefined) => (ms ? new Date(ms).toISOString() : null);
    downloadCsv(`${domain}.csv`, [
      [
        'username',
        'address',
        'name',
        'kind',
        'members',
        'quota_bytes',
        'used_bytes',
        'state',
        'last_sign_in',
        'last_received',
      ],
      ...rows.map((row) => [
        row.username,
        addressOf(row),
        row.real_name,
        row.kind,
        row.team_members.join(' '),
        row.quota_bytes,
        row.used_bytes,
        statesOf(row, warnings)
          .map((state) => t(state))
          .join(', '),
        stamp(row.last_sign_in_ms),
        stamp(row.last_received_ms),
      ]),
    ]);
  };
  /** Leaves out the user's own account, whose session the action would end. */
  const othersOf = (rows: Account[]) => {
    const others = rows.filter((row) => row.username !== access.account);
    if (others.length < rows.length) toast(t('accounts-own-left-out'));
    return others;
  };
  const bulk: BulkAction<Account>[] = [
    { ...disable, only: othersOf },
    enable,
    { ...set('accounts-lock', 'locked', true), only: othersOf },
    { ...set('accounts-unlock', 'locked', false), hidden: !administers(access, { domain }) },
    { label: t('accounts-set-quota'), all: setResizing },
    { label: t('accounts-export'), all: exportRows },
    {
      label: t('delete'),
      danger: true,
      only: othersOf,
      all: async (rows) => {
        const choice = await deletion.ask(rows);
        if (!choice) return false;
        return runBulk(rows, addressOf, (row) => removeAccount(row, choice.successor), {
          undo: (row) => restoreAccount(row.id),
        });
      },
    },
  ];
  const { left } = details.mailboxes;
  return (
    <Stack>
      <Muted>{left === null ? t('accounts-no-limit') : t('accounts-left', { count: left })}</Muted>
      <DataTable
        id="accounts"
        label={t('accounts-title')}
        deps={[domain]}
        columns={columns}
        bulk={bulk}
        load={(query, filters) => {
          const state = STATES.find((state) => state === filters.state);
          const kind = KINDS.find((kind) => kind === filters.kind);
          return call(
            api.GET('/accounts', { params: { query: { ...query, domain, state, kind } } }),
          );
        }}
        rowKey={(row) => row.id}
        rowName={addressOf}
        defaultSort={{ sort: 'address', order: 'asc' }}
        filters={[
          {
            id: 'state',
            label: t('state'),
            options: STATES.map((value) => ({ value, label: t(`accounts-${value}`) })),
          },
          {
            id: 'kind',
            label: t('team-kind'),
            options: KINDS.map((value) => ({ value, label: t(`team-kind-${value}`) })),
          },
        ]}
        rowActions={(row) => {
          const { label, each, undo } = row.disabled ? enable : disable;
          return [
            { label: t('edit'), onAction: () => navigate(`${link(row)}/administration`) },
            row.kind === 'person'
              ? {
                  label: t('creds-security-title'),
                  onAction: () => navigate(`${link(row)}/security`),
                }
              : {
                  label: t('team-members'),
                  onAction: () => navigate(`${link(row)}/administration`),
                },
            { label, onAction: () => runBulk([row], addressOf, each, { undo }) },
            { label: t('delete'), danger: true, onAction: () => deletion.deleteOne(row) },
          ];
        }}
        empty={
          <Empty icon={Users} title={t('accounts-empty')}>
            {t('accounts-empty-help')}
          </Empty>
        }
      />
      {resizing && (
        <SetQuota accounts={resizing} details={details} onClose={() => setResizing(undefined)} />
      )}
    </Stack>
  );
}
