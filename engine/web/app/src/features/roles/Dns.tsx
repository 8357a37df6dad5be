import { useGet } from '@/api';
import { useDomain, useSearchParam } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Button,
  Card,
  CopyButton,
  DataTable,
  download,
  Empty,
  Grid,
  Loaded,
  Page,
  Pre,
  Row,
  Interactive,
  Select,
  Stack,
  Stat,
  Tabs,
} from '@/ui';
import { Download, FileSearch } from 'lucide-react';
import { Dkim } from './Dkim';
import DnsPanel from './DnsPanel';

const REPORT_DAYS = 30;

function Zone({ domain }: { domain: string }) {
  const t = useT();
  const query = useGet('/domains/{domain}/dns', { params: { path: { domain } } });
  return (
    <Loaded query={query}>
      {({ zone }) => (
        <Card
          title={t('dns-zone')}
          description={t('dns-zone-help')}
          actions={
            <Row>
              <CopyButton text={zone} label={t('copy')} />
              <Button reads icon={Download} onPress={() => download(`${domain}.zone`, zone)}>
                {t('download')}
              </Button>
            </Row>
          }
        >
          <Pre>{zone}</Pre>
        </Card>
      )}
    </Loaded>
  );
}

function Reports({ domain }: { domain: string }) {
  const [t, f] = [useT(), useFormat()];
  const query = useGet('/domains/{domain}/reports/summary', {
    params: { path: { domain }, query: { days: REPORT_DAYS } },
  });
  const counts = ['passed', 'failed', 'quarantined', 'rejected'] as const;
  return (
    <Loaded query={query}>
      {({ dmarc, sources }) => (
        <Stack gap="l">
          <Grid columns={3}>
            <Stat
              label={t('dmarc-reports')}
              value={f.number(dmarc.reports)}
              hint={t('dmarc-period', { days: REPORT_DAYS })}
            />
            <Stat label={t('dmarc-passed')} value={f.number(dmarc.passed)} />
            <Stat
              label={t('dmarc-failed')}
              value={f.number(dmarc.failed)}
              tone={dmarc.failed > 0 ? 'warning' : undefined}
            />
          </Grid>
          <Card title={t('dmarc-sources')} description={t('dmarc-sources-help')} flush>
            <DataTable
              label={t('dmarc-sources')}
              rows={sources}
              rowKey={(source) => source.source_ip}
              columns={[
                {
                  id: 'ip',
                  header: t('dmarc-source'),
                  cell: (source) => source.source_ip,
                  value: (source) => source.source_ip,
                },
                {
                  id: 'as',
                  header: t('dmarc-identity'),
                  cell: (source) => f.list(source.authenticated_as),
                },
                ...counts.map((id) => ({
                  id,
                  header: t(`dmarc-${id}`),
                  align: 'end' as const,
                  cell: (source: (typeof sources)[number]) => f.number(source[id]),
                  value: (source: (typeof sources)[number]) => source[id],
                })),
              ]}
              empty={
                <Empty icon={FileSearch} title={t('dmarc-empty')}>
                  {t('dmarc-empty-help')}
                </Empty>
              }
            />
          </Card>
        </Stack>
      )}
    </Loaded>
  );
}

export default function Dns() {
  const [t, domain] = [useT(), useDomain()];
  const aliases =
    useGet('/domains/{domain}', { params: { path: { domain } } }).data?.domain.aliases ?? [];
  const [chosen, choose] = useSearchParam('name');
  const name = aliases.includes(chosen) ? chosen : domain;
  const names = (
    <Interactive>
      <Select
        label={t('domain')}
        hideLabel
        value={name}
        onChange={choose}
        options={[domain, ...aliases].map((value) => ({ value, label: value }))}
      />
    </Interactive>
  );
  return (
    <Page title={t('dns-title')} help={t('dns-help')} actions={aliases.length > 0 && names}>
      <Tabs
        label={t('dns-title')}
        tabs={[
          { id: 'records', label: t('dns-records'), content: <DnsPanel domain={name} /> },
          { id: 'zone', label: t('dns-zone'), content: <Zone domain={name} /> },
          { id: 'dkim', label: t('dkim-title'), content: <Dkim domain={name} /> },
          { id: 'reports', label: t('dmarc-title'), content: <Reports domain={domain} /> },
        ]}
      />
    </Page>
  );
}
