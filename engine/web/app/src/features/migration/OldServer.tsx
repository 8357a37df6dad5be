import { api, call, type Schemas } from '@/api';
import { useAccess } from '@/app';
import { inDomain } from '@/features/domains/shared';
import { useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  Checkbox,
  confirm,
  Details,
  Dialog,
  Form,
  Grid,
  Muted,
  NumberField,
  PasswordField,
  Row,
  Select,
  TextArea,
  TextField,
  useForm,
} from '@/ui';
import { useState } from 'react';
import type { PartProps } from './shared';

type Server = Schemas['OldServer'];
type Security = Schemas['ImapSecurity'] | 'off';

const SERVICES = ['imap', 'pop3', 'submission'] as const;
type Service = (typeof SERVICES)[number];
const PORTS = { imap: [993, 143], pop3: [995, 110], submission: [465, 587] };
const SMTP_PORT = 25;
const standardPort = (name: Service, security: Security) => PORTS[name][security === 'tls' ? 0 : 1];

export function OldServer({ status: { domain, state, server }, mayChange }: PartProps) {
  const t = useT();
  const [editing, setEditing] = useState(false);
  const [tested, setTested] = useState<{ of: string; items: Schemas['OldServerCheck'][] }>();
  const settings = JSON.stringify(server);
  const test = async () => {
    setTested(undefined);
    const { items } = await call(
      api.POST('/domains/{domain}/migration/test', { ...inDomain(domain), body: {} }),
    );
    setTested({ of: settings, items });
  };
  const remove = async () =>
    (await confirm({
      title: t('migration-server'),
      body: t('migration-server-remove-help'),
      action: t('remove'),
      danger: true,
    })) && call(api.DELETE('/domains/{domain}/migration/server', inDomain(domain)));
  if (!mayChange)
    return <Card title={t('migration-server')} description={t('migration-server-reserved')} />;
  return (
    <Card title={t('migration-server')}>
      {server ? (
        <Facts server={server} checks={tested?.of === settings ? tested.items : []} />
      ) : state === 'migrating' ? (
        <Alert tone="warning">{t('migration-server-missing')}</Alert>
      ) : (
        <Muted>{t('migration-server-none')}</Muted>
      )}
      <Row>
        <Button onPress={() => setEditing(true)}>
          {t(server ? 'edit' : 'migration-server-set')}
        </Button>
        {server && <Button onPress={test}>{t('mail-import-test')}</Button>}
        {server && state !== 'migrating' && <Button onPress={remove}>{t('remove')}</Button>}
      </Row>
      {editing && <Editor domain={domain} server={server} onClose={() => setEditing(false)} />}
    </Card>
  );
}

function Facts({ server, checks }: { server: Server; checks: Schemas['OldServerCheck'][] }) {
  const t = useT();
  const { exclude = [], map = [] } = server.folders;
  const line = (name: string, text: string) => {
    const check = checks.find(({ service }) => service === name);
    return [
      t(`migration-service-${name}`),
      <div key={name}>
        {text} {check && !check.error && <Badge tone="success">{t('migration-works')}</Badge>}
        {check?.error && <Alert tone="danger">{check.error}</Alert>}
      </div>,
    ];
  };
  const describe = (one?: Schemas['OldService'] | null) =>
    one
      ? `${one.port}, ${t(one.security === 'none' ? 'migration-plain' : `mail-import-security-${one.security}`)}`
      : t('migration-service-off');
  return (
    <Details
      items={[
        [t('migration-host'), server.host],
        ...SERVICES.map((name) => line(name, describe(server[name]))),
        line('smtp', `${server.smtp_host}, ${server.smtp_port}`),
        [t('migration-service-dav'), server.dav_url ?? t('none')],
        [t('mail-import-master'), server.master ?? t('none')],
        exclude.length > 0 && [t('migration-exclude'), exclude.join(', ')],
        map.length > 0 && [
          t('migration-map'),
          map.map(({ from, to }) => `${from} → ${to}`).join(', '),
        ],
        [t('migration-split'), t(server.split_delivery ? 'yes' : 'no')],
      ]}
    />
  );
}

/** A standard port is left empty, so that it follows the encryption. */
function valuesOf(server?: Server | null) {
  const security = (name: Service): Security =>
    server ? (server[name]?.security ?? 'off') : 'tls';
  const port = (name: Service) => {
    const stored = server?.[name]?.port ?? null;
    return stored === standardPort(name, security(name)) ? null : stored;
  };
  return {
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
    ...(keepsMaster ? {} : master ? { master, password } : { master: null }),
    folders: {
      ...server?.folders,
      exclude: values.exclude.split('\n').filter((line) => line.trim()),
    },
    split_delivery,
    forget_passwords,
  };
}

function Editor({
  domain,
  server,
  onClose,
}: {
  domain: string;
  server?: Server | null;
  onClose: () => void;
}) {
  const [t, { operator }] = [useT(), useAccess()];
  const form = useForm({
    initial: valuesOf(server),
    fields: {
      'master-password-needed': 'password',
      'old-passwords-stored': 'forget_passwords',
      folders: 'exclude',
    },
    submit: (values) =>
      call(
        api.PATCH('/domains/{domain}/migration/server', {
          ...inDomain(domain),
          body: bodyOf(values, server),
        }),
      ),
    onDone: onClose,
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
        <TextField
          {...form.field('host')}
          label={t('migration-host')}
          help={t('migration-host-help')}
          mono
          required
          autoFocus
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
