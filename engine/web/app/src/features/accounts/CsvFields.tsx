import { useT } from '@/i18n';
import { FileField, TextArea, textOf, type FormState } from '@/ui';
import { useState } from 'react';

/** The rows of a CSV file, which are typed, pasted, or read from a chosen file. */
export function CsvFields(props: {
  form: Pick<FormState<{ csv: string }>, 'field'>;
  help: string;
  example: string;
  rows?: number;
}) {
  const [t, csv] = [useT(), props.form.field('csv')];
  const [file, setFile] = useState<File | null>(null);
  const choose = async (chosen: File | null) => {
    setFile(chosen);
    if (chosen) csv.onChange(await textOf(chosen));
  };
  return (
    <>
      <FileField
        name="file"
        label={t('import-file')}
        accept=".csv,.tsv,.txt,text/csv"
        value={file}
        onChange={(chosen) => void choose(chosen)}
      />
      <TextArea
        {...csv}
        label={t('import-rows')}
        help={props.help}
        placeholder={props.example}
        rows={props.rows}
        mono
        required
      />
    </>
  );
}
