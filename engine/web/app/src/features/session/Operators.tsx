import { api, call, type Schemas } from '@/api';
import { path, useAccess } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Badge, Button, Card, DataTable, Link, Row, confirm, toast, useForm } from '@/ui';
import { Ban, CircleCheck, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { StaffDialog } from './StaffDialog';

type Operator = Schemas['Account'];
/** The path of the list in the API, and the beginning of its messages. */
type Kind = 'operators' | 'support-accounts';

function NewOperator({ kind, onClose }: { kind: Kind; onClose: () => void }) {
  const t = useT();
  const [generated, setGenerated] = useState<string>();
  const form = useForm({
    initial: { username: '', real_name: '', password: '' },
    fields: { 'name-taken': 'username', 'invalid-operator-name': 'username' },
    submit: (values) =>
      call(api.POST(`/${kind}`, { body: { ...values, password: values.password || undefined } })),
    onDone: ({ password }) => (password ? setGenerated(password) : onClose()),
  });
  return (
    <StaffDialog title={t(`${kind}-add`)} form={form} generated={generated} onClose={onClose} />
  );
}

export function Operators({ kind }: { kind: Kind }) {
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
    const question = { title: t(`${kind}-remove-title`, { name }), body, action: t('remove') };
    if (!(await confirm({ ...question, danger: true, typeName: row.domain ? undefined : name })))
      return;
    const params = { path: { account: name }, query: { confirm: name } };
    await (row.domain
      ? change(row, { role: 'owner' })
      : call(api.DELETE('/accounts/{account}', { params })));
    toast(t(`${kind}-removed`));
  };
  return (
    <>
      <Card
        flush
        description={t(`${kind}-help`)}
        actions={
          <Button variant="primary" icon={Plus} onPress={() => setAdding(true)}>
            {t(`${kind}-add`)}
          </Button>
        }
      >
        <DataTable<Operator>
          id={kind}
          label={t(`${kind}-title`)}
          load={(query) => call(api.GET(`/${kind}`, { params: { query } }))}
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
      {adding && <NewOperator kind={kind} onClose={() => setAdding(false)} />}
    </>
  );
}
