// The form for the settings of an old server, whether one domain has it or many share it.

import type { Schemas } from '@/api';
import { useAccess } from '@/app';
import { useT } from '@/i18n';
import {
  Alert,
  Checkbox,
  Dialog,
  Form,
  Grid,
  NumberField,
  PasswordField,
  Select,
  TextArea,
  TextField,
  useForm,
} from '@/ui';
import { DEFAULT_LOGIN_FORMAT, SERVICES, type Server } from './shared';

type Security = Schemas['ImapSecurity'] | 'off';
type Service = (typeof SERVICES)[number];

const PORTS = { imap: [993, 143], pop3: [995, 110], submission: [465, 587] };
const SMTP_PORT = 25;
const standardPort = (name: Service, security: Security) => PORTS[name][security === 'tls' ? 0 : 1];

/** A standard port is left empty, so that it follows the encryption. */
function valuesOf(server?: Server | null) {
  const security = (name: Service): Security =>
    server ? (server[name]?.security ?? 'off') : 'tls';
  const port = (name: Service) => {
    const stored = server?.[name]?.port ?? null;
    return stored === standardPort(name, security(name)) ? null : stored;
  };
  return {
    name: server?.name ?? '',
    host: server?.host ?? '',
    imap: security('imap'),
    imap_port: port('imap'),
    pop3: security('pop3'),
    pop3_port: port('pop3'),
    submission: security('submission'),
    submission_port: port('submission'),
    smtp_host: server && server.smtp_host !== server.host ? server.smtp_host : '',
    smtp_port: server?.smtp_port ?? null,
    dav_url: server?.dav_url ?? '',
    master: server?.master ?? '',
    password: '',
    login_format: server?.login_format ?? '',
    exclude: server?.folders.exclude?.join('\n') ?? '',
    split_delivery: server?.split_delivery ?? false,
    forget_passwords: false,
  };
}

function bodyOf(
  values: ReturnType<typeof valuesOf>,
  server?: Server | null,
): Schemas['OldServerUpdate'] {
  const { host, master, password, split_delivery, forget_passwords } = values;
  const service = (name: Service) => {
    const security = values[name];
    return security === 'off'
      ? null
      : { security, port: values[`${name}_port`] ?? standardPort(name, security) };
  };
  const keepsMaster = master === server?.master && !password;
  return {
    host,
    imap: service('imap'),
    pop3: service('pop3'),
    submission: service('submission'),
    smtp_host: values.smtp_host || host,
    smtp_port: values.smtp_port ?? SMTP_PORT,
    dav_url: values.dav_url.trim() || null,
    login_format: values.login_format.trim() || null,
    ...(keepsMaster ? {} : master ? { master, password } : { master: null }),
    folders: {
      ...server?.folders,
      exclude: values.exclude.split('\n').filter((line) => line.trim()),
    },
    split_delivery,
    forget_passwords,
  };
}

interface EditorProps {
  server?: Server | null;
  /** Whether the server has a name of its own, and any number of domains. */
  isShared?: boolean;
  save: (body: Schemas['OldServerUpdate']) => Promise<unknown>;
  /** Runs after `save`, with the name that was entered. */
  onSaved?: (name: string) => unknown;
  onClose: () => void;
}

export function ServerEditor({ server, isShared, save, onSaved, onClose }: EditorProps) {
  const [t, { operator }] = [useT(), useAccess()];
  const form = useForm({
    initial: valuesOf(server),
    fields: {
      'master-password-needed': 'password',
      'old-passwords-stored': 'forget_passwords',
      folders: 'exclude',
    },
    submit: async (values) => {
      const name = values.name.trim();
      await save({ ...bodyOf(values, server), ...(isShared && { name }) });
      return name;
    },
    onDone: (name) => {
      onClose();
      return onSaved?.(name);
    },
  });
  const { values } = form;
  const options = (name: Service) =>
    (['tls', 'starttls', 'none', 'off'] as const)
      .filter((value) => (value !== 'none' || operator) && (value !== 'off' || name !== 'imap'))
      .map((value) => ({
        value,
        label: t(value === 'off' ? 'migration-service-off' : `mail-import-security-${value}`),
      }));
  const label = (id: string, name: string) => t(id, { service: t(`migration-service-${name}`) });
  const port = (name: Service | 'smtp', standard: number) => (
    <NumberField
      {...form.field(`${name}_port`)}
      label={label('migration-port', name)}
      placeholder={`${standard}`}
      min={1}
      max={65535}
    />
  );
  return (
    <Dialog wide title={t('migration-server')} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        {operator && server && !server.by_operator && (
          <Alert tone="warning">{t('migration-server-takeover')}</Alert>
        )}
        {isShared && (
          <TextField
            {...form.field('name')}
            label={t('name')}
            help={t('old-servers-name-help')}
            mono
            required
            autoFocus
          />
        )}
        <TextField
          {...form.field('host')}
          label={t('migration-host')}
          help={t('migration-host-help')}
          mono
          required
          autoFocus={!isShared}
        />
        {SERVICES.map((name) => (
          <Grid key={name}>
            <Select
              {...form.field(name)}
              label={label('migration-security', name)}
              options={options(name)}
            />
            {values[name] !== 'off' && port(name, standardPort(name, values[name]))}
          </Grid>
        ))}
        <Grid>
          <TextField
            {...form.field('smtp_host')}
            label={t('migration-smtp-host')}
            placeholder={values.host}
            mono
          />
          {port('smtp', SMTP_PORT)}
        </Grid>
        <TextField
          {...form.field('dav_url')}
          label={t('migration-service-dav')}
          help={t('migration-dav-help')}
          mono
        />
        <TextField
          {...form.field('master')}
          label={t('mail-import-master')}
          help={t('mail-import-master-help')}
          autoComplete="off"
          mono
        />
        {values.master && (
          <PasswordField
            {...form.field('password')}
            label={t('mail-import-master-password')}
            help={t('migration-password-help')}
            autoComplete="new-password"
            required={values.master !== server?.master}
          />
        )}
        <TextField
          {...form.field('login_format')}
          label={t('migration-login-format')}
          help={t('migration-login-format-help')}
          placeholder={DEFAULT_LOGIN_FORMAT}
          mono
        />
        <TextArea
          {...form.field('exclude')}
          label={t('migration-exclude')}
          help={t('migration-exclude-help')}
          rows={2}
        />
        <Checkbox
          {...form.field('split_delivery')}
          label={t('migration-split')}
          help={t('migration-split-help')}
        />
        {server && (
          <Checkbox
            {...form.field('forget_passwords')}
            label={t('migration-forget')}
            help={t('migration-forget-help')}
          />
        )}
      </Form>
    </Dialog>
  );
}
