// What the services `filter` and `antivirus` of an account really do on this server.

import { useGet, type Schemas } from '@/api';
import { useT } from '@/i18n';

/**
 * Returns a function that gives the props to put on top of those of a service's switch. A service that
 * cannot act is shown as off, with the reason, whatever the account has chosen.
 */
export function useProtection(account: string) {
  const t = useT();
  const policy = useGet('/accounts/{account}/filter', { params: { path: { account } } });
  const inert = { value: false, disabled: true };
  return (
    service: string,
    services: Schemas['AccountDetails']['services'],
  ): { value?: boolean; disabled?: boolean; help?: string } => {
    if (service !== 'filter' && service !== 'antivirus') return {};
    if (!policy.data) return policy.error ? {} : inert;
    const { checks } = policy.data;
    if (service === 'filter')
      return checks.some(({ available }) => available) ? {} : { ...inert, help: t('filter-none') };
    const scan = checks.find(({ name }) => name === 'antivirus');
    if (!scan?.available) return { ...inert, help: t('filter-antivirus-none') };
    if (!scan.enabled) return { ...inert, help: t('filter-antivirus-unchecked') };
    return services.filter && !services.antivirus ? { help: t('filter-antivirus-anyway') } : {};
  };
}
