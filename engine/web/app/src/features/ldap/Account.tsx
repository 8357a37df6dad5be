// What the credentials of an account show in the place of a password that an LDAP server checks.

import { api, call, type Schemas } from '@/api';
import { useT } from '@/i18n';
import { Alert, Button, confirm, toast } from '@/ui';

export function LdapPassword(props: { account: string; state: Schemas['LdapAccountState'] }) {
  const [t, { account, state }] = [useT(), props];
  const release = async () => {
    const action = t('ldap-release');
    if (!(await confirm({ title: action, body: t('ldap-release-body'), action }))) return;
    await call(api.DELETE('/accounts/{account}/ldap', { params: { path: { account } } }));
    toast(t('saved'));
  };
  const action = (
    <Button small onPress={release}>
      {t('ldap-release')}
    </Button>
  );
  return (
    <Alert tone={state === 'left' ? 'warning' : 'info'} action={action}>
      {t(`ldap-account-${state}`)}
    </Alert>
  );
}
