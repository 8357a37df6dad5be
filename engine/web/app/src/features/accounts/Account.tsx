import { api, call, useGet, type Schemas } from '@/api';
import { administers, path, useAccess, useAccount, useNavigate } from '@/app';
import { Limits } from '@/features/domains/Limits';
import { SizeMeter, useDomainDetails, useWarnings } from '@/features/domains/shared';
import { MoveCard } from '@/features/import/cards';
import { PausedForwards } from '@/features/owner/PausedForwards';
import PermissionsPanel from '@/features/roles/PermissionsPanel';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Button,
  Card,
  Copyable,
  Details,
  Form,
  Grid,
  Link,
  Loaded,
  Page,
  Row,
  Select,
  Stack,
  Switch,
  Tabs,
  TextField,
  Time,
  useForm,
  useReadOnly,
} from '@/ui';
import { Hold } from './Hold';
import {
  changeAccount,
  ofAccount,
  quotaBody,
  QuotaFields,
  quotaValues,
  State,
  useDeletion,
  type Account,
} from './shared';
import { KindAndMembers } from './Team';

export default function Administration() {
  const t = useT();
  const query = useGet('/accounts/{account}', ofAccount(useAccount()));
  return (
    <Page title={t('accounts-administration')} help={t('accounts-account-help')}>
      <PausedForwards />
      <Loaded query={query}>
        {(account) =>
          account.domain ? (
            <Panels account={account} domain={account.domain} />
          ) : (
            <Alert>{t('own-no-mailbox')}</Alert>
          )
        }
      </Loaded>
    </Page>
  );
}

function Panels({ account, domain }: { account: Account; domain: string }) {
  const [t, details, isReadOnly] = [useT(), useDomainDetails(domain), useReadOnly()];
  const team = <KindAndMembers account={account} domain={domain} />;
  return (
    <Tabs
      label={t('account')}
      tabs={[
        {
          id: 'general',
          label: t('domains-general'),
          content: (
            <Grid>
              <Stack>
                {account.kind !== 'person' && team}
                <Loaded query={details}>
                  {(data) => <General account={account} details={data} />}
                </Loaded>
                {account.kind === 'person' && account.role === 'owner' && team}
              </Stack>
              <Stack>
                <Facts account={account} />
                <MoveCard account={account.username} />
                {!isReadOnly && <Removal account={account} />}
              </Stack>
            </Grid>
          ),
        },
        {
          id: 'permissions',
          label: t('accounts-permissions'),
          content: <PermissionsPanel account={account.username} />,
        },
        {
          id: 'limits',
          label: t('limits-title'),
          content: <Sending account={account.username} />,
        },
      ]}
    />
  );
}

function General({ account, details }: { account: Account; details: Schemas['DomainDetails'] }) {
  const [t, access] = [useT(), useAccess()];
  const isAdministrator = administers(access, { domain: details.domain.name });
  const { real_name, role, disabled, locked } = account;
  const initial = {
    real_name,
    role,
    disabled,
    locked,
    ...quotaValues(details.domain, account.quota_bytes),
  };
  const form = useForm({
    initial,
    fields: { 'plan-limit': 'quota_kind', 'last-operator': 'role' },
    submit: (values) => {
      // A delegate may not name a role or a lock, even an unchanged one.
      const changed = <T,>(now: T, before: T) => (now === before ? undefined : now);
      return changeAccount(account.username, {
        real_name: changed(values.real_name, real_name),
        quota: changed(quotaBody(values), quotaBody(initial)),
        role: changed(values.role, role),
        disabled: changed(values.disabled, disabled),
        locked: changed(values.locked, locked),
      });
    },
    success: t('saved'),
  });
  const hasLogin = account.kind === 'person';
  const disabledHelp = hasLogin ? 'accounts-disabled-help' : 'team-disabled-help';
  const roles: Schemas['Role'][] = ['owner', 'domain-administrator'];
  if (access.operator || role === 'operator') roles.push('operator');
  return (
    <Card title={t('domains-settings')}>
      <Form form={form} submit={t('save')}>
        <TextField
          {...form.field('real_name')}
          label={t('name')}
          help={account.ldap && t('ldap-name')}
          autoComplete="off"
        />
        <QuotaFields form={form} details={details} />
        {hasLogin && (
          <Select
            {...form.field('role')}
            label={t('accounts-role')}
            disabled={!isAdministrator}
            options={roles.map((value) => ({ value, label: t(`accounts-role-${value}`) }))}
          />
        )}
        <Switch
          {...form.field('disabled')}
          label={t(hasLogin ? 'accounts-disabled' : 'accounts-disabled-short')}
          help={t(account.imposed.includes('login') ? 'accounts-imposed' : disabledHelp)}
          disabled={account.imposed.includes('login') && !access.operator}
        />
        <Switch
          {...form.field('locked')}
          label={t('accounts-locked')}
          help={t(account.imposed.includes('lock') ? 'accounts-imposed' : 'accounts-locked-help')}
          disabled={
            account.imposed.includes('lock') ? !access.operator : locked && !isAdministrator
          }
        />
      </Form>
    </Card>
  );
}

function Facts({ account }: { account: Account }) {
  const warnings = useWarnings(account.domain ?? '').data;
  const [t, f] = [useT(), useFormat()];
  const time = (ms: number | null | undefined) => (ms ? f.dateTime(new Date(ms)) : t('never'));
  const { used_bytes, messages } = account;
  return (
    <Card title={t('account')}>
      <Details
        items={[
          [t('accounts-username'), <Copyable key="name" text={account.username} />],
          [t('state'), <State key="state" account={account} warnings={warnings} />],
          [
            t('plans-storage'),
            used_bytes === null ? (
              t('accounts-unknown')
            ) : (
              <SizeMeter
                hideLabel
                share
                label={t('plans-storage')}
                used={used_bytes}
                max={account.quota_bytes}
              />
            ),
          ],
          [t('accounts-messages'), messages === null ? t('accounts-unknown') : f.number(messages)],
          [t('accounts-last-sign-in'), time(account.last_sign_in_ms)],
          [t('accounts-last-received'), time(account.last_received_ms)],
          [t('domains-created-label'), time(account.created_ms)],
        ]}
      />
    </Card>
  );
}

function Removal({ account }: { account: Account }) {
  const [t, domain, navigate, { deleteOne }] = [
    useT(),
    account.domain ?? '',
    useNavigate(),
    useDeletion(),
  ];
  return (
    <Card
      tone="danger"
      title={t('accounts-removal')}
      description={account.kind === 'person' && t('accounts-removal-help')}
    >
      <Row>
        <Button
          variant="danger"
          onPress={() => deleteOne(account, () => navigate(path`/domains/${domain}/accounts`))}
        >
          {t('accounts-delete')}
        </Button>
      </Row>
    </Card>
  );
}

/** The most scheduled messages that are listed. */
const SCHEDULED_SHOWN = 10;

function Scheduled({
  sender: { scheduled, scheduled_count: count },
}: {
  sender: Schemas['Sender'];
}) {
  const t = useT();
  if (!scheduled || !count) return null;
  const more = (rest: number) => rest > 0 && t('accounts-more', { count: rest });
  return (
    <Card title={t('limits-scheduled', { count })}>
      <ul>
        {scheduled
          .slice(0, SCHEDULED_SHOWN)
          .map(({ send_ms, recipients, recipient_count, held }, index) => (
            <li key={index}>
              <Time value={new Date(send_ms)} /> · {recipients.join(', ')}{' '}
              {more(recipient_count - recipients.length)}
              {held && <> · {t('limits-restored')}</>}
            </li>
          ))}
        {count > SCHEDULED_SHOWN && <li>{more(count - SCHEDULED_SHOWN)}</li>}
      </ul>
    </Card>
  );
}

function Sending({ account }: { account: string }) {
  const t = useT();
  return (
    <Loaded query={useGet('/senders/{account}', ofAccount(account))}>
      {(sender) => (
        <Stack>
          <Hold account={account}>
            <Link to={`${path`/accounts/${account}/log`}?status=held`}>{t('hold-messages')}</Link>
          </Hold>
          <Scheduled sender={sender} />
          <Limits
            {...sender}
            help={t('limits-account-help')}
            save={(limits) =>
              call(api.PATCH('/senders/{account}', { ...ofAccount(account), body: { limits } }))
            }
          />
        </Stack>
      )}
    </Loaded>
  );
}
