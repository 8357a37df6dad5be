import { api, call, type Schemas } from '@/api';
import { useAccess } from '@/app';
import { useT } from '@/i18n';
import { Button, CheckboxGroup, Dialog, Form, Grid, RadioGroup, Secret, Table } from '@/ui';
import { TextField, Time, useForm } from '@/ui';

type Webhook = Schemas['Webhook'];
type EventType = Schemas['WebhookEventType'];
type Props = { onSecret: (secret: string) => void; onClose: () => void };

const DAY_MS = 24 * 3600 * 1000;
const GROUPS = ['abuse', 'quota', 'customers', 'domains', 'accounts', 'aliases', 'plans'] as const;
const GROUP_OF: Record<EventType, (typeof GROUPS)[number]> = {
  'account.sending_held': 'abuse',
  'account.sending_released': 'abuse',
  'account.quota_warning': 'quota',
  'account.quota_full': 'quota',
  'account.quota_ok': 'quota',
  'customer.storage_full': 'quota',
  'customer.storage_available': 'quota',
  'customer.created': 'customers',
  'customer.updated': 'customers',
  'customer.suspended': 'customers',
  'customer.resumed': 'customers',
  'customer.deleted': 'customers',
  'customer.erased': 'customers',
  'domain.created': 'domains',
  'domain.updated': 'domains',
  'domain.suspended': 'domains',
  'domain.resumed': 'domains',
  'domain.deleted': 'domains',
  'domain.restored': 'domains',
  'account.created': 'accounts',
  'account.updated': 'accounts',
  'account.disabled': 'accounts',
  'account.enabled': 'accounts',
  'account.deleted': 'accounts',
  'account.restored': 'accounts',
  'account.erased': 'accounts',
  'alias.created': 'aliases',
  'alias.updated': 'aliases',
  'alias.deleted': 'aliases',
  'plan.created': 'plans',
  'plan.updated': 'plans',
  'plan.deleted': 'plans',
};
const typesOf = (group: string) =>
  (Object.keys(GROUP_OF) as EventType[]).filter((type) => GROUP_OF[type] === group);

export const pathOf = ({ id }: Webhook) => ({ params: { path: { id } } });

/** Creates a webhook, or changes the given one. */
export function EditDialog({ webhook, onSecret, onClose }: Props & { webhook?: Webhook }) {
  const [t, access] = [useT(), useAccess()];
  const form = useForm({
    initial: {
      url: webhook?.url ?? '',
      description: webhook?.description ?? '',
      choice: (webhook?.events.length ? 'some' : 'all') as 'all' | 'some',
      events: (webhook?.events ?? []) as EventType[],
    },
    validate: ({ choice, events }) => ({
      choice: choice === 'some' && events.length === 0 && t('webhooks-choose-one'),
    }),
    async submit({ url, description, choice, events }) {
      const body = { url, description, events: choice === 'all' ? [] : events };
      if (!webhook) return (await call(api.POST('/webhooks', { body }))).secret;
      await call(api.PATCH('/webhooks/{id}', { ...pathOf(webhook), body }));
      return null;
    },
    onDone: (secret) => (secret ? onSecret(secret) : onClose()),
  });
  // Plans belong to no customer, so a reseller never gets their events.
  const groups = GROUPS.filter((one) => one !== 'plans' || (access.operator && !webhook?.reseller));
  return (
    <Dialog title={t(webhook ? 'webhooks-edit' : 'webhooks-add')} onClose={onClose}>
      <Form form={form} submit={t(webhook ? 'save' : 'create')} onCancel={onClose}>
        <TextField
          {...form.field('url')}
          label={t('webhooks-url')}
          help={t('webhooks-url-help')}
          inputMode="url"
          mono
          required
          autoFocus
        />
        <TextField {...form.field('description')} label={t('description')} />
        <RadioGroup
          {...form.field('choice')}
          label={t('webhooks-events')}
          options={[
            { value: 'all', label: t('webhooks-all') },
            { value: 'some', label: t('webhooks-some') },
          ]}
        />
        {form.values.choice === 'some' && (
          <Grid>
            {groups.map((group) => (
              <CheckboxGroup
                key={group}
                {...form.field('events')}
                label={t(`webhooks-group-${group}`)}
                options={typesOf(group).map((value) => ({ value, label: value }))}
              />
            ))}
          </Grid>
        )}
      </Form>
    </Dialog>
  );
}

export function RotateDialog({ webhook, onSecret, onClose }: Props & { webhook: Webhook }) {
  const t = useT();
  const form = useForm({
    initial: { overlap: 'day' as 'day' | 'none' },
    submit({ overlap }) {
      const body = { overlap_ms: overlap === 'day' ? DAY_MS : 0 };
      return call(api.POST('/webhooks/{id}/secret', { ...pathOf(webhook), body }));
    },
    onDone: ({ secret }) => onSecret(secret),
    guard: false,
  });
  return (
    <Dialog title={t('webhooks-rotate')} onClose={onClose}>
      <Form form={form} submit={t('webhooks-rotate')} onCancel={onClose}>
        {webhook.state === 'needs-secret' ? (
          <p>{t('webhooks-needs-secret')}</p>
        ) : (
          <RadioGroup
            {...form.field('overlap')}
            label={t('webhooks-overlap')}
            options={(['day', 'none'] as const).map((value) => ({
              value,
              label: t(`webhooks-overlap-${value}`),
              help: t(`webhooks-overlap-${value}-help`),
            }))}
          />
        )}
      </Form>
    </Dialog>
  );
}

export function SecretDialog({ secret, onClose }: { secret: string; onClose: () => void }) {
  const t = useT();
  return (
    <Dialog title={t('webhooks-secret')} onClose={onClose}>
      <p>{t('webhooks-secret-help')}</p>
      <Secret label={t('webhooks-secret')} value={secret} />
      <div className="form-actions">
        <Button variant="primary" onPress={onClose}>
          {t('done')}
        </Button>
      </div>
    </Dialog>
  );
}

export function GivenUpDialog({ webhook, onClose }: { webhook: Webhook; onClose: () => void }) {
  const t = useT();
  return (
    <Dialog title={t('webhooks-show-given-up')} onClose={onClose} wide>
      <p>{t('webhooks-given-up-help')}</p>
      {webhook.last_error && <p>{t('webhooks-last-error', { error: webhook.last_error })}</p>}
      <Table
        label={t('webhooks-show-given-up')}
        rows={webhook.recently_given_up}
        rowKey={(row) => row.id}
        columns={[
          {
            id: 'type',
            header: t('webhooks-type'),
            cell: (row) => row.event_type ?? t('webhooks-expired'),
          },
          {
            id: 'time',
            header: t('webhooks-time'),
            cell: (row) => <Time value={new Date(row.time_ms)} />,
          },
          { id: 'id', header: t('webhooks-id'), cell: (row) => <code>{row.id}</code> },
        ]}
      />
    </Dialog>
  );
}
