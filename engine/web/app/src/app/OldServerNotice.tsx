// Tells, on the screens of an account, that the old server of its domain still serves it.

import { useGet } from '@/api';
import { useT } from '@/i18n';
import { Alert } from '@/ui';
import { isOwner, useAccess } from './access';
import { useParams } from './url';

function Notice() {
  const t = useT();
  return <Alert tone="warning">{t('on-old-server')}</Alert>;
}

function OfAnother({ account }: { account: string }) {
  const { data } = useGet('/accounts/{account}/access', { params: { path: { account } } });
  return data?.on_old_server ? <Notice /> : null;
}

export function OldServerNotice() {
  const [access, params] = [useAccess(), useParams()];
  if (!params.account) return null;
  if (!isOwner(access, params)) return <OfAnother account={params.account} />;
  return access.on_old_server ? <Notice /> : null;
}
