import { useGet, type Schemas } from '@/api';
import {
  administers,
  administersCustomer,
  mayInDomain,
  path,
  useAccess,
  useDomain,
  type Right,
} from '@/app';
import { Checks, type Check } from '@/features/dashboard/checks';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Card, Details, Grid, Link, Loaded, Muted, Page, Stack } from '@/ui';
import { AtSign, Users } from 'lucide-react';
import { AccountAddress } from './AccountAddress';
import { ProofCard } from './Proof';
import { CountMeter, inDomain, SizeMeter, useDomainDetails, useWarnings } from './shared';

export default function Overview() {
  const [t, domain, access] = [useT(), useDomain(), useAccess()];
  const details = useDomainDetails(domain);
  const may = (right: Right) => mayInDomain(right)(access, { domain });
  const actions = (
    <>
      {may('aliases') && (
        <Button icon={AtSign} to={path`/domains/${domain}/aliases`}>
          {t('aliases-title')}
        </Button>
      )}
      {may('accounts') && (
        <Button variant="primary" icon={Users} to={path`/domains/${domain}/accounts`}>
          {t('accounts-title')}
        </Button>
      )}
    </>
  );
  return (
    <Page title={domain} help={t('domains-overview-help')} actions={actions}>
      <Loaded query={details}>
        {(data) => (
          <Stack>
            {data.domain.suspended && (
              <Alert tone="danger" title={t('domains-suspended')}>
                {t('domains-suspended-help')}{' '}
                {data.domain.suspended_with &&
                  t('domains-suspended-with', { name: data.domain.suspended_with })}
              </Alert>
            )}
            <ProofCard domain={data.domain} />
            {data.domain.state !== 'live' && data.domain.proof.method && (
              <Alert title={t(`domains-state-${data.domain.state}`)}>
                {t(`domains-state-${data.domain.state}-help`)}{' '}
                {administers(access, { domain }) && (
                  <Link to={path`/domains/${domain}/migration`}>{t('migration-title')}</Link>
                )}
              </Alert>
            )}
            {!data.domain.proof.claimed_name && <Warnings domain={domain} may={may} />}
            <Grid>
              <Usage details={data} />
              <Facts domain={data.domain} />
            </Grid>
          </Stack>
        )}
      </Loaded>
    </Page>
  );
}

/** The right that opens the page of each remedy. The other pages are for administrators. */
const REMEDY_RIGHTS: Record<string, Right | undefined> = {
  'domain-storage': 'accounts',
  'domain-quotas': 'accounts',
  'domain-destinations': 'aliases',
  'domain-queue': 'log',
};

function Warnings({ domain, may }: { domain: string; may: (right: Right) => boolean }) {
  const access = useAccess();
  const { data } = useWarnings(domain);
  const mayOpen = ({ code }: Check) => {
    const right = REMEDY_RIGHTS[code];
    return right ? may(right) : administers(access, { domain });
  };
  return data ? <Checks checks={data.checks} mayOpen={mayOpen} /> : null;
}

function Usage({ details }: { details: Schemas['DomainDetails'] }) {
  const t = useT();
  const { domain, storage_bytes } = details;
  const used = useGet('/domains/{domain}/usage', inDomain(domain.name)).data?.plan_used_bytes;
  return (
    <Card
      title={t('domains-plan-is', { plan: domain.plan })}
      description={t('domains-plan-shared')}
    >
      <Stack>
        <CountMeter label={t('plans-mailboxes')} usage={details.mailboxes} />
        <CountMeter label={t('plans-aliases')} usage={details.plan_aliases} />
        <CountMeter label={t('plans-subdomains')} usage={details.subdomains} />
        {used !== undefined && (
          <SizeMeter label={t('domains-storage-used')} used={used} max={storage_bytes.allowed} />
        )}
        <SizeMeter
          label={t('domains-storage-promised')}
          used={storage_bytes.used}
          max={domain.overcommit ? null : storage_bytes.allowed}
        />
        {domain.overcommit && <Muted>{t('plans-overcommit-help')}</Muted>}
      </Stack>
    </Card>
  );
}

function Facts({ domain }: { domain: Schemas['Domain'] }) {
  const [t, f] = [useT(), useFormat()];
  const access = useAccess();
  const { subdomain_of: parent, customer } = domain;
  const address = (name: string) => <AccountAddress name={name} domain={domain.name} />;
  return (
    <Card title={t('domain')} description={domain.description || undefined}>
      <Details
        items={[
          [
            t('customers-customer'),
            access.role === 'support' || administersCustomer(access, { customer }) ? (
              <Link key="customer" to={path`/customers/${customer}`}>
                {customer}
              </Link>
            ) : (
              customer
            ),
          ],
          [t('domains-proof'), t(`domains-proof-by-${domain.proof.method ?? 'none'}`)],
          [t('domains-prefix'), domain.prefix],
          [t('domains-default-quota'), f.size(domain.default_quota_bytes)],
          [t('domains-administrator'), address(domain.administrator)],
          [t('domains-contact'), domain.contact ?? t('none')],
          parent
            ? [
                t('domains-parent'),
                <Link key="parent" to={path`/domains/${parent}`}>
                  {parent}
                </Link>,
              ]
            : [t('domains-aliases'), f.list(domain.aliases) || t('none')],
          [t('aliases-catch-all'), domain.catch_all ? address(domain.catch_all) : t('none')],
          [
            t('domains-created-label'),
            t('domains-when-by', {
              date: f.dateTime(new Date(domain.created_ms)),
              name: domain.created_by,
            }),
          ],
        ]}
      />
    </Card>
  );
}
