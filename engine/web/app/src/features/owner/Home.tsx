import { useGet } from '@/api';
import { path, useAccount } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  Copyable,
  Details,
  Dialog,
  Form,
  Grid,
  Link,
  Loaded,
  Muted,
  Page,
  RadioGroup,
  Row,
  Switch,
  TextField,
  toast,
  useForm,
} from '@/ui';
import { Smartphone } from 'lucide-react';
import { useState } from 'react';
import {
  emptyMail,
  setServices,
  StorageMeter,
  useDetails,
  useMay,
  useParamsOfAccount,
  type Account,
} from './shared';

/** Each service with the screen that configures it. */
const SERVICES = [
  ['mailbox', 'storage'],
  ['forward', 'forwarding'],
  ['group', 'forwarding'],
  ['auto_reply', 'auto-replies'],
  ['filter', 'spam'],
  ['antivirus', 'spam'],
] as const;

export default function Home() {
  const [t, account, details] = [useT(), useAccount(), useDetails()];
  const hasMail = Boolean(details.data?.domain);
  const setUp = hasMail && (
    <Button icon={Smartphone} to={path`/accounts/${account}/devices`}>
      {t('own-devices')}
    </Button>
  );
  return (
    <Page
      title={details.data?.real_name || t('own-home')}
      help={t('own-home-help')}
      actions={setUp}
    >
      <Loaded query={details}>
        {(data) => (hasMail ? <Overview data={data} /> : <Alert>{t('own-no-mailbox')}</Alert>)}
      </Loaded>
    </Page>
  );
}

function Overview({ data }: { data: Account }) {
  const [t, account] = [useT(), useAccount()];
  return (
    <>
      <Notices data={data} />
      <Grid columns={2}>
        <Card title={t('own-storage')}>
          {data.used_bytes === null ? (
            <Muted>{t('own-storage-unknown')}</Muted>
          ) : (
            <StorageMeter used={data.used_bytes} quota={data.quota_bytes} link />
          )}
        </Card>
        <Card title={t('own-addresses')}>
          <AccountAddresses data={data} />
          <Link to={path`/accounts/${account}/addresses`}>{t('own-disposables')}</Link>
        </Card>
      </Grid>
      <Services data={data} />
      <Grid columns={2}>
        <Permissions />
        <Groups />
      </Grid>
    </>
  );
}

function AccountAddresses({ data }: { data: Account }) {
  const t = useT();
  return data.addresses.map(({ address, enabled }, index) => (
    <Row key={address}>
      <Copyable text={address} />
      {index === 0 && <Badge tone="info">{t('own-address-main')}</Badge>}
      {!enabled && <Badge tone="warning">{t('off')}</Badge>}
    </Row>
  ));
}

/** What happens to mail now that the user may have forgotten. */
function Notices({ data }: { data: Account }) {
  const [t, f, account] = [useT(), useFormat(), useAccount()];
  const replies = useGet('/accounts/{account}/auto-replies', { params: useParamsOfAccount() });
  const [now] = useState(Date.now);
  const isAnswering = replies.data?.items.some(
    (reply) => reply.enabled && (reply.from_ms ?? 0) <= now && now < (reply.until_ms ?? Infinity),
  );
  const open = (screen: string) => (
    <Button small to={path`/accounts/${account}/${screen}`}>
      {t('edit')}
    </Button>
  );
  const isKept = data.forward_keeps_copy && data.services.mailbox;
  return (
    <>
      {isAnswering && data.services.auto_reply && (
        <Alert action={open('auto-replies')}>{t('own-notice-reply')}</Alert>
      )}
      {data.forward_to.length > 0 && data.services.forward && (
        <Alert action={open('forwarding')}>
          {t(isKept ? 'own-notice-forward-copy' : 'own-notice-forward', {
            to: f.list(data.forward_to),
          })}
        </Alert>
      )}
    </>
  );
}

function Services({ data }: { data: Account }) {
  const [t, account, may] = [useT(), useAccount(), useMay()];
  const [leaving, setLeaving] = useState(false);
  const change = async (service: keyof Account['services'], on: boolean) => {
    if (service === 'mailbox' && !on) return setLeaving(true);
    await setServices(account, { [service]: on });
    const text = t(on ? 'own-switched-on' : 'own-switched-off', {
      name: t(`own-service-${service}`),
    });
    toast(text, { undo: () => setServices(account, { [service]: !on }) });
  };
  return (
    <Card title={t('own-services')} description={t('own-services-help')}>
      <Grid columns={2}>
        {SERVICES.map(([service, screen]) => {
          const allowed = screen === 'spam' ? may.changeFilter : may.switchServices;
          const help = (
            <>
              {t(`own-service-${service}-help`)} {!allowed && t('own-forbidden')}{' '}
              <Link to={path`/accounts/${account}/${screen}`}>
                {t(`own-service-${service}-link`)}
              </Link>
            </>
          );
          return (
            <Switch
              key={service}
              label={t(`own-service-${service}`)}
              help={help}
              disabled={!allowed}
              value={data.services[service]}
              onChange={(on) => change(service, on)}
            />
          );
        })}
      </Grid>
      {leaving && <MailboxOff data={data} onClose={() => setLeaving(false)} />}
    </Card>
  );
}

function MailboxOff({ data, onClose }: { data: Account; onClose: () => void }) {
  const [t, f, account] = [useT(), useFormat(), useAccount()];
  const { services, username } = data;
  const to = [
    ...(services.forward ? data.forward_to : []),
    ...(services.group ? data.members : []),
  ];
  const amount = { count: data.messages ?? 0, size: f.size(data.used_bytes ?? 0) };
  const form = useForm({
    initial: { mail: 'keep' as 'keep' | 'delete', confirm: '' },
    validate: ({ mail, confirm }) => ({
      confirm:
        mail === 'delete' &&
        confirm.trim() !== username &&
        t('type-to-confirm', { name: username }),
    }),
    async submit({ mail }) {
      await setServices(account, { mailbox: false });
      if (mail === 'delete') await emptyMail(account, { target: 'all', confirm: username });
    },
    success: t('own-switched-off', { name: t('own-service-mailbox') }),
    onDone: onClose,
    guard: false,
  });
  const forward = (
    <Button small to={path`/accounts/${account}/forwarding`}>
      {t('own-service-forward-link')}
    </Button>
  );
  return (
    <Dialog title={t('own-mailbox-off')} onClose={onClose}>
      {to.length === 0 ? (
        <Alert tone="warning" action={forward}>
          {t('own-mailbox-off-nowhere')}
        </Alert>
      ) : (
        <Form
          form={form}
          submit={t('own-switch-off')}
          onCancel={onClose}
          danger={form.values.mail === 'delete'}
        >
          <p>{t('own-mailbox-off-help', { to: f.list(to) })}</p>
          <RadioGroup
            {...form.field('mail')}
            label={t('own-mailbox-off-mail', amount)}
            options={[
              {
                value: 'keep',
                label: t('own-mailbox-off-keep'),
                help: t('own-mailbox-off-keep-help'),
              },
              { value: 'delete', label: t('own-mailbox-off-delete'), help: t('own-restorable') },
            ]}
          />
          {form.values.mail === 'delete' && (
            <TextField
              {...form.field('confirm')}
              label={t('type-to-confirm', { name: username })}
              mono
            />
          )}
        </Form>
      )}
    </Dialog>
  );
}

function Permissions() {
  const t = useT();
  const access = useGet('/accounts/{account}/access', { params: useParamsOfAccount() });
  const answer = (yes: boolean) => (
    <Badge tone={yes ? 'success' : 'neutral'}>{t(yes ? 'yes' : 'no')}</Badge>
  );
  return (
    <Card title={t('own-permissions')} description={t('own-permissions-help')}>
      <Loaded query={access}>
        {({ permissions }) => (
          <Details
            items={[
              [t('own-may-password'), answer(permissions.change_password)],
              [t('own-may-forward'), answer(permissions.forward_outside)],
              [t('own-may-services'), answer(permissions.switch_services)],
              [t('own-may-filter'), answer(permissions.change_filter)],
              [
                t('own-disposables'),
                permissions.aliases > 0
                  ? t('own-up-to', { count: Math.min(permissions.aliases, 1000) })
                  : answer(false),
              ],
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

function Groups() {
  const t = useT();
  const delivery = useGet('/accounts/{account}/delivery', { params: useParamsOfAccount() });
  return (
    <Card title={t('own-member-of')} description={t('own-member-of-help')}>
      <Loaded query={delivery}>
        {({ member_of }) =>
          member_of.length > 0 ? (
            member_of.map((group) => (
              <Row key={group}>
                <Copyable text={group} />
              </Row>
            ))
          ) : (
            <Muted>{t('own-member-of-none')}</Muted>
          )
        }
      </Loaded>
    </Card>
  );
}
