// The form that shares something with a person, or with everyone in the domain.

import { useGet } from '@/api';
import { isOwner, useAccess } from '@/app';
import { suggestRecipients } from '@/features/contacts/recipients';
import { useT } from '@/i18n';
import { Field, Form, RadioGroup, useForm, type FieldProps } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { useId, type ReactNode } from 'react';
import { ANYONE, grant, useGranteeName } from './grants';
import { LEVELS, levelsOf, type Level, type Subject } from './rights';

const OFFERED_MAX = 8;
/** The most contacts among which the colleagues are looked for. */
const CONTACTS_MAX = 100;

/** Completes from the owner's address books, or for an administrator from the domain's accounts. */
function useColleagues(account: string, search: string) {
  const isOwn = isOwner(useAccess(), { account });
  const owner = useGet('/accounts/{account}', { params: { path: { account } } }).data;
  const domain = owner?.domain ?? undefined;
  const contacts = useQuery({
    queryKey: ['colleagues', search],
    queryFn: () => suggestRecipients(search, CONTACTS_MAX),
    enabled: isOwn && search !== '',
  });
  const accounts = useGet(
    '/accounts',
    { params: { query: { domain, search, limit: OFFERED_MAX } } },
    { enabled: !isOwn && search !== '' && Boolean(domain) },
  );
  const known = (contacts.data ?? []).flatMap(({ kind, addresses }) =>
    addresses.filter(
      ({ email }) =>
        kind === 'directory' || (kind !== 'group' && email.toLowerCase().endsWith(`@${domain}`)),
    ),
  );
  const listed = (accounts.data?.items ?? []).flatMap(({ real_name, addresses }) =>
    addresses.slice(0, 1).map(({ address }) => ({ name: real_name, email: address })),
  );
  return [...known, ...listed]
    .filter(({ email }) => !owner?.addresses.some(({ address }) => address === email))
    .slice(0, OFFERED_MAX);
}

function Colleague({ account, ...field }: FieldProps<string> & { account: string }) {
  const [list, offered] = [useId(), useColleagues(account, field.value.trim())];
  return (
    <Field {...field}>
      {(control) => (
        <div className="input">
          <input
            {...{ ...control, list }}
            inputMode="email"
            autoComplete="off"
            autoCapitalize="none"
            spellCheck={false}
            value={field.value}
            onChange={({ target }) => field.onChange(target.value)}
          />
          <datalist id={list}>
            {offered.map(({ name, email }) => (
              <option key={email} value={email} label={name ? `${name} <${email}>` : undefined} />
            ))}
          </datalist>
        </div>
      )}
    </Field>
  );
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
