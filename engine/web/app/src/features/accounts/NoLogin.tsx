// What a team mailbox or a room has in the place of the screens of a login.

import { useGet } from '@/api';
import { path, useAccount, useIsOwner } from '@/app';
import { useT } from '@/i18n';
import { Alert, Link, Page } from '@/ui';

/** Whether the account of the screen is known to be a team mailbox or a room. */
export function useLacksLogin() {
  const params = { path: { account: useAccount() } };
  const { data } = useGet('/accounts/{account}', { params }, { enabled: !useIsOwner() });
  return data !== undefined && data.kind !== 'person';
}

export function NoLogin({ title }: { title: string }) {
  const t = useT();
  const account = useAccount();
  return (
    <Page title={title} help={t('team-no-login')}>
      <Alert>
        <Link to={path`/accounts/${account}/administration`}>{t('team-manage')}</Link>
      </Alert>
    </Page>
  );
}
