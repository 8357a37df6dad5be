import { api, call, type Schemas } from '@/api';
import { useAccess } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Badge,
  Button,
  Card,
  CheckboxGroup,
  confirm,
  DataTable,
  Dialog,
  Empty,
  Form,
  Muted,
  Row,
  Secret,
  TextField,
  toast,
  useForm,
} from '@/ui';
import { KeyRound, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { CurrentPassword, of, type AccountProps } from './fields';

type AppPassword = Schemas['AppPassword'];
type Protocol = Schemas['AppProtocol'];

const PROTOCOLS: Record<Protocol, string> = {
  imap: 'IMAP',
  submission: 'SMTP',
  pop3: 'POP3',
  jmap: 'JMAP',
  dav: 'DAV',
  managesieve: 'ManageSieve',
  http: 'HTTP',
};
const NAME_MAX = 100;

function Create({ account, onClose }: AccountProps & { onClose: () => void }) {
  const [t, access] = [useT(), useAccess()];
  const [password, setPassword] = useState<string>();
  const form = useForm({
    initial: { name: '', protocols: ['imap', 'submission'] as Protocol[], current_password: '' },
    fields: { 'name-taken': 'name', 'invalid-text': 'name', 'no-protocols': 'protocols' },
    submit: (body) => call(api.POST('/accounts/{account}/app-passwords', { ...of(account), body })),
    onDone: (created) => setPassword(created.password),
  });
  const options = (Object.keys(PROTOCOLS) as Protocol[]).map((value) => ({
    value,
    label: t(`creds-protocol-${value}`),
  }));
  return (
    <Dialog title={t('creds-app-new')} onClose={onClose}>
      {password ? (
        <>
          <p>{t('creds-app-created', { login: access.address ?? account })}</p>
          <Secret label={form.values.name} value={password} />
          <Row>
            <Button variant="primary" onPress={onClose} autoFocus>
              {t('done')}
            </Button>
          </Row>
        </>
      ) : (
        <Form form={form} submit={t('create')} onCancel={onClose}>
          <TextField
            {...form.field('name')}
            label={t('name')}
            help={t('creds-app-name-help')}
            maxLength={NAME_MAX}
            autoComplete="off"
            autoFocus
            required
          />
          <CheckboxGroup
            {...form.field('protocols')}
            label={t('creds-app-protocols')}
            options={options}
          />
          <CurrentPassword form={form} />
        </Form>
      )}
    </Dialog>
  );
}

/** The app passwords of an account. Only its owner can add one. */
export function AppPasswords({ account, own }: AccountProps & { own: boolean }) {
  const [t, f] = [useT(), useFormat()];
  const [open, setOpen] = useState(false);
  const revoke = ({ id }: AppPassword) =>
    call(
      api.DELETE('/accounts/{account}/app-passwords/{id}', { params: { path: { account, id } } }),
    );
  const question = (rows: readonly AppPassword[]) => ({
    title: t('creds-app-revoke-title', { count: rows.length }),
    body: t('creds-app-revoke-help', { names: f.list(rows.map((row) => row.name)) }),
    action: t('creds-revoke'),
    danger: true,
  });
  const revokeOne = async (row: AppPassword) => {
    if (!(await confirm(question([row])))) return;
    await revoke(row);
    toast(t('creds-app-revoked'));
  };
  const add = own && (
    <Button variant="primary" icon={Plus} onPress={() => setOpen(true)}>
      {t('creds-app-new')}
    </Button>
  );
  return (
    <>
      <Card title={t('creds-app-title')} description={t('creds-app-help')} actions={add} flush>
        <DataTable<AppPassword>
          id="app-passwords"
          prefix="a"
          label={t('creds-app-title')}
          deps={[account]}
          load={(query) =>
            call(
              api.GET('/accounts/{account}/app-passwords', {
                params: { path: { account }, query },
              }),
            )
          }
          rowKey={(row) => row.id}
          rowName={(row) => row.name}
          defaultSort={{ sort: 'name', order: 'asc' }}
          columns={[
            { id: 'name', header: t('name'), sortable: true, cell: (row) => row.name },
            {
              id: 'protocols',
              header: t('creds-app-protocols'),
              cell: (row) => (
                <Row>
                  {row.protocols.map((name) => (
                    <Badge key={name}>{PROTOCOLS[name]}</Badge>
                  ))}
                </Row>
              ),
            },
            {
              id: 'created',
              header: t('creds-app-created-on'),
              sortable: true,
              cell: (row) => f.date(new Date(row.created_ms)),
            },
            {
              id: 'last_used',
              header: t('creds-app-last-used'),
              sortable: true,
              cell: (row) =>
                row.last_used_ms ? f.date(new Date(row.last_used_ms)) : <Muted>{t('never')}</Muted>,
            },
          ]}
          rowActions={(row) => [
            {
              label: t('creds-revoke'),
              icon: Trash2,
              danger: true,
              onAction: () => revokeOne(row),
            },
          ]}
          bulk={[
            {
              label: t('creds-revoke'),
              icon: Trash2,
              danger: true,
              confirm: question,
              each: revoke,
            },
          ]}
          empty={
            <Empty icon={KeyRound} title={t('creds-app-empty')}>
              {t(own ? 'creds-app-empty-own' : 'creds-app-empty-other')}
            </Empty>
          }
        />
      </Card>
      {open && <Create account={account} onClose={() => setOpen(false)} />}
    </>
  );
}
