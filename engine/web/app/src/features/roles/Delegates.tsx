import { api, call, type Schemas } from '@/api';
import { useDomain } from '@/app';
import { useT } from '@/i18n';
import {
  AddressField,
  Badge,
  Button,
  Card,
  CheckboxGroup,
  DataTable,
  Dialog,
  Empty,
  Form,
  Muted,
  Page,
  Row,
  Switch,
  toast,
  useForm,
} from '@/ui';
import { Pencil, Plus, Trash2, UserCog } from 'lucide-react';
import { useState } from 'react';
import { FormerStaff } from './FormerStaff';

type Delegate = Schemas['Delegate'];
const RIGHTS: Schemas['Right'][] = [
  'accounts',
  'aliases',
  'filter',
  'quarantine',
  'log',
  'tickets',
  'legal-hold',
  'journal',
];
const ONE = '/domains/{domain}/delegates/{account}';

const appoint = (
  domain: string,
  account: string,
  { rights, locked_closed }: Schemas['NewDelegate'],
) => call(api.PUT(ONE, { params: { path: { domain, account } }, body: { rights, locked_closed } }));

function DelegateDialog({ delegate, onClose }: { delegate?: Delegate; onClose: () => void }) {
  const [t, domain] = [useT(), useDomain()];
  const form = useForm({
    initial: {
      account: delegate?.address ?? '',
      rights: (delegate?.rights ?? []) as string[],
      locked_closed: delegate?.locked_closed ?? true,
    },
    validate: ({ account, rights }) => ({
      account: account.trim() ? undefined : t('required'),
      rights: rights.length > 0 ? undefined : t('error-no-rights'),
    }),
    submit: async ({ account, rights, locked_closed }) => {
      await appoint(domain, account.trim(), {
        rights: RIGHTS.filter((right) => rights.includes(right)),
        locked_closed,
      });
    },
    success: t('saved'),
    onDone: onClose,
  });
  return (
    <Dialog title={t(delegate ? 'delegates-edit' : 'delegates-add')} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <AddressField
          {...form.field('account')}
          offer="accounts"
          label={t('account')}
          help={t('delegates-account-help')}
          placeholder={`name@${domain}`}
          readOnly={Boolean(delegate)}
          autoFocus={!delegate}
          required
        />
        <CheckboxGroup
          {...form.field('rights')}
          label={t('delegates-rights')}
          options={RIGHTS.map((value) => ({
            value,
            label: t(`right-${value}`),
            help: t(`right-${value}-help`),
          }))}
        />
        <Switch
          {...form.field('locked_closed')}
          label={t('delegates-locked-closed')}
          help={t('delegates-locked-help')}
        />
      </Form>
    </Dialog>
  );
}

export default function Delegates() {
  const [t, domain] = [useT(), useDomain()];
  const [edited, setEdited] = useState<{ delegate?: Delegate }>();
  const remove = ({ username, inherited_from }: Delegate) =>
    call(
      api.DELETE(ONE, {
        params: { path: { domain: inherited_from ?? domain, account: username } },
      }),
    );
  const restore = (one: Delegate) => appoint(one.inherited_from ?? domain, one.username, one);
  const add = (
    <Button variant="primary" icon={Plus} onPress={() => setEdited({})}>
      {t('delegates-add')}
    </Button>
  );
  return (
    <Page title={t('delegates-title')} help={t('delegates-help')} actions={add}>
      <Card flush>
        <DataTable
          id="delegates"
          label={t('delegates-title')}
          deps={[domain]}
          load={(query) =>
            call(api.GET('/domains/{domain}/delegates', { params: { path: { domain }, query } }))
          }
          rowKey={(one) => `${one.username} ${one.inherited_from}`}
          rowName={(one) => one.address}
          defaultSort={{ sort: 'address', order: 'asc' }}
          columns={[
            {
              id: 'address',
              header: t('account'),
              sortable: true,
              cell: (one) => (
                <>
                  <div>{one.address}</div>
                  {one.inherited_from && (
                    <Muted>{t('delegates-inherited', { domain: one.inherited_from })}</Muted>
                  )}
                </>
              ),
            },
            { id: 'name', header: t('name'), sortable: true, cell: (one) => one.real_name },
            {
              id: 'rights',
              header: t('delegates-rights'),
              cell: (one) => (
                <Row>
                  {one.rights.map((right) => (
                    <Badge key={right} tone="info">
                      {t(`right-${right}`)}
                    </Badge>
                  ))}
                </Row>
              ),
            },
            {
              id: 'locked',
              header: t('delegates-locked'),
              cell: (one) => (
                <Badge tone={one.locked_closed ? 'neutral' : 'warning'}>
                  {t(one.locked_closed ? 'delegates-closed' : 'delegates-open')}
                </Badge>
              ),
            },
          ]}
          rowActions={(one) => [
            {
              label: t('edit'),
              icon: Pencil,
              hidden: Boolean(one.inherited_from),
              onAction: () => setEdited({ delegate: one }),
            },
            {
              label: t('remove'),
              icon: Trash2,
              danger: true,
              onAction: async () => {
                await remove(one);
                toast(t('delegates-removed', { address: one.address }), {
                  undo: () => restore(one),
                });
              },
            },
          ]}
          bulk={[{ label: t('remove'), icon: Trash2, danger: true, each: remove, undo: restore }]}
          empty={
            <Empty icon={UserCog} title={t('delegates-empty')}>
              {t('delegates-empty-help')}
            </Empty>
          }
        />
      </Card>
      <FormerStaff domains={[domain]} />
      <Card title={t('delegates-limits')}>
        <p>{t('delegates-limits-text')}</p>
        <Muted>{t('delegates-limits-lock')}</Muted>
      </Card>
      {edited && <DelegateDialog {...edited} onClose={() => setEdited(undefined)} />}
    </Page>
  );
}
