import { api, ApiError, call, type Schemas } from '@/api';
import { path, useDomain } from '@/app';
import { CsvFields } from '@/features/accounts/CsvFields';
import { inDomain } from '@/features/domains/shared';
import { errorText, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  DataTable,
  Form,
  Meter,
  Page,
  Row,
  Stack,
  useForm,
  type Column,
} from '@/ui';
import { useState } from 'react';

type Line = Schemas['AliasImportRow'] & { saved?: boolean };

/** The aliases per request: few enough for the progress to move. */
const BATCH = 20;
/** The destinations that a row shows. */
const SHOWN = 4;
const EXAMPLE = 'address,destinations,writers\nsales,ann bob,anyone\nstaff,sales carl,domain';

const isDue = ({ action, saved }: Line) => !saved && (action === 'create' || action === 'change');

export default function Import() {
  const [t, domain] = [useT(), useDomain()];
  const [checked, setChecked] = useState<{ csv: string; rows: Line[] }>();
  const form = useForm({
    initial: { csv: '' },
    submit: async (body) => {
      const preview = api.POST('/domains/{domain}/alias-imports/preview', {
        ...inDomain(domain),
        body,
      });
      setChecked({ csv: body.csv, rows: (await call(preview, { refresh: false })).rows });
    },
  });
  return (
    <Page title={t('import-title')} help={t('aliases-import-help')}>
      {checked ? (
        <Rows {...checked} domain={domain} onBack={() => setChecked(undefined)} />
      ) : (
        <Card>
          <Form form={form} submit={t('import-check')}>
            <CsvFields
              form={form}
              help={t('aliases-import-rows-help')}
              example={EXAMPLE}
              rows={8}
            />
          </Form>
        </Card>
      )}
    </Page>
  );
}

/** The preview, which turns into the result. Its order lets an alias name one from a later line. */
function Rows(props: { domain: string; csv: string; rows: Line[]; onBack: () => void }) {
  const [t, { domain, csv }] = [useT(), props];
  const [rows, setRows] = useState(props.rows);
  const [{ busy, failure }, setRun] = useState<{ busy: boolean; failure?: string }>({
    busy: false,
  });
  const due = rows.filter(isDue);
  const bad = rows.filter((row) => row.error).length;
  const saved = rows.filter((row) => row.saved).length;
  const save = async () => {
    setRun({ busy: true });
    try {
      for (let start = 0; start < due.length; start += BATCH) {
        const body = { csv, lines: due.slice(start, start + BATCH).map(({ line }) => line) };
        const done = await call(
          api.POST('/domains/{domain}/alias-imports', { ...inDomain(domain), body }),
        );
        const results = new Map(done.rows.map((row) => [row.line, { ...row, saved: !row.error }]));
        setRows((all) => all.map((row) => results.get(row.line) ?? row));
      }
      setRun({ busy: false });
    } catch (error) {
      setRun({ busy: false, failure: errorText(error) });
    }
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
      id: 'destinations',
      header: t('aliases-destinations'),
      cell: ({ destinations: all }) =>
        `${all.slice(0, SHOWN).join(', ')} ${all.length > SHOWN ? t('aliases-more', { count: all.length - SHOWN }) : ''}`,
    },
    {
      id: 'state',
      header: t('state'),
      sortable: true,
      value: (row) => (row.error ? 0 : row.action === 'keep' ? 2 : 1),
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
      {busy ? (
        <Meter label={t('aliases-import-progress')} value={saved} max={saved + due.length} />
      ) : (
        <Alert
          tone={bad > 0 ? 'warning' : 'success'}
          title={
            saved > 0
              ? t('aliases-import-saved', { count: saved })
              : t('aliases-import-due', { count: due.length })
          }
        >
          {bad > 0 && t('import-bad', { count: bad })}
        </Alert>
      )}
      <Row>
        {due.length > 0 && (
          <Button variant="primary" onPress={save}>
            {t('aliases-import-save', { count: due.length })}
          </Button>
        )}
        <Button disabled={busy} onPress={props.onBack}>
          {t('import-correct')}
        </Button>
        <Button to={path`/domains/${domain}/aliases`}>{t('aliases-show')}</Button>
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

function Outcome({ row: { error, action, saved } }: { row: Line }) {
  const t = useT();
  if (error) {
    return (
      <div>
        <Badge tone="danger">{t('import-row-bad')}</Badge>
        <p>{errorText(new ApiError(422, error))}</p>
      </div>
    );
  }
  if (saved) return <Badge tone="success">{t('aliases-import-row-saved')}</Badge>;
  return (
    <Badge tone={action === 'keep' ? 'neutral' : action === 'change' ? 'warning' : 'info'}>
      {t(`aliases-import-row-${action}`)}
    </Badge>
  );
}
