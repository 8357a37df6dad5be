import { useAccess, useAccount, useIsOwner } from '@/app';
import { NoLogin, useLacksLogin } from '@/features/accounts/NoLogin';
import { BindingCard } from '@/features/oidc/BindingCard';
import HistoryPanel from '@/features/session/HistoryPanel';
import SessionsPanel from '@/features/session/SessionsPanel';
import TokensPanel from '@/features/session/TokensPanel';
import { useT } from '@/i18n';
import { Alert, Button, Loaded, Page, Stack, Tabs } from '@/ui';
import { AppPasswords } from './AppPasswords';
import type { AccountProps } from './fields';
import { PasskeysCard } from './Passkeys';
import { useCredentials } from './LinkMail';
import PasswordPanel from './PasswordPanel';
import { PasswordCard, RecoveryCard, SecondFactorCard } from './SignInCards';

function OwnSignIn({ account }: AccountProps) {
  const [t, access] = [useT(), useAccess()];
  const query = useCredentials(account);
  const show = (
    <Button small to={`${location.pathname}?tab=apps`}>
      {t('creds-app-title')}
    </Button>
  );
  return (
    <Loaded query={query}>
      {(status) => (
        <Stack>
          {status.second_factor_ms !== null && status.app_passwords === 0 && access.address && (
            <Alert tone="warning" action={show}>
              {t('creds-app-needed')}
            </Alert>
          )}
          <BindingCard account={account} />
          <PasswordCard account={account} status={status} />
          <PasskeysCard account={account} own />
          <SecondFactorCard account={account} status={status} />
          {!status.ldap && <RecoveryCard account={account} status={status} />}
        </Stack>
      )}
    </Loaded>
  );
}

export default function Security() {
  const [t, account, own] = [useT(), useAccount(), useIsOwner()];
  const { operator, domains, address } = useAccess();
  if (useLacksLogin()) return <NoLogin title={t('creds-security-title')} />;
  // Operators, administrators and delegates have a screen for their tokens.
  const tokens = { id: 'tokens', label: t('tokens-title'), content: <TokensPanel jmapOnly /> };
  const hasTokens = own && !operator && Boolean(address) && domains.length === 0;
  const signIn = own ? (
    <OwnSignIn account={account} />
  ) : (
    <Stack>
      <BindingCard account={account} />
      <PasswordPanel account={account} />
      <PasskeysCard account={account} own={false} />
    </Stack>
  );
  return (
    <Page
      title={t('creds-security-title')}
      help={t(own ? 'creds-security-help' : 'creds-security-help-other')}
    >
      <Tabs
        label={t('creds-security-title')}
        tabs={[
          { id: 'sign-in', label: t('creds-tab-sign-in'), content: signIn },
          {
            id: 'apps',
            label: t('creds-app-title'),
            content: <AppPasswords account={account} own={own} />,
          },
          ...(hasTokens ? [tokens] : []),
          {
            id: 'sessions',
            label: t('creds-tab-sessions'),
            content: <SessionsPanel account={account} />,
          },
          {
            id: 'history',
            label: t('creds-tab-history'),
            content: <HistoryPanel account={account} />,
          },
        ]}
      />
    </Page>
  );
}
