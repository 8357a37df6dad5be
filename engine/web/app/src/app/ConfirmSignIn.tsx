import { confirmSession } from '@/api';
import { ConfirmWithProvider } from '@/features/oidc/buttons';
import { PasskeyButton } from '@/features/session/passkey';
import { useT } from '@/i18n';
import { Dialog, Form, PasswordField, useForm } from '@/ui';
import { knownAccess, readAccess } from './access';

/** Asks for a credential above the screen, because a request needs a recent sign-in. */
export default function ConfirmSignIn({ onDone }: { onDone: (confirmed: boolean) => void }) {
  const t = useT();
  const method = knownAccess.use()?.sign_in_method;
  const cancel = () => onDone(false);
  const done = () => {
    // The session of a sign-in link has become an ordinary one.
    if (method === 'link') void readAccess();
    onDone(true);
  };
  const form = useForm({
    initial: { password: '' },
    guard: false,
    submit: confirmSession,
    onDone: done,
  });
  if (method === 'openid') {
    return (
      <Dialog title={t('confirm-sign-in-title')} onClose={cancel}>
        <p>{t('confirm-sign-in-provider-help')}</p>
        <ConfirmWithProvider onDone={done} />
      </Dialog>
    );
  }
  const passkey = <PasskeyButton onSigned={(passkey) => confirmSession({ passkey }).then(done)} />;
  return (
    <Dialog title={t('confirm-sign-in-title')} onClose={cancel}>
      <p>{t('confirm-sign-in-help')}</p>
      <Form form={form} submit={t('confirm-sign-in')} onCancel={cancel} actions={passkey}>
        <PasswordField
          {...form.field('password')}
          label={t('confirm-sign-in-password')}
          autoFocus
          required
        />
      </Form>
      {method === 'link' && <ConfirmWithProvider onDone={done} />}
    </Dialog>
  );
}
