import { api, call, useGet } from '@/api';
import { useAccess } from '@/app';
import { useT } from '@/i18n';
import {
  AddressField,
  Badge,
  Button,
  Card,
  Dialog,
  Form,
  IconButton,
  Loaded,
  Table,
  toast,
  useForm,
} from '@/ui';
import { Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';

const ONE = '/domains/{domain}/administrators/{account}';
const assign = (domain: string, account: string) =>
  call(api.PUT(ONE, { params: { path: { domain, account } } }));

function AssignDialog({ domain, onClose }: { domain: string; onClose: () => void }) {
  const t = useT();
  const form = useForm({
    initial: { account: '' },
    validate: ({ account }) => ({ account: account.trim() ? undefined : t('required') }),
    submit: async ({ account }) => void (await assign(domain, account.trim())),
    success: t('saved'),
    onDone: onClose,
  });
  return (
    <Dialog title={t('administrators-assign')} onClose={onClose}>
      <Form form={form} submit={t('add')} onCancel={onClose}>
        <AddressField
          {...form.field('account')}
          offer="accounts"
          anyCustomer
          label={t('account')}
          help={t('administrators-account-help')}
          autoFocus
          required
        />
      </Form>
    </Dialog>
  );
}

/** The administrators of a domain. An operator assigns accounts of other domains here. */
export default function AdministratorsPanel({ domain }: { domain: string }) {
  const [t, { operator }] = [useT(), useAccess()];
  const [assigning, setAssigning] = useState(false);
  const query = useGet('/domains/{domain}/administrators', { params: { path: { domain } } });
  const remove = async (account: string) => {
    await call(api.DELETE(ONE, { params: { path: { domain, account } } }));
    toast(t('administrators-removed', { address: account }), {
      undo: () => assign(domain, account),
    });
  };
  const add = (
    <Button icon={Plus} onPress={() => setAssigning(true)}>
      {t('administrators-assign')}
    </Button>
  );
  return (
    <Card
      title={t('administrators-title')}
      description={t('administrators-help')}
      actions={operator && add}
      flush
    >
      <Loaded query={query}>
        {({ items }) => (
          <Table
            label={t('administrators-title')}
            rows={items}
            rowKey={(one) => one.username}
            columns={[
              { id: 'address', header: t('account'), cell: (one) => one.address },
              { id: 'name', header: t('name'), cell: (one) => one.real_name },
              {
                id: 'by',
                header: t('administrators-through'),
                cell: (one) => (
                  <>
                    <Badge>
                      {t(one.assigned ? 'administrators-assigned' : 'administrators-by-role')}
                    </Badge>
                    {operator && one.assigned && (
                      <IconButton
                        icon={Trash2}
                        label={t('administrators-remove', { address: one.address })}
                        onPress={() => remove(one.address)}
                      />
                    )}
                  </>
                ),
              },
            ]}
          />
        )}
      </Loaded>
      {assigning && <AssignDialog domain={domain} onClose={() => setAssigning(false)} />}
    </Card>
  );
}
