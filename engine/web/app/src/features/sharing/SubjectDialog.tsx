// The content of `ShareDialog`: who has access to one thing, and the form that adds somebody.

import { path, useAccess } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Dialog, Link, Loaded } from '@/ui';
import { GrantForm } from './GrantForm';
import { keyOf, subjectOf, useGranteeName, useGrants, type Grant } from './grants';
import { GrantTable } from './GrantTable';
import type { ShareDialogProps } from './ShareDialog';

export default function SubjectDialog({ subject, title, onClose }: ShareDialogProps) {
  const [t, f, { account }] = [useT(), useFormat(), useAccess()];
  const [query, granteeName] = [useGrants(account), useGranteeName(account)];
  const show = ({ items }: { items: Grant[] }) => {
    const rows = items.filter((one) => keyOf(subjectOf(one)) === keyOf(subject));
    const wider = items.filter(({ kind }) => kind === 'mail' && subject.kind === 'folder');
    const list = f.list(wider.map(({ grantee }) => granteeName(grantee)));
    return (
      <>
        {rows.length > 0 && (
          <div className="share-present">
            <GrantTable account={account} rows={rows} mayGrant />
          </div>
        )}
        {wider.length > 0 && (
          <Alert>
            {t('share-through-mailbox', { list })}{' '}
            <Link to={path`/accounts/${account}/sharing`}>{t('share-manage')}</Link>
          </Alert>
        )}
        {rows.length + wider.length === 0 && <p>{t('share-nobody')}</p>}
      </>
    );
  };
  return (
    <Dialog title={t('share-heading', { name: title })} onClose={onClose}>
      <p className="muted">{t(`share-about-${subject.kind}`)}</p>
      <Loaded query={query}>{show}</Loaded>
      <GrantForm
        {...{ account, subject }}
        actions={<Button onPress={onClose}>{t('close')}</Button>}
      />
    </Dialog>
  );
}
