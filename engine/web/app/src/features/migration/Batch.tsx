import { allPages, api, ApiError, call, type Schemas } from '@/api';
import { inDomain } from '@/features/domains/shared';
import { errorText, useT } from '@/i18n';
import {
  Alert,
  Checkbox,
  Dialog,
  FileField,
  Form,
  NumberField,
  RadioGroup,
  TextArea,
  textOf,
  useForm,
} from '@/ui';
import { useState } from 'react';

type Start = Schemas['MigrationStart'];

const ACCOUNTS_MAX = 2000;
const REFUSALS_SHOWN_MAX = 20;

/** Queues the accounts that were `chosen` in the list, or else those that the form selects. */
export function Batch({
  domain,
  chosen,
  onClose,
}: {
  domain: string;
  chosen: string[];
  onClose: () => void;
}) {
  const t = useT();
  const [file, setFile] = useState<File | null>(null);
  const [rows, setRows] = useState<Start[]>();
  const form = useForm({
    initial: {
      scope: 'count' as 'count' | 'all' | 'csv',
      count: 10 as number | null,
      csv: '',
      force: false,
    },
    submit: ({ scope, count, csv, force }) => {
      const selection =
        chosen.length > 0
          ? { accounts: chosen }
          : { count: { count }, all: { all: true }, csv: { csv } }[scope];
      setRows(undefined);
      return allPages((after) =>
        call(
          api.POST('/domains/{domain}/migration/batches', {
            ...inDomain(domain),
            body: { ...selection, force, after },
          }),
        ),
      );
    },
    onDone: (items) =>
      items.length > 0 && items.every((row) => !row.error) ? onClose() : setRows(items),
  });
  const choose = async (picked: File | null) => {
    setFile(picked);
    if (picked) form.set('csv', await textOf(picked));
  };
  const scope = chosen.length > 0 ? undefined : form.values.scope;
  return (
    <Dialog title={t('migration-batch-new')} onClose={onClose}>
      <Form form={form} submit={t('mail-import-start')} onCancel={onClose}>
        <p>{t('migration-batch-help')}</p>
        {scope ? (
          <RadioGroup
            {...form.field('scope')}
            label={t('accounts-title')}
            options={[
              { value: 'count', label: t('migration-batch-count') },
              { value: 'all', label: t('migration-batch-all') },
              { value: 'csv', label: t('mail-import-many') },
            ]}
          />
        ) : (
          <strong>{chosen.join(', ')}</strong>
        )}
        {scope === 'count' && (
          <NumberField
            {...form.field('count')}
            label={t('migration-batch-size')}
            min={1}
            max={ACCOUNTS_MAX}
            required
          />
        )}
        {scope === 'csv' && (
          <>
            <FileField
              name="file"
              label={t('import-file')}
              accept=".csv,.tsv,.txt,text/csv"
              value={file}
              onChange={(picked) => void choose(picked)}
            />
            <TextArea
              {...form.field('csv')}
              label={t('import-rows')}
              help={t('migration-batch-rows-help')}
              mono
              required
            />
          </>
        )}
        <Checkbox
          {...form.field('force')}
          label={t('migration-insist')}
          help={t('migration-insist-help')}
        />
        {rows && <Result rows={rows} />}
      </Form>
    </Dialog>
  );
}

function Result({ rows }: { rows: Start[] }) {
  const t = useT();
  const refusals = rows.flatMap(({ account, error }) => (error ? [{ account, error }] : []));
  if (rows.length === 0) return <Alert tone="warning">{t('migration-batch-empty')}</Alert>;
  return (
    <Alert
      tone="danger"
      title={t('migration-batch-result', {
        queued: rows.length - refusals.length,
        refused: refusals.length,
      })}
    >
      {refusals.slice(0, REFUSALS_SHOWN_MAX).map(({ account, error }, index) => (
        <p key={index}>
          {account} — {errorText(new ApiError(422, error))}
        </p>
      ))}
    </Alert>
  );
}
