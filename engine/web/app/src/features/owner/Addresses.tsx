import { api, call, useGet, type Schemas } from '@/api';
import { mayInDomain, useAccess, useAccount } from '@/app';
import { ManagedAddresses } from '@/features/accounts/Addresses';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  confirm,
  Copyable,
  DataTable,
  DateField,
  Dialog,
  Empty,
  Form,
  Muted,
  Page,
  Row,
  Switch,
  TextField,
  toast,
  useForm,
} from '@/ui';
import { AtSign, Pencil, Plus, Power, PowerOff, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { endOf, lastDayOf } from './days';
import { useDetails, useMay, useParamsOfAccount } from './shared';

type Alias = Schemas['DisposableAlias'];

const LIST = '/accounts/{account}/disposable-aliases';
const ONE = '/accounts/{account}/disposable-aliases/{alias}';

export default function Addresses() {
  const [t, access, { data }] = [useT(), useAccess(), useDetails()];
  const manages = data?.domain && mayInDomain('accounts')(access, { domain: data.domain });
  return (
    <Page title={t('own-addresses')} help={t('own-addresses-help')}>
      {data && manages && <ManagedAddresses account={data} />}
      {data && !manages && (
        <Card title={t('accounts-addresses')} description={t('accounts-addresses-help')}>
          {data.addresses.map(({ address, enabled }) => (
            <Row key={address}>
              <Copyable text={address} />
              {!enabled && <Badge tone="warning">{t('off')}</Badge>}
            </Row>
          ))}
        </Card>
      )}
      <Disposables />
    </Page>
  );
}

function Disposables() {
  const [t, f, account, may, { path }] = [
    useT(),
    useFormat(),
    useAccount(),
    useMay(),
    useParamsOfAccount(),
  ];
  const [editing, setEditing] = useState<{ alias?: Alias }>();
  const total = useGet(LIST, { params: { path, query: { limit: 1 } } }).data?.total ?? 0;
  const of = ({ address }: Alias) => ({ path: { account, alias: address } });
  const setEnabled = (alias: Alias, enabled: boolean) =>
    call(api.PATCH(ONE, { params: of(alias), body: { enabled } }));
  const undo = (alias: Alias) => setEnabled(alias, alias.enabled);
  const toggle = async (alias: Alias) => {
    await setEnabled(alias, !alias.enabled);
    toast(t(alias.enabled ? 'own-switched-off' : 'own-switched-on', { name: alias.address }), {
      undo: () => undo(alias),
    });
  };
  const remove = (alias: Alias) => call(api.DELETE(ONE, { params: of(alias) }));
  const question = (aliases: Alias[]) => ({
    title: t('own-delete-title', { name: f.list(aliases.map(({ address }) => address)) }),
    body: t('own-disposable-delete-help'),
    action: t('delete'),
    danger: true,
  });
  const isFull = total >= may.aliases;
  return (
    <>
      <Card
        flush
        title={t('own-disposables')}
        description={t('own-disposables-help')}
        actions={
          <Button variant="primary" icon={Plus} disabled={isFull} onPress={() => setEditing({})}>
            {t('own-disposable-new')}
          </Button>
        }
      >
        {isFull && <Alert>{t('error-disposable-limit', { max: may.aliases })}</Alert>}
        <DataTable
          id="disposable-aliases"
          label={t('own-disposables')}
          deps={[account]}
          load={(query) => call(api.GET(LIST, { params: { path, query } }))}
          rowKey={(alias) => alias.address}
          columns={[
            {
              id: 'address',
              header: t('address'),
              sortable: true,
              cell: (alias) => <Copyable text={alias.address} />,
            },
            {
              id: 'note',
              header: t('own-disposable-note'),
              sortable: true,
              cell: (alias) => alias.note,
            },
            {
              id: 'expires',
              header: t('own-reply-last'),
              sortable: true,
              cell: ({ expires_ms, expired }) => (
                <Row>
                  {expires_ms === null ? (
                    <Muted>{t('own-no-end')}</Muted>
                  ) : (
                    f.date(new Date(expires_ms - 1))
                  )}
                  {expired && <Badge tone="warning">{t('own-disposable-expired')}</Badge>}
                </Row>
              ),
            },
            {
              id: 'state',
              header: t('own-disposable-receives'),
              cell: (alias) => (
                <Switch
                  hideLabel
                  label={t('own-disposable-switch', { address: alias.address })}
                  value={alias.enabled && !alias.expired}
                  disabled={alias.expired}
                  onChange={() => toggle(alias)}
                />
              ),
            },
          ]}
          rowActions={(alias) => [
            { label: t('edit'), icon: Pencil, onAction: () => setEditing({ alias }) },
            {
              label: t('delete'),
              icon: Trash2,
              danger: true,
              onAction: async () => (await confirm(question([alias]))) && remove(alias),
            },
          ]}
          bulk={[
            {
              label: t('own-switch-on'),
              icon: Power,
              each: (alias) => setEnabled(alias, true),
              undo,
            },
            {
              label: t('own-switch-off'),
              icon: PowerOff,
              each: (alias) => setEnabled(alias, false),
              undo,
            },
            { label: t('delete'), icon: Trash2, danger: true, confirm: question, each: remove },
          ]}
          empty={
            <Empty icon={AtSign} title={t('own-disposables-none')}>
              {t('own-disposables-none-help')}
            </Empty>
          }
        />
      </Card>
      {editing && <AliasDialog stored={editing.alias} onClose={() => setEditing(undefined)} />}
    </>
  );
}

function AliasDialog({ stored, onClose }: { stored?: Alias; onClose: () => void }) {
  const [t, { timeZone }, params, details] = [
    useT(),
    useFormat(),
    useParamsOfAccount(),
    useDetails(),
  ];
  const initial = {
    name: '',
    note: stored?.note ?? '',
    last: lastDayOf(stored?.expires_ms, timeZone),
  };
  const form = useForm({
    initial,
    async submit({ name, note, last }) {
      const expires_ms =
        stored && last === initial.last ? stored.expires_ms : endOf(last, timeZone);
      if (stored) {
        await call(
          api.PATCH(ONE, {
            params: { path: { ...params.path, alias: stored.address } },
            body: { note, expires_ms },
          }),
        );
        return toast(t('saved'));
      }
      const { address } = await call(
        api.POST(LIST, { params, body: { name: name.trim() || null, note, expires_ms } }),
      );
      toast(t('own-disposable-created', { address }));
    },
    onDone: onClose,
    fields: {
      expires_ms: 'last',
      'name-taken': 'name',
      'reserved-name': 'name',
      'invalid-disposable-name': 'name',
    },
  });
  return (
    <Dialog title={stored?.address ?? t('own-disposable-new')} onClose={onClose}>
      <Form form={form} submit={t(stored ? 'save' : 'create')} onCancel={onClose}>
        <TextField
          {...form.field('note')}
          label={t('own-disposable-note')}
          help={t('own-disposable-note-help')}
          autoFocus
        />
        {!stored && (
          <TextField
            {...form.field('name')}
            label={t('address')}
            help={t('own-disposable-name-help')}
            suffix={`@${details.data?.domain ?? ''}`}
            autoComplete="off"
          />
        )}
        <DateField
          {...form.field('last')}
          label={t('own-reply-last')}
          help={t('own-disposable-last-help')}
          max="9999-12-30"
        />
      </Form>
    </Dialog>
  );
}
