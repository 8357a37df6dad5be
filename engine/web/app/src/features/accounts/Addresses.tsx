import { api, call, useGet, type Schemas } from '@/api';
import { fullAddress } from '@/features/domains/shared';
import { useT } from '@/i18n';
import {
  AddressField,
  Alert,
  Badge,
  Card,
  Form,
  Grid,
  Loaded,
  Row,
  Stack,
  Table,
  TextField,
  toast,
  useForm,
} from '@/ui';
import { addressOf, changeAccount, ofAccount, type Account } from './shared';

const ADDRESS = '/accounts/{account}/addresses/{address}';
const GRANT = '/accounts/{account}/send-as/{sender}';
const LOGIN_NAME = '/accounts/{account}/login-names/{name}';

/** The addresses, senders and login names of an account, for those who manage it. */
export function ManagedAddresses({ account }: { account: Account }) {
  return (
    <>
      <Addresses account={account} />
      <Grid>
        <SendAs account={account.username} />
        <LoginNames account={account.username} />
      </Grid>
    </>
  );
}

function Addresses({ account }: { account: Account }) {
  const t = useT();
  const [primary, domain] = [addressOf(account), account.domain ?? ''];
  const at = (address: string) => ({ params: { path: { account: account.username, address } } });
  const enable = (address: string, enabled: boolean) =>
    call(api.PATCH(ADDRESS, { ...at(address), body: { enabled } }));
  const remove = async ({ address, enabled, bcc }: Schemas['AccountAddress']) => {
    await call(api.DELETE(ADDRESS, at(address)));
    const undo = async () => {
      await call(api.PUT(ADDRESS, at(address)));
      if (!enabled) await enable(address, false);
      if (bcc.length > 0)
        await call(api.PUT(`${ADDRESS}/bcc`, { ...at(address), body: { to: bcc } }));
    };
    toast(t('deleted-done', { name: address }), { undo });
  };
  const form = useForm({
    initial: { address: '' },
    fields: { 'name-taken': 'address', 'alias-loop': 'address', 'other-domain': 'address' },
    submit: ({ address }) => call(api.PUT(ADDRESS, at(fullAddress(address, domain)))),
    reset: true,
  });
  return (
    <Card title={t('accounts-addresses')} description={t('accounts-addresses-help')}>
      <Stack>
        {account.ldap && <Alert>{t('ldap-addresses')}</Alert>}
        <Table
          label={t('accounts-addresses')}
          rows={account.addresses}
          rowKey={(row) => row.address}
          rowName={(row) => row.address}
          columns={[
            {
              id: 'address',
              header: t('address'),
              cell: (row) => (
                <Row>
                  {row.address}
                  {row.address === primary && <Badge tone="info">{t('accounts-primary')}</Badge>}
                </Row>
              ),
            },
            {
              id: 'state',
              header: t('state'),
              cell: (row) => (
                <Badge tone={row.enabled ? 'success' : 'warning'}>
                  {t(row.enabled ? 'accounts-address-on' : 'accounts-address-off')}
                </Badge>
              ),
            },
          ]}
          rowActions={(row) => [
            {
              label: t(row.enabled ? 'accounts-switch-off' : 'accounts-switch-on'),
              onAction: () => enable(row.address, !row.enabled),
            },
            {
              label: t('accounts-make-primary'),
              hidden: row.address === primary,
              onAction: () => changeAccount(account.username, { primary: row.address }),
            },
            {
              label: t('remove'),
              danger: true,
              hidden: row.address === primary,
              onAction: () => remove(row),
            },
          ]}
        />
        <Form form={form} submit={t('accounts-address-add')}>
          <TextField
            {...form.field('address')}
            label={t('accounts-address-new')}
            suffix={`@${domain}`}
            required
            autoComplete="off"
          />
        </Form>
      </Stack>
    </Card>
  );
}

function SendAs({ account }: { account: string }) {
  const t = useT();
  const grants = useGet('/accounts/{account}/send-as', ofAccount(account));
  const at = (sender: string) => ({ params: { path: { account, sender } } });
  const grant = (sender: string) => call(api.PUT(GRANT, at(sender)));
  const revoke = async (sender: string) => {
    await call(api.DELETE(GRANT, at(sender)));
    toast(t('deleted-done', { name: sender }), { undo: () => grant(sender) });
  };
  const form = useForm({
    initial: { sender: '' },
    fields: { 'not-allowed': 'sender' },
    submit: ({ sender }) => grant(sender.trim()),
    reset: true,
  });
  return (
    <Card title={t('accounts-send-as')} description={t('accounts-send-as-help')}>
      <Stack>
        <Loaded query={grants}>
          {({ items }) =>
            items.length > 0 && (
              <Table
                label={t('accounts-send-as')}
                rows={items}
                rowKey={(row) => row.sender}
                rowName={(row) => row.sender}
                columns={[
                  {
                    id: 'sender',
                    header: t('accounts-sender'),
                    cell: (row) => (
                      <Row>
                        {row.sender}
                        {!row.active && <Badge tone="warning">{t('accounts-lapsed')}</Badge>}
                      </Row>
                    ),
                  },
                ]}
                rowActions={(row) => [
                  { label: t('remove'), danger: true, onAction: () => revoke(row.sender) },
                ]}
              />
            )
          }
        </Loaded>
        <Form form={form} submit={t('accounts-sender-add')}>
          <AddressField
            {...form.field('sender')}
            label={t('accounts-sender')}
            help={t('accounts-sender-help')}
            required
          />
        </Form>
      </Stack>
    </Card>
  );
}

function LoginNames({ account }: { account: string }) {
  const t = useT();
  const names = useGet('/accounts/{account}/login-names', ofAccount(account));
  const at = (name: string) => ({ params: { path: { account, name } } });
  const remove = async (name: string) => {
    await call(api.DELETE(LOGIN_NAME, at(name)));
    toast(t('deleted-done', { name }));
  };
  const form = useForm({
    initial: { name: '' },
    fields: { 'not-allowed': 'name', 'name-taken': 'name', 'invalid-login-name': 'name' },
    submit: ({ name }) => call(api.PUT(LOGIN_NAME, at(name.trim()))),
    reset: true,
  });
  return (
    <Card title={t('accounts-login-names')} description={t('accounts-login-names-help')}>
      <Stack>
        <Loaded query={names}>
          {({ items }) =>
            items.length > 0 && (
              <Table
                label={t('accounts-login-names')}
                rows={items}
                rowKey={(row) => row.name}
                rowName={(row) => row.name}
                columns={[{ id: 'name', header: t('name'), cell: (row) => row.name }]}
                rowActions={(row) => [
                  { label: t('remove'), danger: true, onAction: () => remove(row.name) },
                ]}
              />
            )
          }
        </Loaded>
        <Form form={form} submit={t('accounts-login-name-add')}>
          <TextField
            {...form.field('name')}
            label={t('accounts-login-name-new')}
            help={t('accounts-login-name-help')}
            required
            autoComplete="off"
          />
        </Form>
      </Stack>
    </Card>
  );
}
