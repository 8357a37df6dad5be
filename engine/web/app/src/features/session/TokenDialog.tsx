import { api, call, type Schemas } from '@/api';
import { useAccess } from '@/app';
import { useT } from '@/i18n';
import {
  Button,
  Checkbox,
  CheckboxGroup,
  Dialog,
  Form,
  Muted,
  Pre,
  RadioGroup,
  Row,
  Secret,
  Select,
  TextField,
  useForm,
} from '@/ui';
import { useState } from 'react';
import { CurrentPassword } from '../creds/fields';

type Area = Schemas['TokenArea'];

const AREAS: Area[] = [
  'accounts',
  'aliases',
  'domains',
  'filter',
  'logs',
  'mail',
  'tickets',
  'queue',
  'billing',
  'legal-hold',
  'journal',
];
const OPERATOR_AREAS: Area[] = ['cluster', 'metrics'];
const DAY_MS = 86400000;

/** With `jmapOnly`, it offers the only token that the owner of a mailbox can create. */
export function TokenDialog({ jmapOnly, onClose }: { jmapOnly: boolean; onClose: () => void }) {
  const t = useT();
  const { operator, address } = useAccess();
  const [secret, setSecret] = useState<string>();
  const form = useForm({
    initial: {
      name: '',
      days: '90',
      read_only: false,
      reach: 'some',
      areas: jmapOnly ? ['jmap'] : [],
      domain: '',
      current_password: '',
    },
    validate: ({ reach, areas }) => ({
      areas: reach === 'some' && areas.length === 0 && t('error-no-areas'),
    }),
    submit: ({ name, days, read_only, reach, areas, domain, current_password }) => {
      const body = {
        name,
        read_only,
        expires_ms: days === 'never' ? null : Date.now() + Number(days) * DAY_MS,
        areas: reach === 'some' ? (areas as Area[]) : null,
        domain: domain.trim() || null,
        current_password,
      };
      return call(api.POST('/api-tokens', { body }));
    },
    onDone: (created) => setSecret(created.secret),
  });
  if (secret) {
    const path = jmapOnly ? '/.well-known/jmap' : '/api/v1/me';
    return (
      <Dialog title={t('tokens-created')} onClose={onClose}>
        <Secret label={t('tokens-secret')} value={secret} />
        <Muted>{t('tokens-usage')}</Muted>
        <Pre>{`curl -H "Authorization: Bearer $TOKEN" ${location.origin}${path}`}</Pre>
        <Row>
          <Button variant="primary" onPress={onClose}>
            {t('done')}
          </Button>
        </Row>
      </Dialog>
    );
  }
  const lifetimes = [7, 30, 90, 365].map((count) => ({
    value: `${count}`,
    label: t('tokens-days', { count }),
  }));
  const areas = [
    ...AREAS,
    ...(operator ? OPERATOR_AREAS : []),
    ...(address ? ['jmap', 'dav'] : []),
  ];
  return (
    <Dialog title={t('tokens-create')} onClose={onClose}>
      <Form form={form} submit={t('create')} onCancel={onClose}>
        <TextField
          {...form.field('name')}
          label={t('name')}
          help={t('tokens-name-help')}
          autoFocus
          required
        />
        <Select
          {...form.field('days')}
          label={t('tokens-expires')}
          options={[...lifetimes, { value: 'never', label: t('never') }]}
        />
        {!jmapOnly && (
          <RadioGroup
            {...form.field('reach')}
            label={t('tokens-scope')}
            options={[
              { value: 'all', label: t('tokens-reach-all') },
              { value: 'some', label: t('tokens-reach-some') },
            ]}
          />
        )}
        {!jmapOnly && form.values.reach === 'some' && (
          <CheckboxGroup
            {...form.field('areas')}
            label={t('tokens-areas')}
            options={areas.map((value) => ({ value, label: t(`tokens-area-${value}`) }))}
          />
        )}
        <Checkbox
          {...form.field('read_only')}
          label={t('tokens-read-only')}
          help={t('tokens-read-only-help')}
        />
        {!jmapOnly && (
          <TextField
            {...form.field('domain')}
            label={t('tokens-domain')}
            help={t('tokens-domain-help')}
            autoComplete="off"
          />
        )}
        <CurrentPassword form={form} />
      </Form>
    </Dialog>
  );
}
