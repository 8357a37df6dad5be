// The tab of the Access page on which an operator manages resellers.

import { api, call } from '@/api';
import { path } from '@/app';
import { StaffDialog } from '@/features/session/StaffDialog';
import { useT } from '@/i18n';
import { Badge, Button, Card, DataTable, Dialog, Empty, Form, Link } from '@/ui';
import { Row, confirm, toast, useForm, type Column } from '@/ui';
import { Ban, CircleCheck, Plus, Store, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { AllowanceFields, allowanceValues, Total, TOTALS, type Reseller } from './allowance';

function NewReseller({ onClose }: { onClose: () => void }) {
  const t = useT();
  const [generated, setGenerated] = useState<string>();
  const form = useForm({
    initial: { username: '', real_name: '', password: '', ...allowanceValues() },
    fields: { 'name-taken': 'username', 'invalid-operator-name': 'username' },
    submit: ({ username, real_name, password, ...allowance }) => {
      const body = { username, real_name, password: password || undefined, allowance };
      return call(api.POST('/resellers', { body }));
    },
    onDone: ({ password }) => (password ? setGenerated(password) : onClose()),
  });
  return (
    <StaffDialog title={t('resellers-add')} form={form} generated={generated} onClose={onClose}>
      <AllowanceFields form={form} />
    </StaffDialog>
  );
}

function EditAllowance({ of, onClose }: { of: Reseller; onClose: () => void }) {
  const [t, params] = [useT(), { path: { reseller: of.username } }];
  const form = useForm({
    initial: allowanceValues(of.allowance),
    submit: (body) => call(api.PUT('/resellers/{reseller}/allowance', { params, body })),
    success: t('saved'),
    onDone: onClose,
  });
  return (
    <Dialog title={t('resellers-allowance-of', { name: of.username })} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <AllowanceFields form={form} />
      </Form>
    </Dialog>
  );
}

const setDisabled = (account: string, disabled: boolean) =>
  call(api.PATCH('/accounts/{account}', { params: { path: { account } }, body: { disabled } }));

export function Resellers() {
  const t = useT();
  const [adding, setAdding] = useState(false);
  const [editing, setEditing] = useState<Reseller>();
  const toggle = async ({ username, disabled }: Reseller) => {
    await setDisabled(username, !disabled);
    toast(t('saved'), { undo: () => setDisabled(username, disabled) });
  };
  const remove = async ({ username: name }: Reseller) => {
    const [title, body] = [t('resellers-remove-title', { name }), t('operators-delete-body')];
    if (!(await confirm({ title, body, action: t('remove'), danger: true, typeName: name })))
      return;
    const params = { path: { account: name }, query: { confirm: name } };
    await call(api.DELETE('/accounts/{account}', { params }));
    toast(t('resellers-removed'));
  };
  const columns: Column<Reseller>[] = [
    {
      id: 'username',
      header: t('operators-username'),
      sortable: true,
      cell: ({ username, disabled }) => (
        <Row>
          <Link to={path`/accounts/${username}/security`}>{username}</Link>
          {disabled && <Badge tone="warning">{t('disabled')}</Badge>}
        </Row>
      ),
    },
    { id: 'name', header: t('name'), sortable: true, cell: (row) => row.real_name },
    ...TOTALS.map((total) => ({
      id: total,
      header: t(`resellers-${total}`),
      cell: (row: Reseller) => <Total hideLabel of={row} total={total} />,
    })),
  ];
  const add = (
    <Button variant="primary" icon={Plus} onPress={() => setAdding(true)}>
      {t('resellers-add')}
    </Button>
  );
  return (
    <>
      <Card flush description={t('resellers-help')} actions={add}>
        <DataTable<Reseller>
          id="resellers"
          label={t('resellers-title')}
          load={(query) => call(api.GET('/resellers', { params: { query } }))}
          rowKey={(row) => row.username}
          defaultSort={{ sort: 'username', order: 'asc' }}
          columns={columns}
          rowActions={(row) => [
            { label: t('resellers-edit'), onAction: () => setEditing(row) },
            {
              label: t(row.disabled ? 'operators-enable' : 'operators-disable'),
              icon: row.disabled ? CircleCheck : Ban,
              onAction: () => toggle(row),
            },
            {
              label: t('remove'),
              icon: Trash2,
              danger: true,
              hidden: row.assigned.customers > 0,
              onAction: () => remove(row),
            },
          ]}
          empty={<Empty icon={Store} title={t('resellers-empty')} />}
        />
      </Card>
      {adding && <NewReseller onClose={() => setAdding(false)} />}
      {editing && <EditAllowance of={editing} onClose={() => setEditing(undefined)} />}
    </>
  );
}
