import { api, batch, call, useGet, type Schemas } from '@/api';
import { MailingList } from '@/features/aliases/MailingList';
import { GroupPolicy } from '@/features/aliases/Policy';
import { useT } from '@/i18n';
import { Alert, Card, Checkbox, Form, ListField, Loaded, Page, Switch, useForm } from '@/ui';
import { PausedForwards } from './PausedForwards';
import {
  DeadDestinations,
  ServiceOff,
  setServices,
  useDetails,
  useMay,
  useParamsOfAccount,
  type Account,
} from './shared';

type List = Schemas['DeliveryList'];

/** The errors that concern the list of recipients. */
const LIST_ERRORS = {
  'alias-loop': 'to',
  'forward-outside': 'to',
  'no-destinations': 'to',
  'nowhere-to-deliver': 'to',
  'too-many': 'to',
  'unknown-destination': 'to',
  'unknown-recipient': 'to',
  unsubscribed: 'to',
} as const;

export default function Forwarding() {
  const [t, may, details] = [useT(), useMay(), useDetails()];
  const delivery = useGet('/accounts/{account}/delivery', { params: useParamsOfAccount() });
  return (
    <Page title={t('own-forwarding')} help={t('own-forwarding-help')}>
      <ServiceOff service="forward" />
      <DeadDestinations />
      <PausedForwards />
      {!may.forwardOutside && <Alert>{t('own-forward-inside-only')}</Alert>}
      <Loaded query={details}>
        {(account) => (
          <Loaded query={delivery}>
            {({ forward, group }) => (
              <>
                <Forward stored={forward} hasMailbox={account.services.mailbox} />
                <Card title={t('own-copies')} description={t('own-copies-help')}>
                  {account.addresses.map((address) => (
                    <Copies key={address.address} stored={address} />
                  ))}
                </Card>
                <Group stored={group} hasMailbox={account.services.mailbox} />
                {account.services.group && <GroupPolicy account={account.username} />}
                <MailingList account={account.username} isGroup={account.services.group} />
              </>
            )}
          </Loaded>
        )}
      </Loaded>
    </Page>
  );
}

function Forward({ stored, hasMailbox }: { stored: List; hasMailbox: boolean }) {
  const [t, params] = [useT(), useParamsOfAccount()];
  const form = useForm({
    initial: { ...stored, keep_copy: stored.keep_copy || stored.to.length === 0 },
    validate: ({ enabled, to }) => ({
      to: enabled && to.length === 0 && t('own-forward-to-missing'),
    }),
    submit: (body) => call(api.PUT('/accounts/{account}/forward', { params, body })),
    success: t('saved'),
    fields: LIST_ERRORS,
  });
  const { enabled, to, keep_copy } = form.values;
  const paused = useDetails().data?.paused_forwards?.destinations ?? [];
  // The mailbox takes the place of a paused destination.
  const keepsMail = keep_copy || to.some((address) => paused.includes(address.toLowerCase()));
  const setTo = (list: string[]) => {
    // Someone who enters a first address expects mail to go there.
    if (to.length === 0 && stored.to.length === 0) form.set('enabled', true);
    form.set('to', list);
  };
  return (
    <Card title={t('own-forward')} description={t('own-forward-help')}>
      <Form form={form} submit={t('own-forward-save')}>
        <Switch
          {...form.field('enabled')}
          label={t('own-forward-enabled')}
          help={t('own-forward-enabled-help')}
        />
        <ListField
          {...form.field('to')}
          onChange={setTo}
          label={t('own-forward-to')}
          help={t('own-list-help')}
        />
        <Checkbox
          {...form.field('keep_copy')}
          value={keep_copy && hasMailbox}
          disabled={!hasMailbox}
          label={t('own-keep-copy')}
          help={t(hasMailbox ? 'own-keep-copy-help' : 'own-keep-copy-off')}
        />
        {enabled && !keepsMail && hasMailbox && (
          <Alert tone="warning">{t('own-forward-no-copy')}</Alert>
        )}
      </Form>
    </Card>
  );
}

function Copies({ stored: { address, bcc } }: { stored: Account['addresses'][number] }) {
  const [t, { path }] = [useT(), useParamsOfAccount()];
  const form = useForm({
    initial: { to: bcc },
    submit: (body) =>
      call(
        api.PUT('/accounts/{account}/addresses/{address}/bcc', {
          params: { path: { ...path, address } },
          body,
        }),
      ),
    success: t('saved'),
    fields: LIST_ERRORS,
  });
  return (
    <Form form={form} submit={form.dirty ? t('own-copies-save') : undefined}>
      <ListField {...form.field('to')} label={t('own-copies-to', { address })} />
    </Form>
  );
}

function Group({ stored, hasMailbox }: { stored: List; hasMailbox: boolean }) {
  const [t, may, params] = [useT(), useMay(), useParamsOfAccount()];
  const form = useForm({
    initial: { ...stored, keep_copy: stored.keep_copy || stored.to.length === 0 },
    validate: ({ enabled, to }) => ({
      to: enabled && to.length === 0 && t('own-forward-to-missing'),
    }),
    submit: ({ enabled, to, keep_copy }) =>
      batch(async () => {
        const add = to.filter((member) => !stored.to.includes(member));
        const remove = stored.to.filter((member) => !to.includes(member));
        const body = { add, remove, keep_copy, enable: false };
        await call(api.PATCH('/accounts/{account}/members', { params, body }));
        if (enabled !== stored.enabled) await setServices(params.path.account, { group: enabled });
      }),
    success: t('saved'),
    fields: LIST_ERRORS,
  });
  return (
    <Card title={t('own-service-group')} description={t('own-group-help')}>
      <Form form={form} submit={t('own-group-save')}>
        <Switch
          {...form.field('enabled')}
          label={t('own-group-enabled')}
          disabled={!may.switchServices}
          help={!may.switchServices && t('own-forbidden')}
        />
        <ListField {...form.field('to')} label={t('own-group-members')} help={t('own-list-help')} />
        <Checkbox
          {...form.field('keep_copy')}
          value={form.values.keep_copy && hasMailbox}
          disabled={!hasMailbox}
          label={t('own-group-keep-copy')}
          help={t(hasMailbox ? 'own-keep-copy-help' : 'own-keep-copy-off')}
        />
      </Form>
    </Card>
  );
}
