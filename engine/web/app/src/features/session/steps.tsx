// The steps of a sign-in, shared by the sign-in page and the dialog that signs in again.

import { api, ApiError, call, type Schemas } from '@/api';
import { signOut } from '@/app';
import { SingleSignOn } from '@/features/oidc/buttons';
import { useT } from '@/i18n';
import {
  Button,
  Checkbox,
  Form,
  Link,
  Muted,
  PasswordField,
  RadioGroup,
  Row,
  TextField,
  useForm,
} from '@/ui';
import { lazy, useEffect, useState, type ReactNode } from 'react';
import { PasskeyButton } from './passkey';
import './session.css';

export type Status = Schemas['SignInStatus'];

const RequiredPassword = lazy(() => import('@/features/creds/RequiredPassword'));
const RequiredSecondFactor = lazy(() => import('@/features/creds/RequiredSecondFactor'));

/** Nothing on the screen can be read again before the sign-in is complete. */
const quiet = { refresh: false };

const chooseAccount = (account: string, code?: string) =>
  call(api.POST('/session/account', { body: { account, code } }), quiet);

/** The browser's session, or null. A failure shows when the user tries to sign in. */
const readStatus = () => call(api.GET('/session')).catch(() => null);

interface StepProps {
  onStatus: (status: Status, password?: string) => unknown;
}

function PasswordStep(props: StepProps & { name?: string; next?: string; onVouched?: () => void }) {
  const [t, { name, next, onStatus, onVouched }] = [useT(), props];
  const form = useForm({
    initial: { username: name ?? '', password: '', remember: false },
    submit: async (body) =>
      onStatus(await call(api.POST('/session', { body }), quiet), body.password),
    guard: false,
  });
  const { username, remember } = form.values;
  const withPasskey = async (passkey: Schemas['PasskeyAnswer']) =>
    onStatus(await call(api.POST('/session/passkey', { body: { passkey, remember } }), quiet));
  const withPassword = (
    <Form form={form} submit={t('sign-in-title')}>
      <TextField
        {...form.field('username')}
        label={t('sign-in-username')}
        autoComplete="username"
        autoFocus={!name}
        required
      />
      <PasswordField
        {...form.field('password')}
        label={t('sign-in-password')}
        autoComplete="current-password"
        autoFocus={Boolean(name)}
        required
      />
      <Row justify="between">
        <Checkbox {...form.field('remember')} label={t('sign-in-remember')} />
        {!name && <Link to="/forgot">{t('sign-in-forgot')}</Link>}
      </Row>
    </Form>
  );
  return (
    <div className="stack sign-in-ways">
      {withPassword}
      <div className="sign-in-others">
        <Muted>{t('sign-in-or')}</Muted>
        <PasskeyButton onSigned={withPasskey} />
        <SingleSignOn username={username} next={next} remember={remember} onDone={onVouched} />
      </div>
    </div>
  );
}

function CodeStep({ onStatus }: StepProps) {
  const t = useT();
  const [recovery, setRecovery] = useState(false);
  const form = useForm({
    initial: { code: '' },
    submit: async (body) =>
      onStatus(await call(api.POST('/session/second-factor', { body }), quiet)),
    guard: false,
  });
  const other = (
    <Button variant="ghost" onPress={() => setRecovery(!recovery)}>
      {t(recovery ? 'sign-in-use-app' : 'sign-in-use-recovery')}
    </Button>
  );
  return (
    <Form form={form} submit={t('sign-in-continue')} actions={other}>
      <TextField
        key={String(recovery)}
        {...form.field('code')}
        label={t(recovery ? 'sign-in-recovery-code' : 'sign-in-code')}
        help={t(recovery ? 'sign-in-recovery-help' : 'sign-in-code-help')}
        inputMode={recovery ? 'text' : 'numeric'}
        autoComplete="one-time-code"
        autoFocus
        required
        mono
      />
    </Form>
  );
}

function ChoiceStep({ status, wanted, onStatus }: StepProps & { status: Status; wanted?: string }) {
  const t = useT();
  const { accounts } = status;
  const form = useForm({
    initial: {
      account: (accounts.find((one) => one.username === wanted) ?? accounts[0]).username,
      code: '',
    },
    submit: async ({ account, code }) => onStatus(await chooseAccount(account, code)),
    guard: false,
  });
  const options = accounts.map((one) => ({
    value: one.username,
    label: one.address ?? one.username,
    help: one.real_name || undefined,
  }));
  return (
    <Form form={form} submit={t('sign-in-continue')}>
      <RadioGroup {...form.field('account')} label={t('account')} options={options} />
      {accounts.some((one) => one.username === form.values.account && one.needs_code) && (
        <TextField
          {...form.field('code')}
          label={t('sign-in-code')}
          help={t('sign-in-choice-code-help')}
          autoComplete="one-time-code"
          required
          mono
        />
      )}
    </Form>
  );
}

interface Step {
  /** The state of the session, or `password` if there is none. */
  name: string;
  content: ReactNode;
  /** A button that gives up the sign-in. */
  abandon?: ReactNode;
}

/**
 * Leads through a sign-in, from wherever the browser's session stands. `wanted` is the account to
 * end up in, if the session can switch to it. Returns nothing while the session is being read.
 */
export function useSignIn(options: {
  wanted?: string;
  /** The path to return to from an identity provider. */
  next?: string;
  /** Whether the page must stay, so that an identity provider opens in another tab. */
  stays?: boolean;
  onDone: (status: Status) => void;
}): Step | undefined {
  const t = useT();
  const [status, setStatus] = useState<Status | null>();
  const [password, setPassword] = useState<string>();
  const [wanted, setWanted] = useState(options.wanted);

  const advance = async (next: Status | null, typed?: string, target = wanted): Promise<void> => {
    if (typed) setPassword(typed);
    const canSwitch = next?.state === 'active' || next?.state === 'account-choice-due';
    const isThere = next?.state === 'active' && next.username === target;
    const other = canSwitch && !isThere && next.accounts.find((one) => one.username === target);
    if (other && !other.needs_code) return advance(await chooseAccount(other.username), '', '');
    if (next?.state === 'active' && !other) return options.onDone(next);
    setStatus(next);
  };
  const reread = () =>
    readStatus()
      .then(advance)
      .catch((error: unknown) => {
        if (!(error instanceof ApiError)) throw error;
        setStatus(null);
      });
  useEffect(() => void reread(), []);
  // A step that is not finished in time leads back to the password.
  useEffect(() => {
    if (status?.state !== 'second-factor-due' && status?.state !== 'account-choice-due') return;
    const timer = setInterval(() => void readStatus().then((now) => now ?? setStatus(null)), 30000);
    return () => clearInterval(timer);
  }, [status]);

  if (status === undefined) return undefined;
  if (status === null) {
    const content = (
      <PasswordStep
        name={options.wanted}
        next={options.next}
        onStatus={advance}
        onVouched={options.stays ? reread : undefined}
      />
    );
    return { name: 'password', content };
  }
  const duty = { account: status.username, password: status.direct ? password : undefined };
  const changed = (typed?: string) => {
    setPassword(typed);
    void reread();
  };
  const chosen = (next: Status) => {
    setWanted(undefined);
    setPassword(undefined);
    return advance(next, '', '');
  };
  const choice = <ChoiceStep status={status} wanted={wanted} onStatus={chosen} />;
  const content = {
    active: choice,
    'account-choice-due': choice,
    'second-factor-due': <CodeStep onStatus={advance} />,
    'must-change-password': <RequiredPassword {...duty} onDone={changed} />,
    'must-set-up-second-factor': <RequiredSecondFactor {...duty} onDone={changed} />,
  }[status.state];
  const abandon =
    status.state === 'active' ? (
      <Button variant="ghost" to="/">
        {t('cancel')}
      </Button>
    ) : (
      <Button variant="ghost" onPress={signOut}>
        {t('sign-in-other')}
      </Button>
    );
  return {
    name: status.state === 'active' ? 'account-choice-due' : status.state,
    content,
    abandon,
  };
}
