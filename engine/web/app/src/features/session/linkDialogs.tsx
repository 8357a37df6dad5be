import { api, ApiError, call } from '@/api';
import { useT } from '@/i18n';
import { Dialog, Form, Muted, PasswordField, TextField, useForm } from '@/ui';
import { useState } from 'react';

interface Props {
  account: string;
  onClose: () => void;
}

export function LinkDialog({ account, onClose }: Props) {
  const t = useT();
  const [needsCode, setNeedsCode] = useState(false);
  const form = useForm({
    initial: { username: '', password: '', code: '' },
    submit: async (body) => {
      try {
        await call(api.POST('/accounts/{account}/links', { params: { path: { account } }, body }));
        return true;
      } catch (error) {
        if (needsCode || !(error instanceof ApiError && error.code === 'code-required'))
          throw error;
        setNeedsCode(true);
        return false;
      }
    },
    onDone: (linked) => linked && onClose(),
  });
  return (
    <Dialog title={t('links-add')} onClose={onClose}>
      <Muted>{t('links-add-help')}</Muted>
      <Form form={form} submit={t('links-link')} onCancel={onClose}>
        <TextField
          {...form.field('username')}
          label={t('sign-in-username')}
          autoComplete="off"
          autoFocus
          required
        />
        <PasswordField
          {...form.field('password')}
          label={t('links-password')}
          autoComplete="off"
          required
        />
        {needsCode && (
          <TextField
            {...form.field('code')}
            label={t('sign-in-code')}
            help={t('sign-in-choice-code-help')}
            autoComplete="one-time-code"
            autoFocus
            mono
          />
        )}
      </Form>
    </Dialog>
  );
}

export function SharedPasswordDialog({ account, onClose }: Props) {
  const t = useT();
  const form = useForm({
    initial: { current_password: '', password: '', again: '' },
    validate: (values) => ({
      again: values.again !== values.password && t('links-shared-differs'),
    }),
    submit: ({ current_password, password }) =>
      call(
        api.PUT('/accounts/{account}/shared-sign-in', {
          params: { path: { account } },
          body: { current_password, password },
        }),
      ),
    success: t('saved'),
    onDone: onClose,
  });
  return (
    <Dialog title={t('links-shared-title')} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <PasswordField
          {...form.field('current_password')}
          label={t('links-shared-current')}
          autoComplete="current-password"
          autoFocus
          required
        />
        <PasswordField
          {...form.field('password')}
          label={t('links-shared-password')}
          autoComplete="new-password"
          required
        />
        <PasswordField
          {...form.field('again')}
          label={t('links-shared-again')}
          autoComplete="new-password"
          required
        />
      </Form>
    </Dialog>
  );
}
