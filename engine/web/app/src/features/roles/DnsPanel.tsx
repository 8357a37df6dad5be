import { api, call, useGet, type Schemas } from '@/api';
import { errorText, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  Code,
  Copyable,
  Loaded,
  Muted,
  Stack,
  Table,
  type Column,
  type Tone,
} from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { RefreshCw } from 'lucide-react';
import type { ReactNode } from 'react';
import { dnsProblemText } from './dnsProblem';
import { DnsPublication } from './DnsPublication';
import { NUMBERS, rowsOf, type DnsRow } from './dnsRows';
import './roles.css';

type Check = Schemas['DnsCheck'];
type DnsRecord = Schemas['DnsRecord'];

const TONES: Record<Schemas['DnsStatus'], Exclude<Tone, 'neutral'>> = {
  ok: 'success',
  warning: 'warning',
  unknown: 'info',
  missing: 'danger',
  wrong: 'danger',
};

const isAbsent = ({ problems, status }: Check) =>
  status !== 'ok' && problems.every(({ code }) => code === 'absent');
const isUnused = ({ problems }: Check) => problems.some(({ code }) => code === 'tlsa-unused');
/** A record for later has nothing to report while it is not published. */
const checkOf = ({ later, check }: DnsRecord) => (later && check?.status === 'ok' ? null : check);
const helpOf = ({ purpose, type }: DnsRecord) =>
  purpose === 'dkim' && type === 'CNAME'
    ? 'dns-purpose-dkim-delegated-help'
    : `dns-purpose-${purpose}-help`;

function State({ check }: { check?: Check | null }) {
  const t = useT();
  if (!check) return null;
  const state = isAbsent(check) || isUnused(check) ? 'missing' : check.status;
  const tone = isUnused(check) ? 'info' : TONES[check.status];
  return <Badge tone={tone}>{t(`dns-status-${state}`)}</Badge>;
}

/** What is published, and what is wrong with it. The state alone describes an absent record. */
function Problems({ check }: { check?: Check | null }) {
  const t = useT();
  if (!check || isAbsent(check)) return null;
  return (
    <>
      {check.found.length > 0 && (
        <details open={check.status !== 'ok'}>
          <summary className="muted">{t('dns-found')}</summary>
          {check.found.map((value, index) => (
            <div key={index}>
              <Code>{value}</Code>
            </div>
          ))}
        </details>
      )}
      {check.problems.map((problem, index) => (
        <Alert key={index} tone={isUnused(check) ? 'info' : TONES[problem.status]}>
          {dnsProblemText(problem)}
        </Alert>
      ))}
    </>
  );
}

function Purpose({ record: { purpose, name } }: { record: DnsRecord }) {
  const t = useT();
  const id =
    purpose === 'srv' ? `dns-srv-${name.split('.')[0].slice(1)}` : `dns-purpose-${purpose}`;
  return <strong>{t(id)}</strong>;
}

function RecordTable({ label, records }: { label: string; records: DnsRecord[] }) {
  const t = useT();
  const rows = rowsOf(records);
  if (rows.length === 0) return null;
  const used = NUMBERS.filter((_, index) => rows.some(({ numbers }) => index < numbers.length));
  const columns: Column<DnsRow>[] = [
    { id: 'record', header: t('dns-record'), cell: (row) => <Purpose record={row.record} /> },
    { id: 'type', header: t('dns-type'), cell: (row) => row.record.type },
    { id: 'name', header: t('name'), cell: (row) => <Copyable text={row.record.name} /> },
    ...used.map((id, index) => ({
      id,
      header: t(`dns-${id}`),
      cell: (row: DnsRow) => row.numbers[index],
    })),
    {
      id: 'value',
      header: t('dns-value'),
      cell: ({ record, value, isLast }) => (
        <Stack gap="s">
          <div>
            <Copyable text={value} />
            {isLast && record.purpose !== 'srv' && (
              <p className="muted dns-help">{t(helpOf(record))}</p>
            )}
          </div>
          {isLast && <Problems check={checkOf(record)} />}
        </Stack>
      ),
    },
    {
      id: 'state',
      header: t('state'),
      cell: ({ record }) => checkOf(record) && <State check={checkOf(record)} />,
    },
  ];
  // The table of the SRV records is the widest, and its heading names the type.
  const shown = columns.filter(({ id }) => id !== 'type' || records[0].purpose !== 'srv');
  return (
    <div className="dns-records">
      <Table label={label} rows={rows} rowKey={(row) => row.key} columns={shown} />
    </div>
  );
}

/** A card whose content stays folded, unless one of its checks has found a fault. */
function Folded(props: {
  title: string;
  help: string;
  checks: (Check | null | undefined)[];
  children: ReactNode;
}) {
  const [t, { checks }] = [useT(), props];
  if (checks.length === 0) return null;
  const count = checks.filter((check) => check && check.status !== 'ok').length;
  const hasFault = checks.some((check) => check && TONES[check.status] === 'danger');
  return (
    <Card title={props.title} description={props.help} flush>
      <details className="dns-folded" open={hasFault}>
        <summary>
          {t('dns-folded', { count: checks.length })}{' '}
          {count > 0 && (
            <Badge tone={hasFault ? 'danger' : 'neutral'}>{t('dns-folded-open', { count })}</Badge>
          )}
        </summary>
        {props.children}
      </details>
    </Card>
  );
}

/** The SRV records have a table of their own, because only they have a weight and a port. */
function Further({ title, help, records }: { title: string; help: string; records: DnsRecord[] }) {
  const t = useT();
  const services = records.filter(({ purpose }) => purpose === 'srv');
  return (
    <Folded title={title} help={help} checks={records.map(checkOf)}>
      <RecordTable label={title} records={records.filter((one) => !services.includes(one))} />
      {services.length > 0 && (
        <p>
          <strong>{t('dns-purpose-srv')}</strong> <Muted>{t('dns-purpose-srv-help')}</Muted>
        </p>
      )}
      <RecordTable label={t('dns-purpose-srv')} records={services} />
    </Folded>
  );
}

function Hosts({ hosts }: { hosts: Schemas['DnsHost'][] }) {
  const t = useT();
  const checks = hosts.map(({ check }) => check);
  return (
    <Folded title={t('dns-hosts')} help={t('dns-hosts-help')} checks={checks}>
      <div className="dns-records">
        <Table
          label={t('dns-hosts')}
          rows={hosts}
          rowKey={(host) => host.name}
          columns={[
            { id: 'name', header: t('name'), cell: (host) => host.name },
            {
              id: 'found',
              header: t('dns-result'),
              cell: ({ check }) => (
                <Stack gap="s">
                  <Problems check={check} />
                </Stack>
              ),
            },
            { id: 'state', header: t('state'), cell: ({ check }) => <State check={check} /> },
          ]}
        />
      </div>
    </Folded>
  );
}

/** The records that a domain should publish. They appear at once, and the check's results follow. */
export default function DnsPanel({ domain }: { domain: string }) {
  const t = useT();
  const params = { path: { domain } };
  const expected = useGet('/domains/{domain}/dns', { params });
  const checked = useQuery({
    queryKey: ['dns-check', domain],
    queryFn: () => call(api.POST('/domains/{domain}/dns/check', { params }), { refresh: false }),
    refetchOnWindowFocus: false,
    // A check can take long, and must not hold up the changes that refresh all queries.
    enabled: (query) => query.state.dataUpdateCount + query.state.errorUpdateCount === 0,
  });
  const status = checked.isFetching ? undefined : checked.data?.status;
  const summary = status ?? 'checking';
  const again = (
    <Button
      small
      reads
      icon={RefreshCw}
      disabled={checked.isFetching}
      onPress={() => checked.refetch()}
    >
      {t('dns-check')}
    </Button>
  );
  return (
    <Loaded query={expected}>
      {(unchecked) => {
        const { records, hosts } = checked.data ?? unchecked;
        return (
          <Stack gap="l">
            <Alert tone={status ? TONES[status] : 'info'} action={again}>
              {checked.error ? errorText(checked.error) : t(`dns-summary-${summary}`)}
            </Alert>
            {unchecked.published && (
              <DnsPublication key={domain} domain={domain} onDone={() => checked.refetch()} />
            )}
            <Card title={t('dns-required')} description={t('dns-required-help')} flush>
              <RecordTable
                label={t('dns-required')}
                records={records.filter((record) => record.required && !record.later)}
              />
            </Card>
            <Further
              title={t('dns-optional')}
              help={t('dns-optional-help')}
              records={records.filter((record) => !record.required && !record.later)}
            />
            <Further
              title={t('dns-later')}
              help={t('dns-later-help')}
              records={records.filter((record) => record.later)}
            />
            <Hosts hosts={hosts} />
          </Stack>
        );
      }}
    </Loaded>
  );
}
