// What an administrator sees of the credentials of an account.

import { api, call } from '@/api';
import { LdapPassword } from '@/features/ldap/Account';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  confirm,
  Details,
  Dialog,
  Form,
  Loaded,
  Muted,
  Row,
  Switch,
  TextField,
  Time,
  toast,
  useForm,
} from '@/ui';
import { KeyRound, Send, ShieldAlert } from 'lucide-react';
import { useState, type ComponentProps } from 'react';
import {
  date,
  of,
  PASSWORD_ERRORS,
  type AccountProps,
  type Status,
  type StatusProps,
} from './fields';
import { InviteAgain, LinkProblem, useCredentials } from './LinkMail';
import { OnboardingFields, onboardingInitial, OnboardingOutcome } from './Onboarding';
import { TakeBack } from './TakeBack';

type Outcome = ComponentProps<typeof OnboardingOutcome>;

function NewPassword({ account, status, onClose }: StatusProps & { onClose: () => void }) {
  const t = useT();
  const [outcome, setOutcome] = useState<Outcome>();
  const form = useForm({
    initial: onboardingInitial,
    fields: { ...PASSWORD_ERRORS, to: 'send_to', 'undeliverable-address': 'send_to' },
    async submit({ access, password, send_to, must_change }) {
      if (access === 'invite') {
        const to = send_to.trim() || null;
        const link = await call(
          api.POST('/accounts/{account}/invitation', { ...of(account), body: { to } }),
        );
        return setOutcome({
          result: {
            invitation_url: link.url,
            expires_ms: link.expires_ms,
            sent_to: to ? [to] : [],
          },
        });
      }
      const body = { password: access === 'type' ? password : null, must_change };
      const login = await call(api.PUT('/accounts/{account}/password', { ...of(account), body }));
      if (login.password) return setOutcome({ password: login.password });
      toast(t('creds-password-set'));
      onClose();
    },
  });
  const invites = form.values.access === 'invite';
  return (
    <Dialog title={t('creds-new-password')} onClose={onClose}>
      {outcome ? (
        <>
          <OnboardingOutcome {...outcome} />
          <Row>
            <Button variant="primary" onPress={onClose} autoFocus>
              {t('done')}
            </Button>
          </Row>
        </>
      ) : (
        <Form
          form={form}
          submit={t(invites ? 'creds-invite' : 'creds-set-password')}
          onCancel={onClose}
        >
          <OnboardingFields form={form} existing />
          {status.password_ms !== null && (
            <Alert>{t(invites ? 'creds-invite-effect' : 'creds-set-effect')}</Alert>
          )}
        </Form>
      )}
    </Dialog>
  );
}

function SendSettings({
  account,
  initial,
  onClose,
}: AccountProps & { initial: string; onClose: () => void }) {
  const t = useT();
  const form = useForm({
    initial: { to: initial },
    fields: { 'undeliverable-address': 'to' },
    submit: ({ to }) =>
      call(
        api.POST('/accounts/{account}/welcome', {
          ...of(account),
          body: { to: to.trim() || null },
        }),
      ),
    onDone(sent) {
      toast(t('creds-mail-sent', { addresses: sent.to ?? '' }));
      onClose();
    },
  });
  return (
    <Dialog title={t('creds-send-settings')} onClose={onClose}>
      <p>{t('creds-send-settings-help')}</p>
      <Form form={form} submit={t('creds-send')} onCancel={onClose}>
        <TextField
          {...form.field('to')}
          label={t('creds-send-to')}
          help={t('creds-send-to-help')}
          type="email"
          autoFocus
        />
      </Form>
    </Dialog>
  );
}

/** A value, and a button that revokes it after a question. */
function Revocable(props: {
  text: string;
  name: 'invitation' | 'factor' | 'recovery';
  revoke: () => Promise<unknown>;
}) {
  const t = useT();
  const id = `creds-revoke-${props.name}`;
  const press = async () => {
    if (!(await confirm({ title: t(id), body: t(`${id}-help`), action: t(id), danger: true })))
      return;
    await props.revoke();
    toast(t('saved'));
  };
  return (
    <Row>
      <span>{props.text}</span>
      <Button small onPress={press}>
        {t(id)}
      </Button>
    </Row>
  );
}

function invitationText({ sent_to, delivery }: NonNullable<Status['invitation']>) {
  if (!sent_to) return 'creds-invited';
  return delivery?.state === 'sent' ? 'creds-invited-by-mail' : 'creds-invited-for';
}

function Facts({ account, status }: StatusProps) {
  const [t, f] = [useT(), useFormat()];
  const { invitation, recovery_address: recovery } = status;
  const [changed, since] = [date(status.password_ms), date(status.second_factor_ms)];
  const invited = invitation && (
    <Revocable
      name="invitation"
      text={t(invitationText(invitation), {
        address: invitation.sent_to ?? '',
        date: f.date(new Date(invitation.expires_ms)),
      })}
      revoke={() => call(api.DELETE('/accounts/{account}/invitation', of(account)))}
    />
  );
  const factor = since && (
    <Revocable
      name="factor"
      text={t('creds-factor-on-since', { date: f.date(since) })}
      revoke={() =>
        call(api.POST('/accounts/{account}/second-factor/reset', { ...of(account), body: {} }))
      }
    />
  );
  const address = recovery && (
    <Revocable
      name="recovery"
      text={recovery}
      revoke={() =>
        call(
          api.PUT('/accounts/{account}/recovery-address', {
            ...of(account),
            body: { address: null },
          }),
        )
      }
    />
  );
  return (
    <Details
      items={[
        !status.ldap && [
          t('creds-last-changed'),
          changed ? (
            <Time value={changed} />
          ) : (
            <Badge tone="warning">{t('creds-no-password')}</Badge>
          ),
        ],
        invited && [t('creds-invitation'), invited],
        [
          t('creds-factor'),
          factor ?? (
            <Muted>
              {t(status.second_factor_required ? 'creds-factor-due' : 'creds-factor-off')}
            </Muted>
          ),
        ],
        !status.ldap && [t('creds-recovery'), address || <Muted>{t('creds-recovery-none')}</Muted>],
      ]}
    />
  );
}

export default function PasswordPanel({ account }: AccountProps) {
  const t = useT();
  const query = useCredentials(account);
  const [open, setOpen] = useState<'password' | 'settings' | 'take-back'>();
  const close = () => setOpen(undefined);
  const actions = (
    <>
      {!query.data?.ldap && (
        <Button icon={KeyRound} onPress={() => setOpen('password')}>
          {t('creds-new-password')}
        </Button>
      )}
      <Button icon={Send} onPress={() => setOpen('settings')}>
        {t('creds-send-settings')}
      </Button>
      <Button icon={ShieldAlert} onPress={() => setOpen('take-back')}>
        {t('take-back')}
      </Button>
    </>
  );
  const require = (must_change: boolean) =>
    call(api.PATCH('/accounts/{account}/password', { ...of(account), body: { must_change } }));
  return (
    <Card title={t('creds-panel-title')} footer={actions}>
      <Loaded query={query}>
        {(status) => (
          <>
            {status.ldap && <LdapPassword account={account} state={status.ldap} />}
            <LinkProblem
              link={status.invitation}
              kind="invitation"
              action={<InviteAgain account={account} />}
            />
            <LinkProblem link={status.password_reset} kind="reset" />
            <Facts account={account} status={status} />
            {status.password_ms !== null && (
              <Switch
                label={t('creds-must-change')}
                value={status.must_change_password}
                onChange={require}
              />
            )}
            {open === 'password' && (
              <NewPassword account={account} status={status} onClose={close} />
            )}
            {open === 'settings' && (
              <SendSettings
                account={account}
                initial={status.recovery_address ?? ''}
                onClose={close}
              />
            )}
          </>
        )}
      </Loaded>
      {open === 'take-back' && (
        <TakeBack account={account} ldap={Boolean(query.data?.ldap)} onClose={close} />
      )}
    </Card>
  );
}
