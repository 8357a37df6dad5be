// Tells the user of a sign-in link why the mail is closed, and offers to open it.

import { ensureRecentSignIn } from '@/api';
import { useT } from '@/i18n';
import { Alert, Button } from '@/ui';
import { useAccess } from './access';

export function LinkNotice() {
  const [t, access] = [useT(), useAccess()];
  if (access.sign_in_method !== 'link') return null;
  const confirm = (
    <Button small onPress={async () => (await ensureRecentSignIn()) && location.reload()}>
      {t('confirm-sign-in-title')}
    </Button>
  );
  return <Alert action={confirm}>{t('sign-in-link-notice')}</Alert>;
}
