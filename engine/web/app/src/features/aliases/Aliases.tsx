import { api, call, useGet, type Schemas } from '@/api';
import { path, useDomain, useNavigate, useSearchParam } from '@/app';
import { AccountAddress } from '@/features/domains/AccountAddress';
import { fullAddress, inDomain, useDomainDetails } from '@/features/domains/shared';
import { useT } from '@/i18n';
import {
  AddressField,
  Alert,
  Badge,
  Button,
  Card,
  Checkbox,
  DataTable,
  Dialog,
  Empty,
  Form,
  ListField,
  Loaded,
  Page,
  Row,
  Tabs,
  TextField,
  download,
  runBulk,
  useForm,
  type Column,
} from '@/ui';
import { AtSign, Download, Plus, Upload } from 'lucide-react';
import { Fragment, useState } from 'react';
import { AddressTest } from './AddressTest';
import { POLICY_ERRORS, policyBody, PolicyFields } from './Policy';

type Alias = Schemas['Alias'];
const OPTIONS = ['deliver_locally', 'everyone', 'bounce'] as const;
/** The destinations that a row of the list shows. */
const SHOWN = 4;
/** The stored usernames that the dialog shows as addresses. Each takes a request. */
const RESOLVED_MAX = 50;

const optionId = (option: string) => `aliases-${option.replace('_', '-')}`;
const named = (alias: string) => ({ params: { path: { alias } } });
const setCatchAll = (domain: string, to: string) =>
  to
    ? call(api.PUT('/domains/{domain}/catch-all', { ...inDomain(domain), body: { to } }))
    : call(api.DELETE('/domains/{domain}/catch-all', inDomain(domain)));

async function exportAliases(domain: string) {
  const file = api.GET('/domains/{domain}/alias-export', inDomain(domain));
  download(`${domain}-aliases.csv`, `\ufeff${(await call(file)).csv}`, 'text/csv');
}

export default function Aliases() {
  const [t, domain] = [useT(), useDomain()];
  const details = useDomainDetails(domain);
  const [editing, setEditing] = useState<{ alias?: Alias }>();
  const actions = (
    <>
      <Button icon={Download} onPress={() => exportAliases(domain)}>
        {t('accounts-export')}
      </Button>
      <Button icon={Upload} to={path`/domains/${domain}/aliases/import`}>
        {t('import-title')}
      </Button>
      <Button variant="primary" icon={Plus} onPress={() => setEditing({})}>
        {t('aliases-create')}
      </Button>
    </>
  );
  return (
    <Page title={t('aliases-title')} help={t('aliases-help')} actions={actions}>
      <Tabs
        label={t('aliases-title')}
        tabs={[
          {
            id: 'aliases',
            label: t('aliases-title'),
            content: (
              <List
                domain={domain}
                catchAll={details.data?.domain.catch_all}
                onEdit={(alias) => setEditing({ alias })}
              />
            ),
          },
          {
            id: 'catch-all',
            label: t('aliases-catch-all'),
            content: <Loaded query={details}>{(data) => <CatchAll domain={data.domain} />}</Loaded>,
          },
          { id: 'test', label: t('route-title'), content: <AddressTest domain={domain} /> },
        ]}
      />
      <LinkedAlias domain={domain} />
      {editing && (
        <AliasDialog {...editing} domain={domain} onClose={() => setEditing(undefined)} />
      )}
    </Page>
  );
}

/** Opens the alias that the URL names, to which the search leads. */
function LinkedAlias({ domain }: { domain: string }) {
  const [address, setAddress] = useSearchParam('alias');
  const query = useGet('/aliases/{alias}', named(address), { enabled: address !== '' });
  if (!address) return null;
  return (
    <Loaded query={query}>
      {(alias) => <AliasDialog alias={alias} domain={domain} onClose={() => setAddress('')} />}
    </Loaded>
  );
}

function List({
  domain,
  catchAll,
  onEdit,
}: {
  domain: string;
  catchAll?: string | null;
  onEdit: (alias: Alias) => void;
}) {
  const [t, navigate] = [useT(), useNavigate()];
  const name = (alias: Alias) => alias.address;
  const each = (alias: Alias) => call(api.DELETE('/aliases/{alias}', named(alias.address)));
  const undo = async ({ address, destinations, options, allowed_senders }: Alias) => {
    await call(api.POST('/aliases', { body: { address, destinations, options, allowed_senders } }));
    if (address === catchAll) await setCatchAll(domain, address);
  };
  const columns: Column<Alias>[] = [
    {
      id: 'address',
      header: t('address'),
      sortable: true,
      cell: (alias) => (
        <Row>
          <button type="button" className="opener" onClick={() => onEdit(alias)}>
            {alias.address}
          </button>
          {alias.default && <Badge>{t('aliases-default')}</Badge>}
          {alias.ldap && <Badge>{t('ldap-title')}</Badge>}
          {alias.address === catchAll && <Badge tone="warning">{t('aliases-catch-all')}</Badge>}
        </Row>
      ),
    },
    {
      id: 'destinations',
      header: t('aliases-destinations'),
      cell: ({ destinations, dead_destinations, options }) => (
        <Row>
          {destinations.length > 0 && (
            <span>
              {destinations.slice(0, SHOWN).map((name, index) => (
                <Fragment key={name}>
                  {index > 0 && ', '}
                  <AccountAddress name={name} domain={domain} />
                </Fragment>
              ))}
            </span>
          )}
          {destinations.length > SHOWN && (
            <span className="muted">
              {t('aliases-more', { count: destinations.length - SHOWN })}
            </span>
          )}
          {dead_destinations.slice(0, SHOWN).map((name) => (
            <Badge key={name} tone="warning">
              {t('aliases-dead', { name })}
            </Badge>
          ))}
          {OPTIONS.filter((option) => options[option]).map((option) => (
            <Badge key={option} tone={option === 'bounce' ? 'danger' : 'info'}>
              {t(`${optionId(option)}-short`)}
            </Badge>
          ))}
          {options.writers && options.writers !== 'anyone' && (
            <Badge tone="info">{t(`aliases-writers-${options.writers}`)}</Badge>
          )}
          {options.members_send_as && (
            <Badge tone="info">{t('aliases-members-send-as-short')}</Badge>
          )}
        </Row>
      ),
    },
  ];
  return (
    <DataTable
      id="aliases"
      label={t('aliases-title')}
      deps={[domain]}
      columns={columns}
      rowKey={(alias) => alias.id}
      rowName={name}
      load={(query) => call(api.GET('/aliases', { params: { query: { ...query, domain } } }))}
      defaultSort={{ sort: 'address', order: 'asc' }}
      rowActions={(alias) => [
        { label: t('edit'), onAction: () => onEdit(alias) },
        {
          label: t('route-run'),
          onAction: () =>
            navigate(path`/domains/${domain}/aliases?tab=test&address=${alias.address}`),
        },
        {
          label: t('delete'),
          danger: true,
          hidden: alias.default,
          onAction: () => runBulk([alias], name, each, { undo }),
        },
      ]}
      bulk={[{ label: t('delete'), danger: true, each, undo }]}
      empty={
        <Empty icon={AtSign} title={t('aliases-empty')}>
          {t('aliases-help')}
        </Empty>
      }
    />
  );
}

function AliasDialog({
  alias,
  domain,
  onClose,
}: {
  alias?: Alias;
  domain: string;
  onClose: () => void;
}) {
  const t = useT();
  const form = useForm({
    initial: {
      address: '',
      destinations: alias?.destinations ?? [],
      deliver_locally: alias?.options.deliver_locally ?? false,
      everyone: alias?.options.everyone ?? false,
      bounce: alias?.options.bounce ?? false,
      writers: (alias?.options.writers ?? 'anyone') as Schemas['Writers'],
      allowed_senders: alias?.allowed_senders ?? [],
      members_send_as: alias?.options.members_send_as ?? false,
    },
    fields: {
      'name-taken': alias ? 'deliver_locally' : 'address',
      ...POLICY_ERRORS,
      'grant-by-delegate': alias?.options.members_send_as ? 'destinations' : 'members_send_as',
      'plan-limit': 'address',
      'default-address': 'bounce',
      'alias-loop': 'destinations',
      'no-destinations': 'destinations',
      'unknown-destination': 'destinations',
      'too-many-targets': 'destinations',
    },
    submit: ({ address, destinations, ...values }) => {
      const { allowed_senders, ...options } = { ...values, ...policyBody(values) };
      const lists = { destinations, allowed_senders };
      return alias
        ? call(
            api.PATCH('/aliases/{alias}', {
              ...named(alias.address),
              body: { ...lists, ...options },
            }),
          )
        : call(
            api.POST('/aliases', {
              body: { address: fullAddress(address, domain), ...lists, options },
            }),
          );
    },
    success: t('saved'),
    onDone: onClose,
  });
  return (
    <Dialog title={alias?.address ?? t('aliases-create')} onClose={onClose}>
      <Form form={form} submit={t(alias ? 'save' : 'create')} onCancel={onClose}>
        {alias?.default && <Alert tone="info">{t('aliases-default-help')}</Alert>}
        {alias?.ldap && <Alert>{t('ldap-alias')}</Alert>}
        {!alias && (
          <TextField
            {...form.field('address')}
            label={t('address')}
            suffix={`@${domain}`}
            required
            autoFocus
            autoComplete="off"
          />
        )}
        <ListField
          {...form.field('destinations')}
          label={t('aliases-destinations')}
          help={t('aliases-destinations-help')}
          show={(name, index) =>
            index < RESOLVED_MAX && alias?.destinations.includes(name) ? (
              <AccountAddress name={name} domain={domain} />
            ) : (
              name
            )
          }
        />
        {OPTIONS.map((option) => (
          <Checkbox key={option} {...form.field(option)} label={t(optionId(option))} />
        ))}
        <PolicyFields form={form} alwaysOpen={alias?.default} />
      </Form>
    </Dialog>
  );
}

function CatchAll({ domain }: { domain: Schemas['Domain'] }) {
  const t = useT();
  const form = useForm({
    initial: { to: domain.catch_all ?? '' },
    fields: {
      'unknown-account': 'to',
      'not-allowed': 'to',
      'other-domain': 'to',
      'alias-loop': 'to',
    },
    submit: ({ to }) => setCatchAll(domain.name, to.trim()),
    success: t('saved'),
  });
  return (
    <Card title={t('aliases-catch-all')} description={t('aliases-catch-all-help')}>
      <Form form={form} submit={t('save')}>
        <Alert tone="warning" title={t('aliases-catch-all-spam')}>
          {t('aliases-catch-all-spam-help')}
        </Alert>
        <AddressField
          {...form.field('to')}
          label={t('aliases-catch-all-to')}
          help={t('aliases-catch-all-to-help')}
        />
      </Form>
    </Card>
  );
}
