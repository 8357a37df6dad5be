import { api, ApiError, call, type Schemas } from '@/api';
import { path, useDomain } from '@/app';
import { inDomain } from '@/features/domains/shared';
import { errorText, useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  Checkbox,
  Copyable,
  DataTable,
  Form,
  Meter,
  Page,
  Row,
  Stack,
  confirm,
  downloadCsv,
  useForm,
  type Column,
} from '@/ui';
import { useBlocker } from '@tanstack/react-router';
import { Download } from 'lucide-react';
import { useState } from 'react';
import { CsvFields } from './CsvFields';

type Line = Schemas['AccountImportRow'];
type Request = Schemas['AccountImport'];

/** The accounts per request: few enough for the progress to move. */
const BATCH = 10;
const EXAMPLE =
  'address,name,quota,password,send_to\nann,Ann Lee,2 GB,,ann@example.net\nbob,Bob Roy,,,';

const secretOf = (row: Line) => row.password ?? row.onboarding?.invitation_url ?? null;
function problemOf({ error, onboarding }: Line) {
  const body = error ?? (onboarding?.error ? { code: onboarding.error } : null);
  return body && errorText(new ApiError(422, body));
}

export default function Import() {
  const [t, domain] = [useT(), useDomain()];
  const [checked, setChecked] = useState<{ request: Request; rows: Line[]; ignored: string[] }>();
  const form = useForm({
    initial: { csv: '', invite: true, welcome: true, must_change_password: true },
    submit: async (request) => {
      const preview = api.POST('/domains/{domain}/account-imports/preview', {
        ...inDomain(domain),
        body: request,
      });
      const { rows, ignored_columns: ignored = [] } = await call(preview, { refresh: false });
      setChecked({ request, rows, ignored });
    },
  });
  return (
    <Page title={t('import-title')} help={t('import-help')}>
      {checked ? (
        <Rows {...checked} domain={domain} onBack={() => setChecked(undefined)} />
      ) : (
        <Card>
          <Form form={form} submit={t('import-check')}>
            <CsvFields form={form} help={t('import-rows-help')} example={EXAMPLE} rows={8} />
            <Checkbox
              {...form.field('invite')}
              label={t('import-invite')}
              help={t('import-invite-help')}
            />
            <Checkbox {...form.field('must_change_password')} label={t('creds-must-change')} />
            <Checkbox {...form.field('welcome')} label={t('import-welcome')} />
          </Form>
        </Card>
      )}
    </Page>
  );
}

/** The preview, which turns into the result as the accounts are created. */
function Rows(props: {
  domain: string;
  request: Request;
  rows: Line[];
  ignored: string[];
  onBack: () => void;
}) {
  const [t, f, { domain, request }] = [useT(), useFormat(), props];
  const [rows, setRows] = useState(props.rows);
  const [{ busy, failure }, setRun] = useState<{ busy: boolean; failure?: string }>({
    busy: false,
  });
  const [saved, setSaved] = useState(false);
  const waiting = rows.filter((row) => !row.error && !row.username);
  const [bad, created] = [
    rows.filter((row) => row.error).length,
    rows.filter((row) => row.username).length,
  ];
  const atRisk = busy || (!saved && rows.some(secretOf));
  useBlocker({
    shouldBlockFn: async ({ current, next }) =>
      atRisk &&
      current.pathname !== next.pathname &&
      !(await confirm({
        title: t('import-leave'),
        body: t('import-secrets'),
        action: t('import-leave-action'),
        danger: true,
      })),
    enableBeforeUnload: () => atRisk,
  });
  const create = async () => {
    setRun({ busy: true });
    setSaved(false);
    try {
      for (let start = 0; start < waiting.length; start += BATCH) {
        const body = {
          ...request,
          lines: waiting.slice(start, start + BATCH).map(({ line }) => line),
        };
        const done = await call(
          api.POST('/domains/{domain}/account-imports', { ...inDomain(domain), body }),
        );
        setRows((all) => all.map((row) => done.rows.find(({ line }) => line === row.line) ?? row));
      }
      setRun({ busy: false });
    } catch (error) {
      setRun({ busy: false, failure: errorText(error) });
    }
  };
  const save = () => {
    downloadCsv(`${domain}-accounts.csv`, [
      ['line', 'address', 'name', 'username', 'password', 'invitation', 'problem'],
      ...rows.map((row) => [
        row.line,
        row.address,
        row.real_name,
        row.username,
        row.password,
        row.onboarding?.invitation_url ?? null,
        problemOf(row),
      ]),
    ]);
    setSaved(true);
  };
  const columns: Column<Line>[] = [
    {
      id: 'line',
      header: t('import-line'),
      sortable: true,
      value: (row) => row.line,
      cell: (row) => row.line,
    },
    {
      id: 'address',
      header: t('address'),
      sortable: true,
      value: (row) => row.address,
      cell: (row) => row.address,
    },
    {
      id: 'name',
      header: t('name'),
      sortable: true,
      value: (row) => row.real_name,
      cell: (row) => row.real_name,
    },
    {
      id: 'quota',
      header: t('accounts-quota'),
      cell: ({ quota }) => (typeof quota === 'number' ? f.size(quota) : quota && t(quota)),
    },
    {
      id: 'state',
      header: t('state'),
      sortable: true,
      value: (row) => (row.error ? 0 : 1),
      cell: (row) => <Outcome row={row} />,
    },
  ];
  return (
    <Stack>
      {failure && (
        <Alert tone="danger" title={t('import-stopped')}>
          {failure}
        </Alert>
      )}
      {busy && (
        <Meter label={t('import-progress')} value={created} max={created + waiting.length} />
      )}
      {!busy && (
        <Alert
          tone={bad > 0 ? 'warning' : 'success'}
          title={
            created > 0
              ? t('import-created', { count: created })
              : t('import-good', { count: waiting.length })
          }
        >
          {bad > 0 && t('import-bad', { count: bad })}{' '}
          {created === 0 ? t('import-nothing-yet') : rows.some(secretOf) && t('import-secrets')}
        </Alert>
      )}
      {props.ignored.length > 0 && (
        <Alert>{t('import-ignored', { columns: f.list(props.ignored) })}</Alert>
      )}
      <Row>
        {waiting.length > 0 && (
          <Button variant="primary" onPress={create}>
            {t('import-create', { count: waiting.length })}
          </Button>
        )}
        <Button
          variant={waiting.length === 0 && created > 0 ? 'primary' : 'secondary'}
          icon={Download}
          disabled={busy}
          onPress={save}
        >
          {t('import-download')}
        </Button>
        {created === 0 ? (
          <Button disabled={busy} onPress={props.onBack}>
            {t('import-correct')}
          </Button>
        ) : (
          <Button to={path`/domains/${domain}/accounts`}>{t('domains-show-accounts')}</Button>
        )}
      </Row>
      <DataTable
        label={t('import-rows')}
        rows={rows}
        rowKey={(row) => row.line}
        columns={columns}
        defaultSort={{ sort: 'state', order: 'asc' }}
      />
    </Stack>
  );
}

function Outcome({ row }: { row: Line }) {
  const [t, f] = [useT(), useFormat()];
  const [secret, problem, sent] = [secretOf(row), problemOf(row), row.onboarding?.sent_to ?? []];
  return (
    <div>
      {row.error && <Badge tone="danger">{t('import-row-bad')}</Badge>}
      {!row.error && (
        <Badge tone={row.username ? 'success' : 'info'}>
          {row.username ?? t('import-row-ready')}
        </Badge>
      )}
      {problem && <p>{problem}</p>}
      {secret && <Copyable text={secret} />}
      {!secret && sent.length > 0 && (
        <p className="muted">{t('creds-mail-sent', { addresses: f.list(sent) })}</p>
      )}
    </div>
  );
}
