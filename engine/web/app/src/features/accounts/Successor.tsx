// The part of the deletion dialog that shows what leads to the accounts, and offers a successor.

import { useGet, type Schemas } from '@/api';
import { mayInDomain, useAccess } from '@/app';
import { useDomainDetails } from '@/features/domains/shared';
import { useT } from '@/i18n';
import { Select, TextField } from '@/ui';
import { useState } from 'react';

/** The most references that are listed. */
const SHOWN = 12;
/** The most accounts that are offered. A larger domain gets a search field. */
const OFFERED = 100;

export function References({ references }: { references: Schemas['AccountReference'][] }) {
  const t = useT();
  const lines = [
    ...new Set(references.map(({ kind, name }) => t(`accounts-reference-${kind}`, { name }))),
  ];
  return (
    <>
      <p>{t('accounts-references')}</p>
      <ul>
        {lines.slice(0, SHOWN).map((line) => (
          <li key={line}>{line}</li>
        ))}
        {lines.length > SHOWN && <li>{t('accounts-more', { count: lines.length - SHOWN })}</li>}
      </ul>
    </>
  );
}

interface Props {
  domain: string;
  /** The usernames of the accounts that are deleted. */
  leaving: string[];
  /** Receives the address of the successor, or an empty text. */
  onChange: (address: string) => void;
}

/** The domains of the same customer whose accounts the user manages. */
function useRelatedDomains(domain: string) {
  const access = useAccess();
  const customer = useDomainDetails(domain).data?.domain.customer ?? '';
  // A delegate cannot read the customer, and an operator's list has the domains of all customers.
  const whole = useGet(
    '/customers/{customer}',
    { params: { path: { customer } } },
    { enabled: access.operator && customer !== '' },
  );
  const own = useGet('/domains', {}, { enabled: !access.operator }).data?.items ?? [];
  const names =
    whole.data?.domain_names ??
    own.filter((one) => one.customer === customer).map(({ name }) => name);
  return names.filter((name) => mayInDomain('accounts')(access, { domain: name }));
}

const mayReceive = ({ services }: Schemas['Account']) =>
  services.mailbox || services.forward || services.group;

export function Successor({ domain: home, leaving, onChange }: Props) {
  const [t, domains] = [useT(), useRelatedDomains(home)];
  const [domain, setDomain] = useState(home);
  const [search, setSearch] = useState<string>();
  const [chosen, setChosen] = useState('');
  const { data } = useGet('/accounts', { params: { query: { domain, search, limit: OFFERED } } });
  const found = (data?.items ?? [])
    .filter((account) => !leaving.includes(account.username) && mayReceive(account))
    .map(({ addresses, username }) => addresses[0]?.address ?? username);
  return (
    <>
      {domains.length > 1 && (
        <Select
          name="domain"
          label={t('accounts-successor-domain')}
          value={domain}
          onChange={setDomain}
          options={domains.map((value) => ({ value, label: value }))}
        />
      )}
      {(search !== undefined || data?.next) && (
        <TextField
          name="search"
          label={t('accounts-successor-search')}
          value={search ?? ''}
          onChange={setSearch}
        />
      )}
      <Select
        name="successor"
        label={t('accounts-successor')}
        help={t('accounts-successor-help')}
        value={chosen}
        onChange={(address) => {
          setChosen(address);
          onChange(address);
        }}
        options={[...new Set(['', ...found, chosen])].map((value) => ({
          value,
          label: value || t('accounts-successor-none'),
        }))}
      />
    </>
  );
}
