import { Resellers } from '@/features/customers/Resellers';
import { useT } from '@/i18n';
import { Button, Card, Page, Tabs } from '@/ui';
import { ShieldCheck } from 'lucide-react';
import { Blocks } from './Blocks';
import { Operators } from './Operators';
import { SessionTable } from './SessionTable';
import TokensPanel from './TokensPanel';

export default function Access() {
  const t = useT();
  const sessions = (
    <Card flush description={t('sessions-all-help')}>
      <SessionTable />
    </Card>
  );
  return (
    <Page
      title={t('access-title')}
      help={t('access-help')}
      actions={
        <Button icon={ShieldCheck} to="/operator/security">
          {t('access-second-factor')}
        </Button>
      }
    >
      <Tabs
        label={t('access-title')}
        tabs={[
          { id: 'operators', label: t('operators-title'), content: <Operators kind="operators" /> },
          { id: 'resellers', label: t('resellers-title'), content: <Resellers /> },
          {
            id: 'support',
            label: t('support-accounts-title'),
            content: <Operators kind="support-accounts" />,
          },
          { id: 'sessions', label: t('sessions-title'), content: sessions },
          { id: 'blocks', label: t('blocks-title'), content: <Blocks /> },
          { id: 'tokens', label: t('tokens-title'), content: <TokensPanel /> },
        ]}
      />
    </Page>
  );
}
