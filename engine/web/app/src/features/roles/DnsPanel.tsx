import { api, call, useGet, type Schemas } from '@/api';
import { phrase } from '@/features/phrases/phrase';
import { errorText, translateOr, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  Code,
  Copyable,
  Details,
  Loaded,
  Muted,
  Row,
  Stack,
  type Tone,
} from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { RefreshCw } from 'lucide-react';
import type { ReactNode } from 'react';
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

function Item(props: {
  title: string;
  help: string;
  check?: Check | null;
  details: [string, ReactNode][];
}) {
  const [t, { check }] = [useT(), props];
  const found = check?.found.map((value, index) => (
    <div key={index}>
      <Code>{value}</Code>
    </div>
  ));
  const isAbsent = check?.problems.every(({ code }) => code === 'absent') && check.status !== 'ok';
  const isUnused = check?.problems.some(({ code }) => code === 'tlsa-unused');
  const tone = (status: Check['status']) => (isUnused ? 'info' : TONES[status]);
  const state = isAbsent || isUnused ? 'missing' : check?.status;
  const published: [string, ReactNode][] = found
    ? [[t('dns-found'), found.length > 0 ? found : <Muted>{t('dns-nothing')}</Muted>]]
    : [];
  return (
    <li>
      <Stack gap="s">
        <Row>
          <strong>{props.title}</strong>
          {check && <Badge tone={tone(check.status)}>{t(`dns-status-${state}`)}</Badge>}
        </Row>
        <Muted>{props.help}</Muted>
        <Details items={[...props.details, ...published]} />
        {!isAbsent &&
          check?.problems.map(({ status, code, values, detail, message, fix }, index) => (
            <Alert key={index} tone={tone(status)}>
              {translateOr(`dns-problem-${code}`, `${message} ${fix}`, {
                ...values,
                detail: phrase(detail ?? ''),
              })}
            </Alert>
          ))}
      </Stack>
    </li>
  );
}

function Records({ title, help, records }: { title: string; help: string; records: DnsRecord[] }) {
  const t = useT();
  if (records.length === 0) return null;
  return (
    <Card title={title} description={help}>
      <ul className="dns-records">
        {records.map((record) => (
          <Item
            key={`${record.purpose} ${record.name}`}
            title={t(`dns-purpose-${record.purpose}`)}
            help={t(`dns-purpose-${record.purpose}-help`)}
            check={record.later && record.check?.status === 'ok' ? null : record.check}
            details={[
              [t('dns-type'), record.type],
              [t('name'), <Copyable text={record.name} />],
              [
                t('dns-value'),
                record.values.map((value) => (
                  <div key={value}>
                    <Copyable text={value} />
                  </div>
                )),
              ],
            ]}
          />
        ))}
      </ul>
    </Card>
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
    <Button small icon={RefreshCw} disabled={checked.isFetching} onPress={() => checked.refetch()}>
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
            <Records
              title={t('dns-required')}
              help={t('dns-required-help')}
              records={records.filter((record) => record.required && !record.later)}
            />
            <Records
              title={t('dns-optional')}
              help={t('dns-optional-help')}
              records={records.filter((record) => !record.required && !record.later)}
            />
            <Records
              title={t('dns-later')}
              help={t('dns-later-help')}
              records={records.filter((record) => record.later)}
            />
            <Card title={t('dns-hosts')} description={t('dns-hosts-help')}>
              <ul className="dns-records">
                {hosts.map(({ name, check }) => (
                  <Item
                    key={name}
                    title={name}
                    help={t('dns-host-help')}
                    check={check}
                    details={[]}
                  />
                ))}
              </ul>
            </Card>
          </Stack>
        );
      }}
    </Loaded>
  );
}
