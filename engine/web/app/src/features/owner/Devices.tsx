import { useGet, type Schemas } from '@/api';
import { path, useAccount } from '@/app';
import { NoLogin, useLacksLogin } from '@/features/accounts/NoLogin';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Card, Copyable, Details, Grid, Loaded, Page, Row, Table } from '@/ui';
import { Download, Printer } from 'lucide-react';
import './owner.css';
import { useParamsOfAccount } from './shared';

type Settings = Schemas['ClientSettings'];

const APPS = ['apple', 'android', 'outlook', 'thunderbird'] as const;
const PROTOCOLS = ['imap', 'pop3', 'submission', 'dav'] as const;
const STEPS = [1, 2, 3];

export default function Devices() {
  const t = useT();
  const settings = useGet('/accounts/{account}/client-settings', { params: useParamsOfAccount() });
  if (useLacksLogin()) return <NoLogin title={t('own-devices')} />;
  return (
    <Page
      title={t('own-devices')}
      help={t('own-devices-help')}
      actions={
        <Button reads icon={Printer} onPress={() => print()}>
          {t('own-print')}
        </Button>
      }
    >
      <Loaded query={settings}>
        {(data) => (
          <>
            <SwitchedOff />
            <Login data={data} />
            {data.servers.length > 0 && <Servers data={data} />}
            {data.dav_url && (
              <Card title={t('own-dav')} description={t('own-dav-help')}>
                <Details items={[[t('own-dav-url'), <Copyable text={data.dav_url} />]]} />
              </Card>
            )}
            {data.servers.some(({ protocol }) => protocol !== 'smtp') && (
              <Grid columns={2}>
                {APPS.map((app) => (
                  <Steps key={app} app={app} data={data} />
                ))}
              </Grid>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

/** Names the protocols that the page leaves out, and why. */
function SwitchedOff() {
  const t = useT();
  const { data } = useGet('/accounts/{account}/permissions', { params: useParamsOfAccount() });
  const off = PROTOCOLS.filter((name) => data && !data.effective[name]);
  if (off.length === 0) return null;
  const line = (name: (typeof PROTOCOLS)[number]) =>
    t(data?.not_in_plan.includes(name) ? 'own-protocol-not-in-plan' : 'own-protocol-off', {
      name: t(`permission-${name}`),
    });
  return <Alert tone="info">{off.map(line).join(' ')}</Alert>;
}

function Login({ data }: { data: Settings }) {
  const [t, f, account] = [useT(), useFormat(), useAccount()];
  const create = (
    <Button small to={path`/accounts/${account}/security`}>
      {t('own-app-passwords')}
    </Button>
  );
  return (
    <Card title={t('own-login')}>
      {data.needs_app_password && (
        <Alert tone="warning" action={create}>
          {t('own-needs-app-password')}
        </Alert>
      )}
      <Details
        items={[
          [t('own-login-address'), <Copyable text={data.address} />],
          [t('own-login-username'), t('own-login-username-value', { username: data.username })],
          [
            t('own-login-password'),
            t(data.needs_app_password ? 'own-login-app-password' : 'own-login-own-password'),
          ],
          [
            t('own-size-limit'),
            t('own-size-limit-value', { size: f.size(data.message_max_bytes) }),
          ],
        ]}
      />
    </Card>
  );
}

function Servers({ data }: { data: Settings }) {
  const t = useT();
  return (
    <Card flush title={t('own-servers')} description={t('own-servers-help')}>
      <Table
        label={t('own-servers')}
        rows={data.servers}
        rowKey={(server) => `${server.protocol} ${server.port}`}
        columns={[
          {
            id: 'protocol',
            header: t('own-server-use'),
            cell: (server) => t(`own-protocol-${server.protocol}`),
          },
          {
            id: 'host',
            header: t('own-server-host'),
            cell: (server) => <Copyable text={server.host} />,
          },
          { id: 'port', header: t('own-server-port'), cell: (server) => String(server.port) },
          {
            id: 'tls',
            header: t('own-server-encryption'),
            cell: (server) => (server.starttls ? 'STARTTLS' : 'SSL/TLS'),
          },
        ]}
      />
    </Card>
  );
}

function Steps({
  app,
  data: { address, apple_profile_path: profile },
}: {
  app: (typeof APPS)[number];
  data: Settings;
}) {
  const t = useT();
  const hasProfile = app === 'apple' && profile !== null;
  const steps = app === 'apple' && !hasProfile ? 'apple-manual' : app;
  return (
    <Card title={t(`own-app-${app}`)}>
      <ol className="own-steps">
        {STEPS.map((step) => (
          <li key={step}>{t(`own-app-${steps}-${step}`, { address })}</li>
        ))}
      </ol>
      {hasProfile && (
        <Row>
          <Button icon={Download} href={profile}>
            {t('own-apple-profile')}
          </Button>
        </Row>
      )}
    </Card>
  );
}
