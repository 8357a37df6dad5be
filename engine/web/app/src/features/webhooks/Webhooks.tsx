import { api, call, type Schemas } from '@/api';
import { useT } from '@/i18n';
import {
  Badge,
  Button,
  confirm,
  DataTable,
  Empty,
  Muted,
  Page,
  Stack,
  Time,
  toast,
  type Column,
  type MenuAction,
  type Tone,
} from '@/ui';
import { KeyRound, ListX, Pause, Pencil, Play, Plus, RefreshCw } from 'lucide-react';
import { Send, Trash2, Webhook as WebhookIcon } from 'lucide-react';
import { useState } from 'react';
import { EditDialog, GivenUpDialog, pathOf, RotateDialog, SecretDialog } from './dialogs';

type Webhook = Schemas['Webhook'];
type Open =
  | { dialog: 'edit'; webhook?: Webhook }
  | { dialog: 'rotate' | 'given-up'; webhook: Webhook }
  | { dialog: 'secret'; secret: string };

const REFRESH_MS = 5000;
/** A row names up to this many event types, and counts them beyond that. */
const TYPES_SHOWN = 2;
const TONES: Record<Webhook['state'], Tone> = {
  active: 'success',
  failing: 'danger',
  paused: 'neutral',
  'needs-secret': 'danger',
  suspended: 'warning',
};

function State({ webhook }: { webhook: Webhook }) {
  const t = useT();
  const { state, failing_since_ms, last_error, retrying, given_up } = webhook;
  return (
    <Stack gap="s">
      <span>
        <Badge tone={TONES[state]}>{t(`webhooks-state-${state}`)}</Badge>
      </span>
      {state === 'needs-secret' && <Muted>{t('webhooks-needs-secret')}</Muted>}
      {failing_since_ms != null && (
        <Muted>
          {t('webhooks-first-failure')} <Time relative value={new Date(failing_since_ms)} />
        </Muted>
      )}
      {failing_since_ms != null && last_error && (
        <Muted>{t('webhooks-last-error', { error: last_error })}</Muted>
      )}
      {retrying > 0 && <Muted>{t('webhooks-retrying', { count: retrying })}</Muted>}
      {given_up > 0 && <Muted>{t('webhooks-given-up', { count: given_up })}</Muted>}
    </Stack>
  );
}

export default function Webhooks() {
  const t = useT();
  const [open, setOpen] = useState<Open>();
  const close = () => setOpen(undefined);
  const showSecret = (secret: string) => setOpen({ dialog: 'secret', secret });
  const change = (row: Webhook, body: Schemas['WebhookUpdate']) =>
    call(api.PATCH('/webhooks/{id}', { ...pathOf(row), body }));
  const test = async (row: Webhook) => {
    const { error } = await call(api.POST('/webhooks/{id}/test', pathOf(row)));
    if (error) toast(t('webhooks-test-failed'), { tone: 'danger', detail: error, stays: true });
    else toast(t('webhooks-test-accepted'));
  };
  const remove = async (row: Webhook) => {
    const [title, body] = [t('webhooks-delete'), t('webhooks-delete-body', { url: row.url })];
    if (!(await confirm({ title, body, action: t('delete'), danger: true }))) return;
    await call(api.DELETE('/webhooks/{id}', pathOf(row)));
    toast(t('deleted'));
  };
  const actions = (webhook: Webhook): MenuAction[] => [
    {
      label: t('webhooks-test'),
      icon: Send,
      hidden: webhook.state === 'needs-secret',
      onAction: () => test(webhook),
    },
    {
      label: t('webhooks-retry'),
      icon: RefreshCw,
      hidden: webhook.state !== 'failing',
      onAction: () => change(webhook, {}).then(() => toast(t('webhooks-retried'))),
    },
    {
      label: t('webhooks-show-given-up'),
      icon: ListX,
      hidden: webhook.given_up === 0,
      onAction: () => setOpen({ dialog: 'given-up', webhook }),
    },
    { label: t('edit'), icon: Pencil, onAction: () => setOpen({ dialog: 'edit', webhook }) },
    {
      label: t(webhook.enabled ? 'webhooks-pause' : 'webhooks-resume'),
      icon: webhook.enabled ? Pause : Play,
      onAction: () => change(webhook, { enabled: !webhook.enabled }),
    },
    {
      label: t('webhooks-rotate'),
      icon: KeyRound,
      onAction: () => setOpen({ dialog: 'rotate', webhook }),
    },
    { label: t('delete'), icon: Trash2, danger: true, onAction: () => remove(webhook) },
  ];
  const columns: Column<Webhook>[] = [
    {
      id: 'url',
      header: t('webhooks-url'),
      sortable: true,
      cell: ({ url, description, reseller }) => (
        <Stack gap="s">
          <code>{url}</code>
          {description && <Muted>{description}</Muted>}
          {reseller && <Muted>{t('webhooks-of-reseller', { name: reseller })}</Muted>}
        </Stack>
      ),
    },
    {
      id: 'events',
      header: t('webhooks-events'),
      cell: ({ events }) =>
        events.length > TYPES_SHOWN
          ? t('webhooks-types', { count: events.length })
          : events.join(', ') || t('webhooks-all'),
    },
    { id: 'state', header: t('state'), sortable: true, cell: (row) => <State webhook={row} /> },
    {
      id: 'delivery',
      header: t('webhooks-last-delivery'),
      cell: ({ last_delivery_ms: ms }) => <Time relative value={ms ? new Date(ms) : null} />,
    },
  ];
  const add = (
    <Button variant="primary" icon={Plus} onPress={() => setOpen({ dialog: 'edit' })}>
      {t('webhooks-add')}
    </Button>
  );
  return (
    <Page title={t('webhooks-title')} help={t('webhooks-help')} actions={add}>
      <DataTable
        id="webhooks"
        label={t('webhooks-title')}
        load={(query) => call(api.GET('/webhooks', { params: { query } }))}
        refetchInterval={REFRESH_MS}
        rowKey={(row) => row.id}
        rowName={(row) => row.url}
        columns={columns}
        rowActions={actions}
        empty={
          <Empty icon={WebhookIcon} title={t('webhooks-empty')}>
            {t('webhooks-empty-help')}
          </Empty>
        }
      />
      {open?.dialog === 'edit' && (
        <EditDialog webhook={open.webhook} onSecret={showSecret} onClose={close} />
      )}
      {open?.dialog === 'rotate' && (
        <RotateDialog webhook={open.webhook} onSecret={showSecret} onClose={close} />
      )}
      {open?.dialog === 'given-up' && <GivenUpDialog webhook={open.webhook} onClose={close} />}
      {open?.dialog === 'secret' && <SecretDialog secret={open.secret} onClose={close} />}
    </Page>
  );
}
