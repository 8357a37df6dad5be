import { allPages, api, call, type Schemas } from '@/api';
import { path, useAccess } from '@/app';
import { useT } from '@/i18n';
import { Card, Form, Link, Loaded, Muted, Stack, Table, TextField, confirm, useForm } from '@/ui';
import { toast } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { deleteDomain } from './actions';
import { DeletedDomains } from './deletedLists';
import { withWaiver } from './waiver';

export function DomainAliases({ domain }: { domain: Schemas['Domain'] }) {
  const [t, { operator }] = [useT(), useAccess()];
  const at = (alias: string) => ({ params: { path: { domain: domain.name, alias } } });
  const form = useForm({
    initial: { name: '' },
    fields: { 'name-taken': 'name', 'invalid-domain': 'name', 'alias-loop': 'name' },
    submit: ({ name }) =>
      withWaiver(operator, (waive_proof) => {
        const params = { ...at(name.trim()).params, query: { waive_proof } };
        return call(api.PUT('/domains/{domain}/aliases/{alias}', { params }));
      }),
    success: t('saved'),
    reset: true,
  });
  const remove = async (name: string) => {
    const title = t('domains-alias-remove', { name });
    if (
      await confirm({
        title,
        body: t('domains-alias-remove-body'),
        action: t('remove'),
        danger: true,
      })
    ) {
      const removed = await call(api.DELETE('/domains/{domain}/aliases/{alias}', at(name)));
      const lists = removed.still_named_by.join(', ');
      if (lists) toast(t('domains-alias-still-named', { name, lists }), { tone: 'danger' });
    }
  };
  return (
    <Card
      title={t('domains-aliases')}
      description={t('domains-aliases-help', { domain: domain.name })}
    >
      <Stack>
        {domain.aliases.length === 0 && <p>{t('domains-aliases-none')}</p>}
        {domain.aliases.length > 0 && (
          <Table
            label={t('domains-aliases')}
            rows={domain.aliases}
            rowKey={(name) => name}
            rowName={(name) => name}
            columns={[{ id: 'name', header: t('name'), cell: (name) => name }]}
            rowActions={
              operator
                ? (name) => [{ label: t('remove'), danger: true, onAction: () => remove(name) }]
                : undefined
            }
          />
        )}
        {operator ? (
          <Form form={form} submit={t('add')}>
            <TextField
              {...form.field('name')}
              label={t('domains-alias-new')}
              placeholder="example.net"
              required
            />
          </Form>
        ) : (
          <Muted>{t('domains-aliases-ask')}</Muted>
        )}
      </Stack>
    </Card>
  );
}

export function Subdomains({
  details: { domain, subdomains },
}: {
  details: Schemas['DomainDetails'];
}) {
  const t = useT();
  const ending = `.${domain.name}`;
  const found = useQuery({
    queryKey: ['subdomains', domain.name],
    queryFn: () =>
      allPages((after) =>
        call(api.GET('/domains', { params: { query: { search: ending, after } } })),
      ),
    select: (all) => all.filter(({ subdomain_of }) => subdomain_of === domain.name),
  });
  const form = useForm({
    initial: { name: '' },
    fields: { 'name-taken': 'name', 'plan-limit': 'name', 'not-a-subdomain': 'name' },
    submit: (values) => {
      const label = values.name.trim();
      const name = label.endsWith(ending) ? label : label + ending;
      return call(
        api.POST('/domains', {
          body: { name, subdomain_of: domain.name, administrator: domain.administrator },
        }),
      );
    },
    success: t('saved'),
    reset: true,
  });
  return (
    <Stack>
      <Card title={t('plans-subdomains')} description={t('domains-subdomains-help')}>
        <Stack>
          <Loaded query={found}>
            {(rows) =>
              rows.length > 0 && (
                <Table
                  label={t('plans-subdomains')}
                  rows={rows}
                  rowKey={(row) => row.id}
                  rowName={(row) => row.name}
                  columns={[
                    {
                      id: 'name',
                      header: t('name'),
                      cell: (row) => <Link to={path`/domains/${row.name}`}>{row.name}</Link>,
                    },
                    {
                      id: 'accounts',
                      header: t('accounts-title'),
                      align: 'end',
                      cell: (row) => row.accounts,
                    },
                  ]}
                  rowActions={(row) => [
                    { label: t('delete'), danger: true, onAction: () => deleteDomain(row.name) },
                  ]}
                />
              )
            }
          </Loaded>
          <Form form={form} submit={t('add')}>
            <TextField
              {...form.field('name')}
              label={t('domains-subdomain-new')}
              suffix={ending}
              required
              help={
                subdomains.left === null ? undefined : t('domains-left', { count: subdomains.left })
              }
            />
          </Form>
        </Stack>
      </Card>
      <DeletedDomains parent={domain.name} />
    </Stack>
  );
}
