// The passkeys of an account. Only its owner can add one.

import { api, call, useGet, type Schemas } from '@/api';
import { createPasskey, hasPasskeys } from '@/features/session/passkey';
import { useFormat, useT } from '@/i18n';
import {
  Button,
  Card,
  confirm,
  Details,
  Dialog,
  Form,
  Loaded,
  Muted,
  Row,
  TextField,
  toast,
  useForm,
} from '@/ui';
import { useState } from 'react';
import { CodeField, CurrentPassword, of, type AccountProps } from './fields';

type Passkey = Schemas['Passkey'];

const NAME_MAX = 100;

function Add(props: AccountProps & { names: string[]; onClose: () => void }) {
  const { account, names, onClose } = props;
  const t = useT();
  const { data: status } = useGet('/accounts/{account}/credentials', of(account));
  const form = useForm({
    initial: { name: '', current_password: '', code: '' },
    // The device keeps a passkey that the server refuses, so the name is checked before it is made.
    validate: ({ name }) => ({
      name: names.includes(name.trim()) && t('error-name-taken', { name: name.trim() }),
    }),
    fields: { 'name-taken': 'name', 'invalid-text': 'name' },
    async submit({ name, ...body }) {
      const request = api.POST('/accounts/{account}/passkeys/options', { ...of(account), body });
      const passkey = await createPasskey(await call(request, { refresh: false }));
      return call(
        api.POST('/accounts/{account}/passkeys', { ...of(account), body: { name, passkey } }),
      );
    },
    success: t('creds-passkey-added'),
    onDone: onClose,
  });
  return (
    <Dialog title={t('creds-passkey-add')} onClose={onClose}>
      <Form form={form} submit={t('creds-continue')} onCancel={onClose}>
        <TextField
          {...form.field('name')}
          label={t('name')}
          help={t('creds-passkey-name-help')}
          maxLength={NAME_MAX}
          autoComplete="off"
          autoFocus
          required
        />
        <CurrentPassword form={form} />
        {status?.second_factor_ms != null && <CodeField form={form} />}
      </Form>
    </Dialog>
  );
}

function Entry({ account, passkey }: AccountProps & { passkey: Passkey }) {
  const [t, f] = [useT(), useFormat()];
  const { id, name, host, created_ms, last_used_ms } = passkey;
  const remove = async () => {
    const question = {
      title: t('creds-passkey-remove', { name }),
      body: t('creds-passkey-remove-help'),
      action: t('creds-revoke'),
      danger: true,
    };
    if (!(await confirm(question))) return;
    const params = { path: { account, id } };
    await call(api.DELETE('/accounts/{account}/passkeys/{id}', { params }));
    toast(t('creds-passkey-removed'));
  };
  const date = f.date(new Date(last_used_ms ?? created_ms));
  return (
    <Row justify="between">
      <span>{t(last_used_ms ? 'creds-passkey-used' : 'creds-passkey-unused', { host, date })}</span>
      <Button small label={t('creds-passkey-revoke', { name })} onPress={remove}>
        {t('creds-revoke')}
      </Button>
    </Row>
  );
}

export function PasskeysCard({ account, own }: AccountProps & { own: boolean }) {
  const t = useT();
  const [open, setOpen] = useState(false);
  const query = useGet('/accounts/{account}/passkeys', of(account));
  const names = query.data?.items.map(({ name }) => name) ?? [];
  const add = own && hasPasskeys() && (
    <Button onPress={() => setOpen(true)}>{t('creds-passkey-add')}</Button>
  );
  return (
    <Card
      title={t('creds-passkeys')}
      description={t(own && !add ? 'creds-passkeys-unavailable' : 'creds-passkeys-help')}
      actions={add}
    >
      <Loaded query={query}>
        {({ items }) =>
          items.length === 0 ? (
            <Muted>{t('creds-passkeys-empty')}</Muted>
          ) : (
            <Details
              items={items.map((one) => [one.name, <Entry account={account} passkey={one} />])}
            />
          )
        }
      </Loaded>
      {open && <Add account={account} names={names} onClose={() => setOpen(false)} />}
    </Card>
  );
}
