// The accounts of a domain that are under legal hold.

import { api, call, type Schemas } from '@/api';
import { path, useAccess, useDomain } from '@/app';
import { useFormat, useT } from '@/i18n';
import { AddressField, Badge, Button, confirm, DataTable, Dialog, Empty, Form } from '@/ui';
import { Link, Page, Row, TextField, Time, toast, useForm, type Column } from '@/ui';
import { LockOpen, Pencil, Plus, Scale } from 'lucide-react';
import { useState } from 'react';

type Hold = Schemas['LegalHold'];

function useColumns(domain: string): Column<Hold>[] {
  const t = useT();
  const f = useFormat();
  return [
    {
      id: 'address',
      header: t('account'),
      sortable: true,
      cell: (hold) => (
        <Row>
          <Link to={path`/domains/${domain}/legal-holds/${hold.address}`}>{hold.address}</Link>
          {!hold.in_effect && <Badge tone="warning">{t('legal-hold-pending')}</Badge>}
          {hold.by_operator && <Badge>{t('legal-hold-by-operator')}</Badge>}
        </Row>
      ),
    },
    { id: 'reason', header: t('legal-hold-reason'), cell: (hold) => <bdi>{hold.reason}</bdi> },
    {
      id: 'since',
      header: t('legal-hold-since'),
      sortable: true,
      cell: (hold) => <Time value={new Date(hold.since_ms)} />,
    },
    {
      id: 'size',
      header: t('legal-hold-size'),
      sortable: true,
      cell: (hold) => f.size(hold.deleted_bytes),
    },
  ];
}

/** Places a legal hold, or changes the reason of `edited`. */
function PlaceDialog({ edited, onClose }: { edited?: Hold; onClose: () => void }) {
  const t = useT();
  const form = useForm({
    initial: { account: edited?.address ?? '', reason: edited?.reason ?? '' },
    submit: ({ account, reason }) => {
      const params = { path: { account: account.trim() } };
      return call(api.PUT('/accounts/{account}/legal-hold', { params, body: { reason } }));
    },
    onDone: ({ address }) => {
      toast(t('legal-hold-placed', { name: address }));
      onClose();
    },
  });
  const title = t(edited ? 'legal-hold-edit' : 'legal-hold-place');
  return (
    <Dialog title={title} onClose={onClose}>
      <Form form={form} submit={title} onCancel={onClose}>
        {!edited && (
          <AddressField {...form.field('account')} label={t('account')} required autoFocus />
        )}
        <TextField
          {...form.field('reason')}
          label={t('legal-hold-reason')}
          help={t('legal-hold-reason-help')}
          required
        />
      </Form>
    </Dialog>
  );
}

export default function LegalHolds() {
  const t = useT();
  const domain = useDomain();
  const { operator } = useAccess();
  const [dialog, setDialog] = useState<{ edited?: Hold }>();
  const lift = async ({ account, address }: Hold) => {
    const agreed = await confirm({
      title: t('legal-hold-lift-title', { name: address }),
      body: t('legal-hold-lift-effect'),
      action: t('legal-hold-lift'),
      danger: true,
    });
    if (!agreed) return;
    await call(api.DELETE('/accounts/{account}/legal-hold', { params: { path: { account } } }));
    toast(t('legal-hold-lifted', { name: address }));
  };
  const actions = (hold: Hold) => {
    const hidden = hold.by_operator && !operator;
    const edit = () => setDialog({ edited: hold });
    return [
      { label: t('legal-hold-edit'), icon: Pencil, hidden, onAction: edit },
      {
        label: t('legal-hold-lift'),
        icon: LockOpen,
        danger: true,
        hidden,
        onAction: () => lift(hold),
      },
    ];
  };
  return (
    <Page
      title={t('legal-hold-title')}
      help={t('legal-hold-help')}
      actions={
        <Button variant="primary" icon={Plus} onPress={() => setDialog({})}>
          {t('legal-hold-place')}
        </Button>
      }
    >
      <DataTable<Hold>
        label={t('legal-hold-title')}
        deps={[domain]}
        load={(query) => call(api.GET('/legal-holds', { params: { query: { ...query, domain } } }))}
        rowKey={(hold) => hold.account}
        rowName={(hold) => hold.address}
        columns={useColumns(domain)}
        rowActions={actions}
        empty={
          <Empty icon={Scale} title={t('legal-hold-none')}>
            {t('legal-hold-none-help')}
          </Empty>
        }
      />
      {dialog && <PlaceDialog {...dialog} onClose={() => setDialog(undefined)} />}
    </Page>
  );
}
