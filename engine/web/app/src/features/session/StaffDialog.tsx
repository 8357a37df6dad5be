import { useT } from '@/i18n';
import { Button, Dialog, Form, PasswordField, Row, Secret, TextField } from '@/ui';
import type { FormState } from '@/ui';
import type { ComponentProps, ReactNode } from 'react';

interface Login {
  username: string;
  real_name: string;
  password: string;
}

/** Asks for a new operator, reseller or support account, and then shows a generated password. */
export function StaffDialog(props: {
  title: string;
  form: ComponentProps<typeof Form>['form'] & Pick<FormState<Login>, 'field' | 'values'>;
  generated?: string;
  onClose: () => void;
  children?: ReactNode;
}) {
  const [t, { form, generated, onClose }] = [useT(), props];
  const name = form.values.username;
  return (
    <Dialog title={props.title} onClose={onClose}>
      {generated ? (
        <>
          <Secret label={t('operators-password-of', { name })} value={generated} />
          <Row>
            <Button variant="primary" onPress={onClose}>
              {t('done')}
            </Button>
          </Row>
        </>
      ) : (
        <Form form={form} submit={t('create')} onCancel={onClose}>
          <TextField
            {...form.field('username')}
            label={t('operators-username')}
            help={t('operators-username-help')}
            autoComplete="off"
            autoFocus
            required
          />
          <TextField {...form.field('real_name')} label={t('name')} />
          <PasswordField
            {...form.field('password')}
            label={t('sign-in-password')}
            help={t('operators-password-help')}
            autoComplete="new-password"
          />
          {props.children}
        </Form>
      )}
    </Dialog>
  );
}
