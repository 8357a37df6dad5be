// The parts of other screens that export an account, rename a domain, and move an account.

import { api, call, ensureRecentSignIn, urlOf } from '@/api';
import { path, useAccess, useAccount, useNavigate } from '@/app';
import { withWaiver } from '@/features/domains/waiver';
import { useT } from '@/i18n';
import { Button, Card, Form, Row, TextField, useForm } from '@/ui';
import { Download } from 'lucide-react';
import type { MouseEvent } from 'react';

const FORMATS = ['mbox', 'eml', 'maildir'] as const;

/** Follows a link once the sign-in is recent, because a download cannot ask for the password. */
async function confirmDownload(event: MouseEvent) {
  const link = (event.target as Element).closest('a');
  if (!link) return;
  event.preventDefault();
  if (await ensureRecentSignIn()) (link.cloneNode() as HTMLAnchorElement).click();
}

/** A download of an archive in each format. */
export function ExportLinks({ url }: { url: (format: (typeof FORMATS)[number]) => string }) {
  const t = useT();
  return (
    <div role="presentation" onClick={(event) => void confirmDownload(event)}>
      <Row>
        {FORMATS.map((format) => (
          <Button key={format} icon={Download} href={url(format)} download>
            {t(`mail-export-${format}`)}
          </Button>
        ))}
      </Row>
    </div>
  );
}

export function ExportCard() {
  const [t, account] = [useT(), useAccount()];
  const url = (format: (typeof FORMATS)[number]) =>
    urlOf('/accounts/{account}/messages/export', { path: { account }, query: { format } });
  return (
    <Card title={t('mail-export')} description={t('mail-export-help')}>
      <ExportLinks url={url} />
    </Card>
  );
}

export function RenameCard({ domain }: { domain: string }) {
  const [t, { operator }, navigate] = [useT(), useAccess(), useNavigate()];
  const form = useForm({
    initial: { name: '' },
    reset: true,
    submit: ({ name }) =>
      withWaiver(operator, (waive_proof) => {
        const body = { name, waive_proof };
        return call(api.POST('/domains/{domain}/rename', { params: { path: { domain } }, body }));
      }),
    success: t('domain-renamed'),
    onDone: (details) => navigate(path`/domains/${details.domain.name}`),
  });
  if (!operator) return null;
  return (
    <Card title={t('domain-rename')} description={t('domain-rename-help')}>
      <Form form={form} submit={t('domain-rename-action')}>
        <TextField {...form.field('name')} label={t('domain-new-name')} mono required />
      </Form>
    </Card>
  );
}

export function MoveCard({ account }: { account: string }) {
  const [t, { operator }, navigate] = [useT(), useAccess(), useNavigate()];
  const form = useForm({
    initial: { address: '' },
    reset: true,
    submit: (body) =>
      call(api.POST('/accounts/{account}/move', { params: { path: { account } }, body })),
    success: t('account-moved'),
    // The URL may have the old address.
    onDone: () => navigate(path`/accounts/${account}/administration`, { replace: true }),
  });
  if (!operator) return null;
  return (
    <Card title={t('account-move')} description={t('account-move-help')}>
      <Form form={form} submit={t('account-move-action')}>
        <TextField
          {...form.field('address')}
          label={t('account-new-address')}
          type="email"
          required
        />
      </Form>
    </Card>
  );
}
