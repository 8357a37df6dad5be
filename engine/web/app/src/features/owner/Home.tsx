import { useGet, type Schemas } from '@/api';
import { path, useAccess, useAccount, useIsOwner } from '@/app';
import { useProtection } from '@/features/filter/protection';
import { PROTOCOLS } from '@/features/roles/features';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  Code,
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
  Switch,
  TextField,
  toast,
  useForm,
  useIsClosed,
} from '@/ui';
import { useState, type ReactNode } from 'react';
import { lastDayOf } from './days';
import './owner.css';
import { PausedForwards } from './PausedForwards';
import {
  emptyMail,
  setServices,
  StorageMeter,
  useDetails,
  useMay,
  useParamsOfAccount,
  VACATION,
  type Account,
} from './shared';

/** The services that act as soon as they are on, each with the screen that configures it. */
const SWITCHES = [
  ['mailbox', 'storage'],
  ['filter', 'spam'],
  ['antivirus', 'spam'],
] as const;
/** The addresses that are shown before the user asks for all. */
const ADDRESSES_SHOWN = 8;

type Delivery = Schemas['AccountDelivery'];
type Service = keyof Account['services'];

export default function Home() {
  const [t, details] = [useT(), useDetails()];
  return (
    <Page title={details.data?.real_name || t('own-home')} help={t('own-home-help')}>
      <Loaded query={details}>
        {(data) => (data.domain ? <Overview data={data} /> : <Alert>{t('own-no-mailbox')}</Alert>)}
      </Loaded>
    </Page>
  );
}

function Overview({ data }: { data: Account }) {
  const [t, account, params] = [useT(), useAccount(), useParamsOfAccount()];
  const delivery = useGet('/accounts/{account}/delivery', { params });
  const replies = useGet('/accounts/{account}/auto-replies', { params });
  const hasStorage = !useIsClosed(path`/accounts/${account}/storage`);
  const [now] = useState(Date.now);
  const pending = replies.data?.items.filter(
    (reply) => data.services.auto_reply && reply.enabled && now < (reply.until_ms ?? Infinity),
  );
  const answering = pending?.filter((reply) => (reply.from_ms ?? 0) <= now);
  return (
    <>
      <PausedForwards />
      <Card title={t('own-addresses')} description={t('own-arriving-help')}>
        <Loaded query={delivery}>{(found) => <Arriving data={data} delivery={found} />}</Loaded>
        <Link to={path`/accounts/${account}/addresses`}>{t('own-disposables')}</Link>
      </Card>
      <Card title={t('own-services')} description={t('own-services-help')}>
        <div>
          <Loaded query={delivery}>{(found) => <Passing data={data} delivery={found} />}</Loaded>
          <Loaded query={replies}>
            {() => <Replying data={data} pending={pending ?? []} answering={answering ?? []} />}
          </Loaded>
          <Switches data={data} />
        </div>
      </Card>
      <Grid columns={2}>
        <Card title={t('own-storage')}>
          {data.used_bytes === null ? (
            <Muted>{t('own-storage-unknown')}</Muted>
          ) : (
            <StorageMeter used={data.used_bytes} quota={data.quota_bytes} link={hasStorage} />
          )}
        </Card>
        <Permissions />
      </Grid>
    </>
  );
}

/** Every address whose mail arrives here, and whether the account can send from it. */
function Arriving({ data, delivery }: { data: Account; delivery: Delivery }) {
  const [t, f] = [useT(), useFormat()];
  const [isWhole, setWhole] = useState(false);
  const { arriving } = delivery;
  const shown = isWhole ? arriving : arriving.slice(0, ADDRESSES_SHOWN);
  const domains = arriving.find(({ kind }) => kind === 'own')?.other_domains ?? [];
  return (
    <ul className="own-arriving" aria-label={t('own-addresses')}>
      {shown.map(({ address, kind, may_send }) => (
        <li key={address} className="row">
          {kind === 'catch-all' ? <Code>{address}</Code> : <Copyable text={address} />}
          {address === data.addresses[0]?.address && (
            <Badge tone="info">{t('own-address-main')}</Badge>
          )}
          {kind !== 'own' && <Badge>{t(`own-arriving-${kind}`)}</Badge>}
          <Muted>{t(may_send ? 'own-arriving-sends' : 'own-arriving-receives')}</Muted>
        </li>
      ))}
      {data.addresses
        .filter(({ enabled }) => !enabled)
        .map(({ address }) => (
          <li key={`off ${address}`} className="row">
            <Code>{address}</Code>
            <Badge tone="warning">{t('off')}</Badge>
          </li>
        ))}
      {shown.length < arriving.length && (
        <li>
          <Button small onPress={() => setWhole(true)}>
            {t('show-all')}
          </Button>
        </li>
      )}
      {domains.length > 0 && (
        <li className="muted">{t('own-arriving-domains', { domains: f.list(domains) })}</li>
      )}
      {delivery.arriving_truncated && <li className="muted">{t('own-arriving-more')}</li>}
    </ul>
  );
}

/** Returns the function that switches a service, and offers to undo that. */
function useSwitch() {
  const [t, account] = [useT(), useAccount()];
  return async (service: Service, on: boolean) => {
    await setServices(account, { [service]: on });
    const text = t(on ? 'own-switched-on' : 'own-switched-off', {
      name: t(`own-service-${service}`),
    });
    toast(text, { undo: () => setServices(account, { [service]: !on }) });
  };
}

/** Returns whether an operator has switched a service off, and whether that binds the viewer. */
function useImposed(data: Account) {
  const { operator } = useAccess();
  return (service: Service) => {
    const isImposed = data.imposed.includes(service.replace('_', '-'));
    return { isImposed, isBound: isImposed && !operator };
  };
}

/** One line of the services: the name, the state, the link to the settings, and a control. */
function Line(props: {
  service: Service;
  screen: string;
  control: ReactNode;
  children: ReactNode;
}) {
  const [t, account, { service }] = [useT(), useAccount(), props];
  const [name, to] = [t(`own-service-${service}`), path`/accounts/${account}/${props.screen}`];
  const isClosed = useIsClosed(to);
  return (
    <div className="own-service" role="group" aria-label={name}>
      <span>{name}</span>
      <div>{props.children}</div>
      <div>{!isClosed && <Link to={to}>{t(`own-service-${service}-link`)}</Link>}</div>
      <div>{props.control}</div>
    </div>
  );
}

/** A service that only permits something. It shows what happens now, which a switch would not. */
function Effect(props: {
  data: Account;
  service: 'forward' | 'group' | 'auto_reply';
  /** What the service does at present; empty if nothing. */
  effects: string[];
  /** Takes the place of the effects if there are none. */
  idle: string;
}) {
  const [t, may, isOwner, change] = [useT(), useMay(), useIsOwner(), useSwitch()];
  const { data, service, effects } = props;
  const [isOn, { isImposed, isBound }] = [data.services[service], useImposed(data)(service)];
  // A group is switched on by giving it members.
  const isBlocked = !isOn && (service !== 'group' || isImposed);
  // An administrator may switch a service off before it is used.
  const isOffered = isBlocked || effects.length > 0 || (isOn && !isOwner);
  const control = may.switchServices && isOffered && !isBound && (
    <Button small onPress={() => change(service, !isOn)}>
      {t(isOn ? 'own-switch-off' : 'own-switch-on')}
    </Button>
  );
  const screen = service === 'auto_reply' ? 'auto-replies' : 'forwarding';
  return (
    <Line {...{ service, screen, control }}>
      {effects.map((text) => (
        <strong key={text}>{text}</strong>
      ))}
      {effects.length === 0 && <p>{props.idle}</p>}
      {isBlocked && (
        <p>
          {t('own-now-service-off')} {isImposed && t('accounts-imposed')}
        </p>
      )}
    </Line>
  );
}

function Passing({ data, delivery }: { data: Account; delivery: Delivery }) {
  const [t, f] = [useT(), useFormat()];
  const { forwarded_to: to, group } = delivery;
  const copied = data.addresses.filter(({ enabled }) => enabled && data.services.forward);
  const isActive = (name: string) =>
    !data.paused_forwards?.destinations.includes(name.toLowerCase());
  const copies = [...new Set(copied.flatMap(({ bcc }) => bcc))].filter(isActive);
  const byRules = [...new Set(delivery.redirected_to)];
  const isKept =
    (data.forward_keeps_copy && data.services.mailbox) || !data.forward_to.every(isActive);
  const forwards = [
    ...(to.length > 0
      ? [t(isKept ? 'own-now-forward-copy' : 'own-now-forward', { to: f.list(to) })]
      : []),
    ...(byRules.length > 0 ? [t('own-now-redirects', { to: f.list(byRules) })] : []),
    ...(copies.length > 0 ? [t('own-now-copies', { to: f.list(copies) })] : []),
  ];
  const count = group.enabled ? group.to.filter(isActive).length : 0;
  const members = count > 0 ? [t('own-now-group', { count })] : [];
  return (
    <>
      <Effect data={data} service="forward" effects={forwards} idle={t('own-now-forward-none')} />
      <Effect data={data} service="group" effects={members} idle={t('own-now-group-none')} />
    </>
  );
}

type Replies = Schemas['AutoReply'][];

function Replying(props: { data: Account; pending: Replies; answering: Replies }) {
  const [t, f, { data, pending, answering }] = [useT(), useFormat(), props];
  const effects = answering.map(({ name, until_ms }) => {
    if (name !== VACATION) return t('own-now-reply');
    if (!until_ms) return t('own-now-away');
    return t('own-now-away-until', { date: f.date(lastDayOf(until_ms, f.timeZone)) });
  });
  const start = Math.min(...pending.map(({ from_ms }) => from_ms ?? 0));
  const idle =
    pending.length > 0
      ? t('own-now-reply-from', { date: f.date(new Date(start)) })
      : t('own-now-reply-none');
  return <Effect data={data} service="auto_reply" effects={[...new Set(effects)]} idle={idle} />;
}

function Switches({ data }: { data: Account }) {
  const [t, account, may, change] = [useT(), useAccount(), useMay(), useSwitch()];
  const [effectOf, imposed] = [useProtection(account), useImposed(data)];
  const [leaving, setLeaving] = useState(false);
  return (
    <>
      {SWITCHES.map(([service, screen]) => {
        const allowed = screen === 'spam' ? may.changeFilter : may.switchServices;
        const [effect, { isImposed, isBound }] = [
          effectOf(service, data.services),
          imposed(service),
        ];
        const control = (
          <Switch
            hideLabel
            label={t(`own-service-${service}`)}
            disabled={!allowed || isBound || effect.disabled}
            value={effect.value ?? data.services[service]}
            onChange={(on) =>
              service === 'mailbox' && !on ? setLeaving(true) : change(service, on)
            }
          />
        );
        return (
          <Line key={service} {...{ service, screen, control }}>
            {effect.help ?? t(`own-service-${service}-help`)}{' '}
            {isImposed ? t('accounts-imposed') : !allowed && !effect.disabled && t('own-forbidden')}
          </Line>
        );
      })}
      {leaving && <MailboxOff data={data} onClose={() => setLeaving(false)} />}
    </>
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
              ...PROTOCOLS.filter((name) => !permissions[name]).map((name) => [
                t(`permission-${name}`),
                answer(false),
              ]),
              [t('own-may-password'), answer(permissions.change_password)],
              [t('own-may-forward'), answer(permissions.forward_outside)],
              [t('own-may-services'), answer(permissions.switch_services)],
              [t('own-may-filter'), answer(permissions.change_filter)],
              [t('permission-share'), answer(permissions.share)],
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
