import { api, ApiError, call, type Schemas } from '@/api';
import { useAccess } from '@/app';
import { CsvFields } from '@/features/accounts/CsvFields';
import { errorText, useT } from '@/i18n';
import {
  AddressField,
  Alert,
  Button,
  Checkbox,
  Dialog,
  Form,
  NumberField,
  PasswordField,
  RadioGroup,
  Select,
  TextArea,
  TextField,
  useForm,
} from '@/ui';
import { useRef, useState } from 'react';

type Security = Schemas['ImapSecurity'];

const EXAMPLE = 'account,login,password\nann@example.org,ann,…';

export function StartDialog({
  again,
  onClose,
}: {
  again?: Schemas['ImapImport'];
  onClose: () => void;
}) {
  const [t, { operator }] = [useT(), useAccess()];
  const [rows, setRows] = useState<Schemas['ImapImportStart'][]>([]);
  const testing = useRef(false);
  const form = useForm({
    initial: {
      host: again?.host ?? '',
      port: null as number | null,
      security: 'tls' as Security,
      scope: 'one' as 'one' | 'many',
      account: again?.address ?? '',
      login: again?.login ?? '',
      csv: '',
      master: '',
      password: '',
      keep_deleted: false,
      pop3: false,
      folders: '',
    },
    submit: async ({ scope, account, login, csv, folders, ...rest }) => {
      const exclude = folders.split('\n').flatMap((line) => line.trim() || []);
      const server = { ...rest, folders: { exclude } };
      const test = testing.current;
      setRows([]);
      const body = { ...server, test, ...(scope === 'one' ? { account, login } : { csv }) };
      const { items } = await call(api.POST('/imap-imports', { body }));
      setRows(test ? items : items.filter((row) => row.error));
      return !test && items.every((row) => !row.error);
    },
    onDone: (started) => started && onClose(),
  });
  const test = async () => {
    testing.current = true;
    await form.submit();
    testing.current = false;
  };
  const securities: Security[] = operator ? ['tls', 'starttls', 'none'] : ['tls', 'starttls'];
  const { scope, master, security } = form.values;
  const testButton = (
    <Button disabled={form.busy} onPress={test}>
      {t('mail-import-test')}
    </Button>
  );
  return (
    <Dialog title={t('mail-import-new')} onClose={onClose}>
      <Form form={form} submit={t('mail-import-start')} onCancel={onClose} actions={testButton}>
        <TextField
          {...form.field('host')}
          label={t('mail-import-host')}
          placeholder="imap.example.org"
          mono
          required
          autoFocus
        />
        <Select
          {...form.field('security')}
          label={t('mail-import-security')}
          options={securities.map((value) => ({
            value,
            label: t(`mail-import-security-${value}`),
          }))}
        />
        <NumberField
          {...form.field('port')}
          label={t('mail-import-port')}
          placeholder={security === 'tls' ? '993' : '143'}
          min={1}
          max={65535}
        />
        <RadioGroup
          {...form.field('scope')}
          label={t('mail-import-scope')}
          options={[
            { value: 'one', label: t('mail-import-one') },
            { value: 'many', label: t('mail-import-many') },
          ]}
        />
        {scope === 'one' ? (
          <>
            <AddressField
              {...form.field('account')}
              offer="accounts"
              label={t('mail-import-account')}
              required
            />
            <TextField
              {...form.field('login')}
              label={t('mail-import-login')}
              help={t('mail-import-login-help')}
              autoComplete="off"
              mono
            />
          </>
        ) : (
          <CsvFields form={form} help={t('mail-import-rows-help')} example={EXAMPLE} />
        )}
        <TextField
          {...form.field('master')}
          label={t('mail-import-master')}
          help={t('mail-import-master-help')}
          autoComplete="off"
          mono
        />
        {(scope === 'one' || master) && (
          <PasswordField
            {...form.field('password')}
            label={t(master ? 'mail-import-master-password' : 'mail-import-password')}
            help={t('mail-import-password-help')}
            autoComplete="new-password"
            required
          />
        )}
        <Checkbox
          {...form.field('keep_deleted')}
          label={t('mail-import-keep')}
          help={t('mail-import-keep-help')}
        />
        <Checkbox
          {...form.field('pop3')}
          label={t('mail-import-pop3')}
          help={t('mail-import-pop3-help')}
        />
        <TextArea
          {...form.field('folders')}
          label={t('mail-import-exclude')}
          help={t('mail-import-exclude-help')}
          mono
        />
        {rows.map(({ account, error, messages }, index) => (
          <Alert key={index} tone={error ? 'danger' : 'success'} title={account}>
            {error
              ? errorText(new ApiError(422, error))
              : t('mail-import-tested', { count: messages ?? 0 })}
          </Alert>
        ))}
      </Form>
    </Dialog>
  );
}
