import { confirmSession } from '@/api';
import { useT } from '@/i18n';
import { Dialog, Form, PasswordField, useForm } from '@/ui';

/** Asks for the password above the screen, because a request needs a recent sign-in. */
export default function ConfirmSignIn({ onDone }: { onDone: (confirmed: boolean) => void }) {
  const t = useT();
  const cancel = () => onDone(false);
  const form = useForm({
    initial: { password: '' },
    guard: false,
    submit: confirmSession,
    onDone: () => onDone(true),
  });
  return (
    <Dialog title={t('confirm-sign-in-title')} onClose={cancel}>
      <p>{t('confirm-sign-in-help')}</p>
      <Form form={form} submit={t('confirm-sign-in')} onCancel={cancel}>
        <PasswordField
          {...form.field('password')}
          label={t('confirm-sign-in-password')}
          autoFocus
          required
        />
      </Form>
    </Dialog>
  );
}
