import { api, call, useGet } from '@/api';
import { useT } from '@/i18n';
import {
  Alert,
  Button,
  Card,
  Code,
  Details,
  Form,
  Muted,
  Stack,
  TextField,
  Time,
  confirm,
  useForm,
} from '@/ui';

const BINDING = '/accounts/{account}/oidc';

/** The identity that may sign in as an account. It is absent where single sign-on plays no part. */
export function BindingCard({ account }: { account: string }) {
  const [t, at] = [useT(), { params: { path: { account } } }];
  const { data } = useGet(BINDING, at);
  const form = useForm({
    initial: { subject: '' },
    submit: (body) => call(api.PUT(BINDING, { ...at, body })),
    success: t('saved'),
    reset: true,
  });
  if (!data || (!data.provider && !data.binding)) return null;
  const { provider, binding } = data;
  const unbind = async () => {
    const question = { title: t('oidc-unbind'), body: t('oidc-unbind-body'), action: t('remove') };
    if (await confirm({ ...question, danger: true })) await call(api.DELETE(BINDING, at));
  };
  return (
    <Card
      title={t('oidc-title')}
      description={provider && t('oidc-binding-help', { name: provider })}
      actions={binding && data.may_unbind && <Button onPress={unbind}>{t('oidc-unbind')}</Button>}
    >
      <Stack>
        {data.required && <Alert>{t('oidc-binding-required')}</Alert>}
        {binding && !binding.active && <Alert tone="warning">{t('oidc-binding-inactive')}</Alert>}
        {binding && (
          <Details
            items={[
              [t('oidc-field-issuer'), <Code>{binding.issuer}</Code>],
              [t('oidc-subject'), <Code>{binding.subject}</Code>],
              [t('oidc-bound'), <Time value={new Date(binding.created_ms)} />],
            ]}
          />
        )}
        {provider && !binding?.active && (
          <Muted>{t(data.binds_by_address ? 'oidc-unbound' : 'oidc-unbound-staff')}</Muted>
        )}
        {data.may_bind && !binding?.active && (
          <Form form={form} submit={t('oidc-bind')}>
            <TextField
              {...form.field('subject')}
              label={t('oidc-subject')}
              help={t('oidc-subject-help')}
              autoComplete="off"
              required
              mono
            />
          </Form>
        )}
      </Stack>
    </Card>
  );
}
