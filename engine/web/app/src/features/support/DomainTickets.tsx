import { api, call } from '@/api';
import { useDomain } from '@/app';
import { useT } from '@/i18n';
import { Page } from '@/ui';
import { TicketTable } from './TicketTable';

export default function DomainTickets() {
  const t = useT();
  const domain = useDomain();
  return (
    <Page title={t('support-tickets')} help={t('support-domain-help')}>
      <TicketTable
        scope={domain}
        showAccount
        load={(query) =>
          call(api.GET('/domains/{domain}/tickets', { params: { path: { domain }, query } }))
        }
        empty={t('support-empty-domain')}
      />
    </Page>
  );
}
