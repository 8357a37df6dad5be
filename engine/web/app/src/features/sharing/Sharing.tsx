import { useAccount } from '@/app';
import { useT } from '@/i18n';
import { Page } from '@/ui';
import { Received } from './Received';
import { SharingPanel } from './SharingPanel';

export default function Sharing() {
  const [t, account] = [useT(), useAccount()];
  return (
    <Page title={t('share-title')} help={t('share-help')}>
      <SharingPanel account={account} />
      <Received account={account} />
    </Page>
  );
}
