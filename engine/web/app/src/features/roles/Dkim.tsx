import { api, call, useGet, type Schemas } from '@/api';
import { useT } from '@/i18n';
import {
  Badge,
  Button,
  Card,
  confirm,
  Copyable,
  CopyButton,
  Dialog,
  Form,
  Loaded,
  RadioGroup,
  Row,
  Table,
  Time,
  toast,
  useForm,
} from '@/ui';
import { KeyRound, Play, RefreshCw, Trash2 } from 'lucide-react';
import { useState } from 'react';

type Key = Schemas['DkimKey'];
const TONES = {
  active: 'success',
  pending: 'warning',
  retired: 'neutral',
  removable: 'neutral',
} as const;
const ALGORITHMS = { rsa: 'RSA', ed25519: 'Ed25519' };

interface RotateProps {
  domain: string;
  /** Whether the server publishes the keys. */
  isAutomatic: boolean;
  onClose: () => void;
}

function RotateDialog({ domain, isAutomatic, onClose }: RotateProps) {
  const t = useT();
  const form = useForm({
    initial: { algorithm: 'rsa' },
    submit: async ({ algorithm }) => {
      const body = { algorithm: algorithm as Key['algorithm'] };
      await call(api.POST('/domains/{domain}/dkim/rotate', { params: { path: { domain } }, body }));
    },
    success: t(isAutomatic ? 'dkim-created-automatic' : 'dkim-created'),
    onDone: onClose,
  });
  return (
    <Dialog title={t('dkim-rotate')} onClose={onClose}>
      <Form form={form} submit={t('create')} onCancel={onClose}>
        <p>{t('dkim-rotate-help')}</p>
        <RadioGroup
          {...form.field('algorithm')}
          label={t('dkim-algorithm')}
          options={Object.entries(ALGORITHMS).map(([value, label]) => ({
            value,
            label,
            help: t(`dkim-${value}-help`),
          }))}
        />
      </Form>
    </Dialog>
  );
}

export function Dkim({ domain }: { domain: string }) {
  const t = useT();
  const [rotating, setRotating] = useState(false);
  const params = { path: { domain } };
  const query = useGet('/domains/{domain}/dkim', { params });
  const dns = useGet('/domains/{domain}/dns', { params }).data;
  const delegations = (dns?.records ?? []).filter(
    ({ purpose, type }) => purpose === 'dkim' && type === 'CNAME',
  );
  const isDelegated = (key: Key) => delegations.some(({ name }) => name === key.record_name);
  const isAutomatic = Boolean(dns?.published) || delegations.length > 0;
  const of = ({ selector }: Key) => ({ params: { path: { domain, selector } } });
  const check = async () => {
    const { items } = await call(api.POST('/domains/{domain}/dkim/check', { params }));
    const waits = items.some(({ state }) => state === 'pending');
    toast(t(waits ? 'dkim-still-pending' : 'dkim-switched'), {
      tone: waits ? 'warning' : 'success',
    });
  };
  const activate = async (key: Key) => {
    const question = {
      title: t('dkim-activate'),
      body: t('dkim-activate-warning'),
      action: t('dkim-activate'),
    };
    if (await confirm(question))
      await call(api.POST('/domains/{domain}/dkim/keys/{selector}/activate', of(key)));
  };
  const remove = async (key: Key) => {
    const title = t('dkim-delete', { selector: key.selector });
    if (await confirm({ title, body: t('dkim-delete-warning'), action: t('delete'), danger: true }))
      await call(api.DELETE('/domains/{domain}/dkim/keys/{selector}', of(key)));
  };
  const actions = (
    <Row>
      {query.data?.items.some(({ state }) => state === 'pending') && (
        <Button icon={RefreshCw} onPress={check}>
          {t('dkim-check')}
        </Button>
      )}
      <Button icon={KeyRound} onPress={() => setRotating(true)}>
        {t('dkim-rotate')}
      </Button>
    </Row>
  );
  return (
    <Card
      title={t('dkim-title')}
      description={t(isAutomatic ? 'dkim-help-automatic' : 'dkim-help')}
      actions={actions}
      flush
    >
      <Loaded query={query}>
        {({ items }) => (
          <Table
            label={t('dkim-title')}
            rows={items}
            rowKey={(key) => key.selector}
            columns={[
              {
                id: 'selector',
                header: t('name'),
                cell: (key) => <Copyable text={key.record_name} />,
              },
              {
                id: 'algorithm',
                header: t('dkim-algorithm'),
                cell: (key) => ALGORITHMS[key.algorithm],
              },
              {
                id: 'state',
                header: t('state'),
                cell: ({ state }) => <Badge tone={TONES[state]}>{t(`dkim-state-${state}`)}</Badge>,
              },
              {
                id: 'created',
                header: t('date'),
                cell: (key) => <Time value={new Date(key.created_ms)} />,
              },
              {
                id: 'record',
                header: t('dns-value'),
                cell: (key) =>
                  isDelegated(key) ? (
                    'CNAME'
                  ) : (
                    <CopyButton text={key.record_value} label={t('dkim-record')} />
                  ),
              },
            ]}
            rowActions={(key) => [
              {
                label: t('dkim-activate'),
                icon: Play,
                hidden: key.state !== 'pending',
                onAction: () => activate(key),
              },
              {
                label: t('delete'),
                icon: Trash2,
                danger: true,
                hidden: key.state === 'active' && key.algorithm === 'rsa',
                onAction: () => remove(key),
              },
            ]}
          />
        )}
      </Loaded>
      {rotating && (
        <RotateDialog
          domain={domain}
          isAutomatic={isAutomatic}
          onClose={() => setRotating(false)}
        />
      )}
    </Card>
  );
}
