import { useGet, type Schemas } from '@/api';
import { administers, mayInDomain, path, useAccess, useDomain, type Right } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Card, Details, Grid, Link, Loaded, Muted, Page, Stack } from '@/ui';
import { AtSign, Users } from 'lucide-react';
import { AccountAddress } from './AccountAddress';
import {
  CountMeter,
  hasDnsFault,
  inDomain,
  SizeMeter,
  useDomainDetails,
  useWarnings,
} from './shared';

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
            {data.domain.state !== 'live' && (
              <Alert title={t(`domains-state-${data.domain.state}`)}>
                {t(`domains-state-${data.domain.state}-help`)}{' '}
                {administers(access, { domain }) && (
                  <Link to={path`/domains/${domain}/migration`}>{t('migration-title')}</Link>
                )}
              </Alert>
            )}
            <Warnings domain={domain} may={may} />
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

function Warnings({ domain, may }: { domain: string; may: (right: Right) => boolean }) {
  const [t, f, access] = [useT(), useFormat(), useAccess()];
  const { data } = useWarnings(domain);
  if (!data) return null;
  const show = (allowed: boolean, rest: string, label: string) =>
    allowed && (
      <Button small to={path`/domains/${domain}/` + rest}>
        {t(label)}
      </Button>
    );
  const records = f.list(data.dns_faults.map((purpose) => purpose.toUpperCase()));
  return (
    <>
      {data.storage_full && (
        <Alert
          tone="danger"
          title={t('domains-warn-storage')}
          action={show(may('accounts'), 'accounts?sort=used&order=desc', 'domains-show-accounts')}
        >
          {t('domains-warn-storage-help')}
        </Alert>
      )}
      {data.nearly_full > 0 && (
        <Alert
          tone="warning"
          title={t('domains-warn-full', { count: data.nearly_full })}
          action={show(may('accounts'), 'accounts?state=nearly-full', 'domains-show-accounts')}
        >
          {t('domains-warn-full-help')}
        </Alert>
      )}
      {data.dead_destinations.length > 0 && (
        <Alert
          tone="warning"
          title={t('domains-warn-dead')}
          action={show(may('aliases'), 'aliases', 'domains-show-aliases')}
        >
          {t('domains-warn-dead-help', { names: f.list(data.dead_destinations) })}
        </Alert>
      )}
      {hasDnsFault(data) && (
        <Alert
          tone="warning"
          title={t('domains-warn-dns')}
          action={show(administers(access, { domain }), 'dns', 'domains-show-dns')}
        >
          {records ? t('domains-warn-dns-help', { records }) : t('domains-warn-dns-hosts')}
        </Alert>
      )}
      {data.stuck_messages > 0 && (
        <Alert
          tone="warning"
          title={t('domains-warn-stuck', { count: data.stuck_messages })}
          action={show(may('log'), 'log', 'domains-show-log')}
        >
          {t('domains-warn-stuck-help')}
        </Alert>
      )}
    </>
  );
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
  const { operator } = useAccess();
  const { subdomain_of: parent, customer } = domain;
  const address = (name: string) => <AccountAddress name={name} domain={domain.name} />;
  return (
    <Card title={t('domain')} description={domain.description || undefined}>
      <Details
        items={[
          [
            t('customers-customer'),
            operator ? (
              <Link key="customer" to={path`/operator/customers/${customer}`}>
                {customer}
              </Link>
            ) : (
              customer
            ),
          ],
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
