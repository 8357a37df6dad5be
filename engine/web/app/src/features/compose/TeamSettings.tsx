// The settings of a team mailbox, as one of its members has them.

import { path, useAccess } from '@/app';
import { useT } from '@/i18n';
import { sharedAccounts } from '@/jmap';
import { Button, Card, Page, Row } from '@/ui';
import { Users } from 'lucide-react';
import { Identities } from './Identities';

/** The screens of the account, with their titles. */
const SCREENS = [
  ['rules', 'mail-settings-rules'],
  ['auto-replies', 'mail-settings-away'],
  ['spam', 'filter-account-title'],
  ['quarantine', 'quarantine-title'],
  ['restore', 'past-title'],
] as const;

export function TeamSettings({ account, address }: { account: string; address: string }) {
  const [t, { permissions }] = [useT(), useAccess()];
  return (
    <Page title={t('mail-settings-team-title', { address })} help={t('mail-settings-team-help')}>
      {permissions.manager && (
        <Row>
          {SCREENS.map(([screen, title]) => (
            <Button key={screen} to={path`/accounts/${address}/${screen}`}>
              {t(title)}
            </Button>
          ))}
        </Row>
      )}
      <Identities account={account} />
    </Page>
  );
}

/** Leads from the user's own settings to those of each team. */
export function Teams() {
  const t = useT();
  const teams = [...(sharedAccounts.use() ?? [])].filter(([, { isTeam }]) => isTeam);
  if (teams.length === 0) return null;
  return (
    <Card title={t('mail-settings-teams')}>
      <Row>
        {teams.map(([account, { name }]) => (
          <Button key={account} icon={Users} to={`/webmail/settings?team=${account}`}>
            {name}
          </Button>
        ))}
      </Row>
    </Card>
  );
}
