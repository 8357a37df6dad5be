import { api, call, useGet, type Schemas } from '@/api';
import { sells, useAccess, useDomain, useNavigate } from '@/app';
import { RenameCard } from '@/features/import/cards';
import { useFormat, useT } from '@/i18n';
import {
  AddressField,
  Button,
  Card,
  Checkbox,
  Form,
  Loaded,
  Page,
  Row,
  Select,
  SizeField,
  Stack,
  Tabs,
  TextArea,
  useForm,
} from '@/ui';
import { changeDomain, deleteDomain, suspendDomain } from './actions';
import { HostNames, MailLanguage } from './Hosts';
import { Limits } from './Limits';
import { DomainAliases, Subdomains } from './Names';
import { inDomain, useDomainDetails, usePlanOptions } from './shared';

type Props = { domain: Schemas['Domain'] };

export default function Settings() {
  const [t, name] = [useT(), useDomain()];
  return (
    <Page title={t('domains-settings')} help={t('domains-settings-help')}>
      <Loaded query={useDomainDetails(name)}>
        {(details) => (
          <Tabs
            label={t('domains-settings')}
            tabs={[
              {
                id: 'general',
                label: t('domains-general'),
                content: (
                  <Stack>
                    <General domain={details.domain} />
                    <RenameCard domain={details.domain.name} />
                    <Removal domain={details.domain} />
                  </Stack>
                ),
              },
              {
                id: 'hosts',
                label: t('domains-hosts'),
                content: (
                  <Stack>
                    <HostNames domain={details.domain} />
                    <MailLanguage domain={details.domain} />
                  </Stack>
                ),
              },
              {
                id: 'aliases',
                label: t('domains-aliases'),
                content: <DomainAliases domain={details.domain} />,
              },
              {
                id: 'subdomains',
                label: t('plans-subdomains'),
                hidden: details.domain.subdomain_of !== null,
                content: <Subdomains details={details} />,
              },
              {
                id: 'limits',
                label: t('limits-title'),
                content: <Sending domain={details.domain} />,
              },
            ]}
          />
        )}
      </Loaded>
    </Page>
  );
}

function General({ domain }: Props) {
  const [t, f, setsPlan] = [useT(), useFormat(), sells(useAccess())];
  const plans = usePlanOptions(setsPlan);
  const form = useForm({
    initial: {
      description: domain.description,
      contact: domain.contact ?? '',
      default_quota_bytes: domain.default_quota_bytes as number | null,
      plan: domain.plan,
      administrator: domain.administrator,
      address_book: domain.address_book,
    },
    fields: {
      'plan-limit': 'plan',
      'unknown-account': 'administrator',
      'other-domain': 'administrator',
      'not-allowed': 'administrator',
      'alias-loop': 'administrator',
    },
    submit: (values) =>
      changeDomain(domain.name, {
        description: values.description,
        contact: values.contact.trim() || null,
        default_quota_bytes: values.default_quota_bytes,
        address_book: values.address_book,
        plan: values.plan === domain.plan ? undefined : values.plan,
        administrator:
          values.administrator === domain.administrator ? undefined : values.administrator.trim(),
      }),
    success: t('saved'),
  });
  const created = t('domains-when-by', {
    date: f.dateTime(new Date(domain.created_ms)),
    name: domain.created_by,
  });
  return (
    <Card title={domain.name} description={t('domains-created-on', { created })}>
      <Form form={form} submit={t('save')}>
        <TextArea {...form.field('description')} label={t('description')} rows={2} />
        <AddressField
          {...form.field('contact')}
          label={t('domains-contact')}
          help={t('domains-contact-help')}
        />
        <SizeField
          {...form.field('default_quota_bytes')}
          label={t('domains-default-quota')}
          help={t('domains-default-quota-help')}
          required
        />
        {setsPlan && !domain.subdomain_of && (
          <Select
            {...form.field('plan')}
            label={t('plans-plan')}
            help={t('domains-plan-shared')}
            options={plans}
          />
        )}
        <AddressField
          {...form.field('administrator')}
          offer="accounts"
          label={t('domains-administrator')}
          help={t('domains-administrator-change')}
          required
        />
        <Checkbox
          {...form.field('address_book')}
          label={t('domains-address-book')}
          help={t('domains-address-book-help')}
        />
      </Form>
    </Card>
  );
}

/** An administrator deletes a subdomain from the settings of its parent. */
function Removal({ domain: { name, suspended, suspended_with } }: Props) {
  const [t, navigate, access] = [useT(), useNavigate(), useAccess()];
  if (!sells(access)) return null;
  return (
    <Card tone="danger" title={t('domains-removal')} description={t('domains-suspended-help')}>
      <Row>
        {suspended_with ? (
          <p>{t('domains-suspended-with', { name: suspended_with })}</p>
        ) : (
          <Button onPress={() => suspendDomain(name, !suspended)}>
            {t(suspended ? 'domains-resume' : 'domains-suspend')}
          </Button>
        )}
        <Button variant="danger" onPress={() => deleteDomain(name, () => navigate('/domains'))}>
          {t('domains-delete')}
        </Button>
      </Row>
    </Card>
  );
}

function Sending({ domain: { name } }: Props) {
  const t = useT();
  return (
    <Loaded query={useGet('/domains/{domain}/sending', inDomain(name))}>
      {(sending) => (
        <Limits
          {...sending}
          help={t('limits-domain-help')}
          save={(limits) =>
            call(api.PATCH('/domains/{domain}/sending', { ...inDomain(name), body: { limits } }))
          }
        />
      )}
    </Loaded>
  );
}
