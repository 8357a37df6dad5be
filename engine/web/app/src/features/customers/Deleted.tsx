import { DeletedDomains } from '@/features/domains/deletedLists';
import { useT } from '@/i18n';
import { Page } from '@/ui';

/** The deleted domains of a reseller's customers. */
export default function Deleted() {
  const t = useT();
  return (
    <Page title={t('customers-deleted')} help={t('customers-deleted-help')}>
      <DeletedDomains />
    </Page>
  );
}
