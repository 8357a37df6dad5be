import { useT } from '@/i18n';
import { Page } from '@/ui';
import TokensPanel from './TokensPanel';

export default function Tokens() {
  const t = useT();
  return (
    <Page title={t('tokens-title')} help={t('tokens-help')}>
      <TokensPanel />
    </Page>
  );
}
