// The pages that set up ACME, the virus scanner, the relay host and DNS updates.

import { useT } from '@/i18n';
import { Button } from '@/ui';
import { SetUp } from './SetUp';

const ACME = [
  'acme.enabled',
  'acme.names',
  'acme.contact',
  'acme.challenge',
  'acme.directory',
  'acme.eab_key_id',
  'acme.eab_key',
];
const ANTIVIRUS = ['filter.antivirus', 'filter.antivirus_defer'];
const RELAY = [
  'relay.host',
  'relay.tls',
  'relay.verify_certificate',
  'relay.username',
  'relay.password',
  'relay.routes',
];
const DNS_UPDATE = [
  'dns_update.server',
  'dns_update.key_name',
  'dns_update.key_algorithm',
  'dns_update.key',
  'dns_update.delegation_name',
];

export function Acme() {
  const t = useT();
  const link = (
    <Button small to="/operator/certificates">
      {t('certificates-title')}
    </Button>
  );
  return (
    <SetUp
      service="acme"
      keys={ACME}
      applies={(key, values) => key !== 'acme.eab_key' || Boolean(values['acme.eab_key_id'])}
      link={link}
    />
  );
}

export const Antivirus = () => <SetUp service="antivirus" keys={ANTIVIRUS} />;
export const Relay = () => <SetUp service="relay" keys={RELAY} />;
export const DnsUpdate = () => <SetUp service="dns-update" keys={DNS_UPDATE} />;
