import { api, call, type Schemas } from '@/api';
import { path, useAccess } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Badge,
  Button,
  Card,
  DataTable,
  Dialog,
  Form,
  Link,
  PasswordField,
  Row,
  Secret,
  TextField,
  confirm,
  toast,
  useForm,
} from '@/ui';
import { Ban, CircleCheck, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';

type Operator = Schemas['Account'];

function NewOperator({ onClose }: { onClose: () => void }) {
  const t = useT();
  const [generated, setGenerated] = useState<string>();
  const form = useForm({
    initial: { username: '', real_name: '', password: '' },
    fields: { 'name-taken': 'username', 'invalid-operator-name': 'username' },
    submit: (values) =>
      call(api.POST('/operators', { body: { ...values, password: values.password || undefined } })),
    onDone: ({ password }) => (password ? setGenerated(password) : onClose()),
  });
  return (
    <Dialog title={t('operators-add')} onClose={onClose}>
      {generated ? (
        <>
          <Secret
            label={t('operators-password-of', { name: form.values.username })}
            value={generated}
          />
          <Row>
            <Button variant="primary" onPress={onClose}>
              {t('done')}
            </Button>
          </Row>
        </>
      ) : (
        <Form form={form} submit={t('create')} onCancel={onClose}>
          <TextField
            {...form.field('username')}
            label={t('operators-username')}
            help={t('operators-username-help')}
            autoComplete="off"
            autoFocus
            required
          />
          <TextField {...form.field('real_name')} label={t('name')} />
          <PasswordField
            {...form.field('password')}
            label={t('sign-in-password')}
            help={t('operators-password-help')}
            autoComplete="new-password"
          />
        </Form>
      )}
    </Dialog>
  );
}

export function Operators() {
  const [t, f] = [useT(), useFormat()];
  const me = useAccess().account;
  const [adding, setAdding] = useState(false);
  const change = ({ username }: Operator, body: Schemas['AccountUpdate']) =>
    call(api.PATCH('/accounts/{account}', { params: { path: { account: username } }, body }));
  const toggle = async (row: Operator) => {
    await change(row, { disabled: !row.disabled });
    toast(t('saved'), { undo: () => change(row, { disabled: row.disabled }) });
  };
  // An operator with a mailbox loses only the role.
  const remove = async (row: Operator) => {
    const name = row.username;
    const body = t(row.domain ? 'operators-demote-body' : 'operators-delete-body');
    const question = { title: t('operators-remove-title', { name }), body, action: t('remove') };
    if (!(await confirm({ ...question, danger: true, typeName: row.domain ? undefined : name })))
      return;
    const params = { path: { account: name }, query: { confirm: name } };
    await (row.domain
      ? change(row, { role: 'owner' })
      : call(api.DELETE('/accounts/{account}', { params })));
    toast(t('operators-removed'));
  };
  return (
    <>
      <Card
        flush
        description={t('operators-help')}
        actions={
          <Button variant="primary" icon={Plus} onPress={() => setAdding(true)}>
            {t('operators-add')}
          </Button>
        }
      >
        <DataTable<Operator>
          id="operators"
          label={t('operators-title')}
          load={(query) => call(api.GET('/operators', { params: { query } }))}
          rowKey={(row) => row.username}
          defaultSort={{ sort: 'username', order: 'asc' }}
          columns={[
            {
              id: 'username',
              header: t('operators-username'),
              sortable: true,
              cell: (row) => (
                <Row>
                  <Link to={path`/accounts/${row.username}/security`}>{row.username}</Link>
                  {row.username === me && <Badge tone="info">{t('operators-you')}</Badge>}
                </Row>
              ),
            },
            { id: 'name', header: t('name'), sortable: true, cell: (row) => row.real_name },
            {
              id: 'state',
              header: t('state'),
              cell: (row) => (
                <Badge tone={row.disabled ? 'warning' : 'success'}>
                  {t(row.disabled ? 'disabled' : 'enabled')}
                </Badge>
              ),
            },
            {
              id: 'created',
              header: t('tokens-created-at'),
              sortable: true,
              cell: (row) => f.date(new Date(row.created_ms)),
            },
          ]}
          rowActions={(row) => [
            {
              label: t(row.disabled ? 'operators-enable' : 'operators-disable'),
              icon: row.disabled ? CircleCheck : Ban,
              hidden: row.username === me,
              onAction: () => toggle(row),
            },
            { label: t('remove'), icon: Trash2, danger: true, onAction: () => remove(row) },
          ]}
        />
      </Card>
      {adding && <NewOperator onClose={() => setAdding(false)} />}
    </>
  );
}
