// The domains that belong to an old server.

import { api, call, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  Badge,
  Button,
  Checkbox,
  Code,
  confirm,
  DataTable,
  Dialog,
  Empty,
  Form,
  Link,
  TextArea,
  useForm,
  type Column,
  type Tone,
} from '@/ui';
import { Globe, Plus } from 'lucide-react';
import { useState } from 'react';
import { areAllDone, Refusals, type Outcome } from './Refusals';
import { domainPage, ofServer, REFRESH_LIST } from './shared';

type Member = Schemas['OldServerDomain'];

const TONES: Record<Member['state'], Tone> = {
  preparing: 'neutral',
  migrating: 'info',
  live: 'success',
};

function useColumns(): Column<Member>[] {
  const t = useT();
  const f = useFormat();
  return [
    {
      id: 'domain',
      sortable: true,
      header: t('domain'),
      cell: ({ domain }) => <Link to={domainPage(domain)}>{domain}</Link>,
    },
    {
      id: 'customer',
      sortable: true,
      header: t('customers-customer'),
      cell: ({ customer }) => customer,
    },
    {
      id: 'moved',
      header: t('migration-accounts-moved'),
      brief: true,
      cell: ({ moved, accounts, failed }) => (
        <>
          {t('used-of', { used: f.number(moved), total: f.number(accounts) })}{' '}
          {failed > 0 && <Badge tone="danger">{t('old-servers-failed', { count: failed })}</Badge>}
        </>
      ),
    },
    {
      id: 'state',
      sortable: true,
      header: t('state'),
      brief: true,
      cell: ({ state, finishing }) => (
        <Badge tone={TONES[state]}>
          {t(`old-servers-state-${finishing ? 'finishing' : state}`)}
        </Badge>
      ),
    },
  ];
}

export function Domains({ server }: { server: string }) {
  const t = useT();
  const columns = useColumns();
  const [adding, setAdding] = useState(false);
  const remove = async ({ domain }: Member) => {
    const question = { title: domain, body: t('old-servers-remove-help'), action: t('remove') };
    if (!(await confirm(question))) return;
    const params = { path: { server, domain } };
    await call(api.DELETE('/old-servers/{server}/domains/{domain}', { params }));
  };
  return (
    <>
      <DataTable
        id="old-server-domains"
        label={t('domains-title')}
        deps={[server]}
        {...REFRESH_LIST}
        columns={columns}
        defaultSort={{ sort: 'domain', order: 'asc' }}
        rowKey={({ domain }) => domain}
        load={(query) =>
          call(api.GET('/old-servers/{server}/domains', { params: { path: { server }, query } }))
        }
        toolbar={
          <Button icon={Plus} onPress={() => setAdding(true)}>
            {t('old-servers-add')}
          </Button>
        }
        rowActions={(member) => [
          {
            label: t('remove'),
            hidden: member.state === 'migrating',
            onAction: () => remove(member),
          },
        ]}
        empty={
          <Empty icon={Globe} title={t('domains-empty')}>
            <p>{t('old-servers-inventory-help')}</p>
            <Code>estafette old-server inventory {server} --cpanel ROOT</Code>
          </Empty>
        }
      />
      {adding && <AddDialog server={server} onClose={() => setAdding(false)} />}
    </>
  );
}

const namesIn = (text: string) => [...new Set(text.split(/[\s,;]+/).filter(Boolean))];

function AddDialog({ server, onClose }: { server: string; onClose: () => void }) {
  const t = useT();
  const [outcomes, setOutcomes] = useState<Outcome[]>();
  const form = useForm({
    initial: { domains: '', same_host: false, forget_passwords: false },
    submit: (values) => {
      const body = { ...values, domains: values.same_host ? [] : namesIn(values.domains) };
      return call(api.POST('/old-servers/{server}/domains', { ...ofServer(server), body }));
    },
    onDone: ({ items }) => {
      if (items.length === 0) form.setError('same_host', t('old-servers-add-none'));
      else if (areAllDone(items)) onClose();
      else setOutcomes(items);
    },
  });
  return (
    <Dialog title={t('old-servers-add')} onClose={onClose}>
      <Form form={form} submit={t('add')} onCancel={onClose}>
        {!form.values.same_host && (
          <TextArea
            {...form.field('domains')}
            label={t('domains-title')}
            help={t('old-servers-add-help')}
            mono
            required
            autoFocus
          />
        )}
        <Checkbox
          {...form.field('same_host')}
          label={t('old-servers-same-host')}
          help={t('old-servers-same-host-help')}
        />
        <Checkbox
          {...form.field('forget_passwords')}
          label={t('migration-forget')}
          help={t('migration-forget-help')}
        />
        {outcomes && <Refusals outcomes={outcomes} />}
      </Form>
    </Dialog>
  );
}
