import { api, ApiError, call } from '@/api';
import { useT } from '@/i18n';
import { Dialog, FileField, Form, TextField, useForm } from '@/ui';

export function RequestDialog({ onClose }: { onClose: () => void }) {
  const t = useT();
  const form = useForm({
    initial: { name: '' },
    submit: ({ name }) => call(api.POST('/certificate-requests', { body: { name: name.trim() } })),
    fields: { 'unknown-certificate': 'name', 'unknown-domain': 'name' },
    success: t('certificates-requested'),
    onDone: onClose,
  });
  return (
    <Dialog title={t('certificates-request')} onClose={onClose}>
      <Form form={form} submit={t('certificates-request-submit')} onCancel={onClose}>
        <TextField
          {...form.field('name')}
          label={t('certificates-name')}
          help={t('certificates-name-help')}
          required
          autoFocus
        />
      </Form>
    </Dialog>
  );
}

export function UploadDialog({ onClose }: { onClose: () => void }) {
  const t = useT();
  const form = useForm({
    initial: { chain: null as File | null, key: null as File | null },
    async submit({ chain, key }) {
      const body = { chain: (await chain?.text()) ?? '', key: (await key?.text()) ?? '' };
      await call(api.POST('/certificates', { body })).catch((error: unknown) => {
        if (!(error instanceof ApiError && error.field === 'certificate')) throw error;
        throw new ApiError(error.status, { code: 'unusable-certificate', field: 'chain' });
      });
    },
    success: t('certificates-uploaded'),
    onDone: onClose,
  });
  return (
    <Dialog title={t('certificates-upload')} onClose={onClose}>
      <Form form={form} submit={t('certificates-upload-submit')} onCancel={onClose}>
        <FileField
          {...form.field('chain')}
          label={t('certificates-chain')}
          help={t('certificates-chain-help')}
          required
        />
        <FileField
          {...form.field('key')}
          label={t('certificates-key')}
          help={t('certificates-key-help')}
          required
        />
      </Form>
    </Dialog>
  );
}
