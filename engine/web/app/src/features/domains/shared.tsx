// What the screens of domains, accounts and aliases have in common.

import { allPages, api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Meter } from '@/ui';
import { useQuery } from '@tanstack/react-query';

export const inDomain = (domain: string) => ({ params: { path: { domain } } });
export const useDomainDetails = (domain: string) => useGet('/domains/{domain}', inDomain(domain));

/** Completes a local part. A full address stays as it is. */
export const fullAddress = (text: string, domain: string) =>
  text.includes('@') ? text.trim() : `${text.trim()}@${domain}`;

/** The plans as options of a `Select`. */
export function usePlanOptions(enabled = true) {
  const plans = useQuery({
    queryKey: ['plan-options'],
    queryFn: () => allPages((after) => call(api.GET('/plans', { params: { query: { after } } }))),
    enabled,
  });
  return (plans.data ?? []).map(({ name }) => ({ value: name, label: name }));
}

/** Bytes as "used of allowed". */
export function SizeMeter(props: {
  label: string;
  used: number;
  max: number | null | undefined;
  hideLabel?: boolean;
  share?: boolean;
}) {
  const [t, f] = [useT(), useFormat()];
  const { label, used, max, hideLabel } = props;
  const text =
    max == null ? f.size(used) : t('used-of', { used: f.size(used), total: f.size(max) });
  return <Meter {...{ label, max, text, hideLabel }} value={used} percent={props.share} />;
}

export function CountMeter(props: {
  label: string;
  usage: Schemas['PlanUsage'];
  hideLabel?: boolean;
}) {
  return (
    <Meter
      label={props.label}
      hideLabel={props.hideLabel}
      value={props.usage.used}
      max={props.usage.allowed}
    />
  );
}

/** Reads the warnings again while the server is still checking the DNS. */
export function useWarnings(domain: string) {
  return useQuery({
    queryKey: ['warnings', domain],
    queryFn: () => call(api.GET('/domains/{domain}/warnings', inDomain(domain))),
    refetchInterval: ({ state }) => (state.data?.dns === null ? 2000 : 60000),
  });
}
