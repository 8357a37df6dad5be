// What a user sees of their own password, second factor and recovery address.

import { api, call, refresh } from '@/api';
import { useAccess } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  Checkbox,
  Details,
  Dialog,
  Form,
  Muted,
  TextField,
  Time,
  useForm,
} from '@/ui';
import { useState } from 'react';
import { Enrolment, RecoveryCodes } from './Enrolment';
import {
  checkRepeated,
  CurrentPassword,
  date,
  LoginHint,
  newPassword,
  NewPasswordFields,
  of,
  PASSWORD_ERRORS,
  PasswordDialog,
  type AccountProps,
  type StatusProps,
} from './fields';
import { LinkProblem } from './LinkMail';

/** With this many recovery codes or fewer, the card warns. */
const FEW_CODES = 3;

type DialogProps = AccountProps & { onClose: () => void };

function ChangePassword({ account, onClose }: DialogProps) {
  const [t, access] = [useT(), useAccess()];
  const form = useForm({
    initial: { ...newPassword, current_password: '', revoke: true },
    validate: checkRepeated,
    fields: PASSWORD_ERRORS,
    submit: ({ password, current_password, revoke }) =>
      call(
        api.PUT('/accounts/{account}/password', {
          ...of(account),
          body: { password, current_password, keep_credentials: !revoke },
        }),
      ),
    success: t('creds-password-changed'),
    onDone: onClose,
  });
  return (
    <Dialog title={t('creds-change-password')} onClose={onClose}>
      <p>{t('creds-change-password-help')}</p>
      <Form form={form} submit={t('creds-change-password')} onCancel={onClose}>
        <LoginHint login={access.address ?? account} />
        <CurrentPassword form={form} autoFocus />
        <NewPasswordFields form={form} />
        <Checkbox {...form.field('revoke')} label={t('creds-revoke-others')} />
      </Form>
    </Dialog>
  );
}

export function PasswordCard({ account, status }: StatusProps) {
  const t = useT();
  const [open, setOpen] = useState(false);
  const permitted = useAccess().permissions.change_password;
  if (status.ldap) return <Card title={t('creds-password')} description={t('ldap-own-password')} />;
  return (
    <Card
      title={t('creds-password')}
      description={permitted ? undefined : t('creds-password-not-permitted')}
      actions={
        permitted && <Button onPress={() => setOpen(true)}>{t('creds-change-password')}</Button>
      }
    >
      <Details items={[[t('creds-last-changed'), <Time value={date(status.password_ms)} />]]} />
      {open && <ChangePassword account={account} onClose={() => setOpen(false)} />}
    </Card>
  );
}

export function SecondFactorCard({ account, status }: StatusProps) {
  const [t, f] = [useT(), useFormat()];
  const [open, setOpen] = useState<'enable' | 'codes' | 'disable'>();
  const [codes, setCodes] = useState<string[]>();
  const close = () => setOpen(undefined);
  const since = date(status.second_factor_ms);
  const enabled = (fresh: string[]) => {
    close();
    setCodes(fresh);
    void refresh();
  };
  const actions = since ? (
    <>
      <Button onPress={() => setOpen('codes')}>{t('creds-codes-replace')}</Button>
      <Button onPress={() => setOpen('disable')}>{t('creds-factor-disable')}</Button>
    </>
  ) : (
    <Button variant="primary" onPress={() => setOpen('enable')}>
      {t('creds-factor-set-up')}
    </Button>
  );
  const state = since ? (
    <Badge tone="success">{t('creds-factor-on-since', { date: f.date(since) })}</Badge>
  ) : (
    <Badge>{t('creds-factor-off')}</Badge>
  );
  return (
    <Card title={t('creds-factor')} description={t('creds-factor-help')} actions={actions}>
      <Details
        items={[
          [t('state'), state],
          since && [t('creds-codes'), t('creds-codes-left', { count: status.recovery_codes })],
        ]}
      />
      {since && status.recovery_codes <= FEW_CODES && (
        <Alert tone="warning">{t('creds-codes-few')}</Alert>
      )}
      {open === 'enable' && (
        <Dialog title={t('creds-factor-set-up-title')} onClose={close}>
          <Enrolment account={account} onDone={enabled} onCancel={close} />
        </Dialog>
      )}
      {open === 'codes' && (
        <PasswordDialog
          title={t('creds-codes-replace')}
          action={t('creds-codes-replace-action')}
          withCode
          submit={async (body) =>
            setCodes(
              (
                await call(
                  api.POST('/accounts/{account}/second-factor/recovery-codes', {
                    ...of(account),
                    body,
                  }),
                )
              ).recovery_codes,
            )
          }
          onClose={close}
        >
          {t('creds-codes-replace-help')}
        </PasswordDialog>
      )}
      {open === 'disable' && (
        <PasswordDialog
          title={t('creds-factor-disable-title')}
          action={t('creds-factor-disable')}
          withCode
          submit={async (body) => {
            const again = status.second_factor_required;
            await call(
              api.POST('/accounts/{account}/second-factor/reset', { ...of(account), body }),
              { refresh: !again },
            );
            if (again) location.replace('/sign-in');
          }}
          success={t('creds-factor-disabled')}
          onClose={close}
        >
          {t(
            status.second_factor_required
              ? 'creds-factor-disable-required'
              : 'creds-factor-disable-help',
          )}
        </PasswordDialog>
      )}
      {codes && (
        <Dialog title={t('creds-codes')}>
          <RecoveryCodes account={account} codes={codes} onDone={() => setCodes(undefined)} />
        </Dialog>
      )}
    </Card>
  );
}

function ChangeRecoveryAddress({ account, initial, onClose }: DialogProps & { initial: string }) {
  const t = useT();
  const form = useForm({
    initial: { address: initial, current_password: '' },
    submit: (body) =>
      call(api.PUT('/accounts/{account}/recovery-address', { ...of(account), body })),
    onDone: onClose,
  });
  return (
    <Dialog title={t('creds-recovery')} onClose={onClose}>
      <Form form={form} submit={t('creds-recovery-send')} onCancel={onClose}>
        <TextField
          {...form.field('address')}
          label={t('address')}
          help={t('creds-recovery-field-help')}
          type="email"
          autoFocus
          required
        />
        <CurrentPassword form={form} />
      </Form>
    </Dialog>
  );
}

export function RecoveryCard({ account, status }: StatusProps) {
  const [t, f] = [useT(), useFormat()];
  const [open, setOpen] = useState<'change' | 'remove'>();
  const close = () => setOpen(undefined);
  const { recovery_address: address, pending_recovery_address: pending } = status;
  const actions = (
    <>
      <Button onPress={() => setOpen('change')}>
        {t(address || pending ? 'creds-recovery-change' : 'creds-recovery-add')}
      </Button>
      {(address || pending) && <Button onPress={() => setOpen('remove')}>{t('remove')}</Button>}
    </>
  );
  return (
    <Card title={t('creds-recovery')} description={t('creds-recovery-help')} actions={actions}>
      <Details
        items={[
          [t('creds-recovery-confirmed'), address ?? <Muted>{t('creds-recovery-none')}</Muted>],
        ]}
      />
      <LinkProblem
        link={pending}
        kind="confirmation"
        action={
          <Button small onPress={() => setOpen('change')}>
            {t('creds-send-again')}
          </Button>
        }
      />
      <LinkProblem link={status.password_reset} kind="reset" />
      {pending && !pending.delivery?.problem && (
        <Alert>
          {t('creds-recovery-pending', {
            address: pending.sent_to ?? '',
            date: f.dateTime(new Date(pending.expires_ms)),
          })}
        </Alert>
      )}
      {open === 'change' && (
        <ChangeRecoveryAddress account={account} initial={pending?.sent_to ?? ''} onClose={close} />
      )}
      {open === 'remove' && (
        <PasswordDialog
          title={t('creds-recovery-remove')}
          action={t('remove')}
          submit={(body) =>
            call(
              api.PUT('/accounts/{account}/recovery-address', {
                ...of(account),
                body: { ...body, address: null },
              }),
            )
          }
          success={t('creds-recovery-removed')}
          onClose={close}
        >
          {t('creds-recovery-remove-help')}
        </PasswordDialog>
      )}
    </Card>
  );
}
