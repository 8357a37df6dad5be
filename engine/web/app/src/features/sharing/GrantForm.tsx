// The form that shares something with a person, or with everyone in the domain.

import { useGet } from '@/api';
import { useT } from '@/i18n';
import { AddressField, Alert, Form, RadioGroup, useForm, type FieldProps } from '@/ui';
import type { ReactNode } from 'react';
import { ANYONE, grant, useGranteeName } from './grants';
import { LEVELS, levelsOf, type Level, type Subject } from './rights';

function Colleague({ account, ...field }: FieldProps<string> & { account: string }) {
  const owner = useGet('/accounts/{account}', { params: { path: { account } } }).data;
  const own = owner?.addresses.map(({ address }) => address);
  return <AddressField {...field} offer="accounts" except={own} />;
}

interface Props {
  account: string;
  subject: Subject;
  onDone?: () => void;
  /** Further buttons. */
  actions?: ReactNode;
  /** The first fields. */
  children?: ReactNode;
}

export function GrantForm({ account, subject, onDone, actions, children }: Props) {
  const [t, levels, granteeName] = [useT(), levelsOf(subject.kind), useGranteeName(account)];
  // The subject may have changed since the level was chosen.
  const offered = (level: Level) => (levels.includes(level) ? level : 'read');
  const form = useForm({
    initial: { who: 'person', grantee: '', level: 'read' as Level },
    guard: false,
    reset: true,
    validate: ({ who, grantee }) => ({
      grantee: who === 'person' && !/\w/.test(grantee) && t('required'),
    }),
    submit: ({ who, grantee, level }) =>
      grant(account, subject, who === ANYONE ? who : grantee.trim(), LEVELS[offered(level)]),
    onDone,
  });
  const access = useGet('/accounts/{account}/access', { params: { path: { account } } }).data;
  if (access?.permissions.share === false) {
    return <Alert action={actions}>{t('share-not-permitted')}</Alert>;
  }
  return (
    <Form form={form} submit={t('share-submit')} actions={actions}>
      {children}
      <RadioGroup
        {...form.field('who')}
        label={t('share-with')}
        options={[
          { value: 'person', label: t('share-person') },
          { value: ANYONE, label: granteeName(ANYONE) },
        ]}
      />
      {form.values.who === 'person' && (
        <Colleague {...form.field('grantee')} account={account} label={t('share-address')} />
      )}
      <RadioGroup
        {...form.field('level')}
        value={offered(form.values.level)}
        label={t('share-access')}
        options={levels.map((value) => ({
          value,
          label: t(`share-level-${value}`),
          help: t(`share-level-${value}-help`, { kind: subject.kind }),
        }))}
      />
    </Form>
  );
}
