// How the owner of an account gets a password: by invitation, generated, or typed.

import { ApiError, type Schemas } from '@/api';
import { errorText, LANGUAGE_OPTIONS, useFormat, useT } from '@/i18n';
import {
  Alert,
  Checkbox,
  Muted,
  PasswordField,
  RadioGroup,
  Secret,
  Select,
  Stack,
  TextField,
  type FormState,
} from '@/ui';

const WAYS = ['invite', 'generate', 'type'] as const;

export const onboardingInitial = {
  access: 'invite' as (typeof WAYS)[number],
  password: '',
  send_to: '',
  language: '' as Schemas['PreferredLanguage'] | '',
  must_change: true,
  welcome: true,
};
type Values = typeof onboardingInitial;

/** The members `password` and `onboarding` of a request that creates an account. */
export function onboardingBody({
  access,
  password,
  send_to,
  must_change,
  welcome,
  language,
}: Values) {
  const invite = access === 'invite';
  return {
    ...(access === 'type' ? { password } : {}),
    onboarding: {
      invite,
      welcome,
      language: language || null,
      send_to: (invite && send_to.trim()) || null,
      must_change_password: !invite && must_change,
    },
  };
}

/**
 * With `existing`, the fields are for an account that exists already. With `withDomain`, the form has a
 * field for the language of the domain, which the account follows.
 */
export function OnboardingFields({
  form,
  existing,
  withDomain,
}: {
  form: Pick<FormState<Values>, 'field' | 'values'>;
  existing?: boolean;
  withDomain?: boolean;
}) {
  const t = useT();
  const { access } = form.values;
  const options = WAYS.map((value) => ({
    value,
    label: t(`creds-way-${value}`),
    help: t(`creds-way-${value}-help`),
  }));
  return (
    <>
      <RadioGroup {...form.field('access')} label={t('creds-way')} options={options} />
      {access === 'invite' && (
        <TextField
          {...form.field('send_to')}
          label={t('creds-invite-to')}
          help={t('creds-invite-to-help')}
          type="email"
          autoComplete="off"
        />
      )}
      {access === 'type' && (
        <PasswordField
          {...form.field('password')}
          label={t('creds-new-password')}
          help={t('creds-password-rules')}
          autoComplete="new-password"
          required
        />
      )}
      {access !== 'invite' && (
        <Checkbox {...form.field('must_change')} label={t('creds-must-change')} />
      )}
      {!existing && <Checkbox {...form.field('welcome')} label={t('creds-welcome')} />}
      {!existing && !withDomain && (
        <Select
          {...form.field('language')}
          label={t('language')}
          options={[{ value: '', label: t('creds-language-default') }, ...LANGUAGE_OPTIONS]}
        />
      )}
    </>
  );
}

/** Shows what the administrator must hand over, and which mail was sent. */
export function OnboardingOutcome(props: {
  password?: string | null;
  result?: Partial<Schemas['OnboardingResult']> | null;
}) {
  const [t, f] = [useT(), useFormat()];
  const { invitation_url, expires_ms, sent_to = [], error } = props.result ?? {};
  return (
    <Stack>
      {error && (
        <Alert tone="warning" title={t('creds-mail-failed')}>
          {errorText(new ApiError(422, { code: error }))}
        </Alert>
      )}
      {props.password && <Secret label={t('creds-password')} value={props.password} />}
      {invitation_url && <Secret label={t('creds-invitation-link')} value={invitation_url} />}
      {sent_to.length > 0 && (
        <Alert tone="success">{t('creds-mail-sent', { addresses: f.list(sent_to) })}</Alert>
      )}
      {expires_ms && (
        <Muted>{t('creds-invitation-until', { date: f.dateTime(new Date(expires_ms)) })}</Muted>
      )}
    </Stack>
  );
}
