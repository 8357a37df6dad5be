// The import of mbox and EML files. The server recognizes imported messages, so an import that was
// interrupted can be run again.

import { api, ApiError, batch, call, fileBody } from '@/api';
import { useAccount } from '@/app';
import { useFolderOptions } from '@/features/owner/shared';
import { errorText, useT } from '@/i18n';
import { Alert, Card, Field, Form, Select, TextField, useForm } from '@/ui';
import { useState } from 'react';

const LOSSES = ['too_large', 'truncated', 'lost_labels'] as const;
const SHOWN_MAX = 50;

interface Result {
  imported: number;
  duplicates: number;
  problems: string[];
}

function FilesField({ files, onChange }: { files: File[]; onChange: (files: File[]) => void }) {
  const t = useT();
  const chosen = files.length > 1 ? t('mail-files-count', { count: files.length }) : files[0]?.name;
  return (
    <Field label={t('mail-files-files')} help={t('mail-files-files-help')}>
      {(control) => (
        <div className="file">
          <input
            {...control}
            type="file"
            multiple
            onClick={({ currentTarget }) => (currentTarget.value = '')}
            onChange={(event) => onChange([...(event.target.files ?? [])])}
          />
          <span className="button secondary small" aria-hidden>
            {t('file-choose')}
          </span>
          <span className={chosen ? undefined : 'muted'}>{chosen ?? t('file-drop')}</span>
        </div>
      )}
    </Field>
  );
}

function Outcome({ imported, duplicates, problems }: Result) {
  const t = useT();
  return (
    <Alert
      tone={problems.length > 0 ? 'warning' : 'success'}
      title={t('mail-files-imported', { count: imported })}
    >
      {duplicates > 0 && <p>{t('mail-files-duplicates', { count: duplicates })}</p>}
      {problems.length > SHOWN_MAX && <p>{t('mail-files-problems', { count: problems.length })}</p>}
      {problems.slice(-SHOWN_MAX).map((text, index) => (
        <p key={index}>{text}</p>
      ))}
    </Alert>
  );
}

export function FileImportCard() {
  const [t, account, folders] = [useT(), useAccount(), useFolderOptions()];
  const [files, setFiles] = useState<File[]>([]);
  const [current, setCurrent] = useState('');
  const [result, setResult] = useState<Result>();
  const send = async (mailbox: string) => {
    const params = { path: { account }, query: { mailbox } };
    const sum: Result = { imported: 0, duplicates: 0, problems: [] };
    setResult(undefined);
    for (const file of files) {
      const report = (text: string) =>
        sum.problems.push(t('mail-files-problem', { name: file.name, text }));
      setCurrent(file.name);
      try {
        const done = await call(
          api.POST('/accounts/{account}/messages/file', { params, ...fileBody(file) }),
        );
        sum.imported += done.imported;
        sum.duplicates += done.duplicates;
        for (const loss of LOSSES.filter((each) => done[each] > 0)) {
          report(t(`mail-files-${loss.replace('_', '-')}`, { count: done[loss] }));
        }
      } catch (error) {
        if (!(error instanceof ApiError)) throw error;
        report(errorText(error));
        if (error.code === 'not-a-mail-file') continue;
        sum.imported += Number(error.values.imported ?? 0);
        sum.problems.push(t('mail-files-stopped'));
        break;
      }
    }
    setResult(sum);
  };
  const form = useForm({
    initial: { folder: 'INBOX', name: '' },
    guard: false,
    submit: ({ folder, name }) => batch(() => send(folder || name.trim())),
  });
  return (
    <Card title={t('mail-files')} description={t('mail-files-help')}>
      <Form form={form} submit={t('mail-files-start')} disabled={files.length === 0}>
        <FilesField files={files} onChange={setFiles} />
        <Select
          {...form.field('folder')}
          label={t('mail-files-into')}
          options={[...folders, { value: '', label: t('mail-files-new') }]}
        />
        {form.values.folder === '' && (
          <TextField {...form.field('name')} label={t('mail-files-name')} required />
        )}
        {form.busy && <p role="status">{t('mail-files-sending', { name: current })}</p>}
        {result && <Outcome {...result} />}
      </Form>
    </Card>
  );
}
