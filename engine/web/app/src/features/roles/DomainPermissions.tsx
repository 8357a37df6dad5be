import { useDomain } from '@/app';
import { useT } from '@/i18n';
import { Page } from '@/ui';
import AdministratorsPanel from './AdministratorsPanel';
import DefaultPermissionsPanel from './DefaultPermissionsPanel';

export default function DomainPermissions() {
  const [t, domain] = [useT(), useDomain()];
  return (
    <Page title={t('permissions-title')} help={t('permissions-page-help')}>
      <DefaultPermissionsPanel domain={domain} />
      <AdministratorsPanel domain={domain} />
    </Page>
  );
}
