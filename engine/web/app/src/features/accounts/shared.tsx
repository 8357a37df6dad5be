import { api, ApiError, call, type Schemas } from '@/api';
import { mayInDomain, useAccess } from '@/app';
import { causeOf, InviteAgain } from '@/features/creds/LinkMail';
import { keptDays } from '@/features/domains/actions';
import { restoreAccount } from '@/features/domains/deletedLists';
import { useFormat, useT } from '@/i18n';
import { Badge, Muted, RadioGroup, Row, SizeField, confirm, toast, type FormState } from '@/ui';
import { References, Successor } from './Successor';

export type Account = Schemas['AccountDetails'];

export const KINDS = ['person', 'team', 'room'] as const;

export const ofAccount = (account: string) => ({ params: { path: { account } } });
export const addressOf = (account: Account) => account.addresses[0]?.address ?? account.username;

export const changeAccount = (account: string, body: Schemas['AccountUpdate']) =>
  call(api.PATCH('/accounts/{account}', { ...ofAccount(account), body }));

export const removeAccount = ({ username: account }: Account, successor?: string) =>
  call(
    api.DELETE('/accounts/{account}', {
      params: { path: { account }, query: { confirm: account, successor } },
    }),
  );

async function referencesTo(account: string) {
  try {
    return (await call(api.GET('/accounts/{account}/references', ofAccount(account)))).items;
  } catch (error) {
    // The account is closed to the user or gone, so its deletion is refused in turn.
    if (error instanceof ApiError && [403, 404].includes(error.status)) return [];
    throw error;
  }
}

/** Asks before a deletion, naming the mail that goes and what leads to the accounts. */
export function useDeletion() {
  const [t, f, access] = [useT(), useFormat(), useAccess()];
  const ask = async (accounts: Account[]) => {
    const sum = (key: 'messages' | 'used_bytes') =>
      accounts.reduce((total, one) => total + (one[key] ?? 0), 0);
    const isCounted = accounts.every(({ messages }) => messages !== null);
    const only = accounts.length === 1 ? accounts[0] : undefined;
    const leaving = accounts.map(({ username }) => username);
    const references = (await Promise.all(leaving.map(referencesTo))).flat();
    const domain = accounts[0]?.domain;
    const hasPlaces = references.some(({ kind }) => kind !== 'disposable-alias' && kind !== 'rule');
    const choice: { successor?: string } = {};
    const body = (
      <>
        {!only && <p>{f.list(accounts.map(addressOf))}</p>}
        <p>
          {isCounted
            ? t('accounts-delete-body', { count: sum('messages'), size: f.size(sum('used_bytes')) })
            : t('accounts-delete-uncounted')}
        </p>
        <p>{t('deleted-kept', { days: await keptDays() })}</p>
        {references.length > 0 && <References references={references} />}
        {domain && hasPlaces && mayInDomain('aliases')(access, { domain }) && (
          <Successor
            leaving={accounts.flatMap(({ addresses }) => addresses.map(({ address }) => address))}
            onChange={(address) => (choice.successor = address || undefined)}
          />
        )}
      </>
    );
    const title = only
      ? t('accounts-delete-title', { name: addressOf(only) })
      : t('accounts-delete-many', { count: accounts.length });
    const agreed = await confirm({
      title,
      body,
      action: t('delete'),
      danger: true,
      typeName: only?.username ?? accounts[0]?.domain ?? undefined,
    });
    return agreed && choice;
  };
  /** `leave` runs first, for a screen that shows the account. */
  const deleteOne = async (account: Account, leave?: () => unknown) => {
    const details = await call(api.GET('/accounts/{account}', ofAccount(account.username)));
    const choice = await ask([details]);
    if (!choice) return;
    await leave?.();
    await removeAccount(account, choice.successor);
    toast(t('deleted-done', { name: addressOf(account) }), {
      undo: () => restoreAccount(account.id),
    });
  };
  return { ask, deleteOne };
}

type Warnings = Schemas['DomainWarnings'];

/** A mailbox with less room is full. The server has the same value in `accept/quota.rs`. */
const MESSAGE_MIN_BYTES = 300;

/** Whether the account's quota or its customer's storage is used up, so that mail is deferred. */
const isFull = ({ services, used_bytes, quota_bytes }: Account, warnings?: Warnings) =>
  services.mailbox &&
  (warnings?.storage_full || (used_bytes ?? 0) + MESSAGE_MIN_BYTES > (quota_bytes ?? Infinity));

/** The messages that describe an account's state. */
export function statesOf(account: Account, warnings?: Warnings) {
  const states = [
    account.kind !== 'person' && `team-kind-${account.kind}`,
    account.kind === 'team' && account.team_members.length === 0 && 'team-no-members',
    account.migration && account.migration !== 'moved' && 'accounts-unmoved',
    account.disabled && 'accounts-disabled-short',
    isFull(account, warnings) && 'accounts-state-full',
    account.locked && 'accounts-locked',
    account.ldap === 'left' && 'accounts-leaver',
    account.kind === 'person' && !account.has_password && !account.ldap && 'accounts-no-password',
    account.invitation_failure && 'accounts-invitation-failed',
    !account.services.mailbox && 'accounts-no-mailbox',
    account.dead_destinations.length > 0 && 'accounts-dead-destination',
    account.paused_forwards && 'accounts-paused-forwards',
  ].filter((state) => typeof state === 'string');
  return states.length > 0 ? states : ['accounts-active'];
}

const WARNING_STATES = [
  'team-no-members',
  'accounts-invitation-failed',
  'accounts-leaver',
  'accounts-disabled-short',
  'accounts-state-full',
  'accounts-dead-destination',
  'accounts-paused-forwards',
];

export function State({ account, warnings }: { account: Account; warnings?: Warnings }) {
  const t = useT();
  const tone = (state: string) =>
    state === 'accounts-active'
      ? 'success'
      : WARNING_STATES.includes(state)
        ? 'warning'
        : 'neutral';
  const cause = causeOf(account.invitation_failure);
  return (
    <Row>
      {statesOf(account, warnings).map((state) => (
        <Badge key={state} tone={tone(state)}>
          {t(state)}
        </Badge>
      ))}
      {cause && <Muted>{t(cause)}</Muted>}
      {account.invitation_failure && <InviteAgain account={account.username} />}
    </Row>
  );
}

interface QuotaValues {
  quota_kind: 'default' | 'size' | 'unlimited';
  quota: number | null;
}

/** The fields for a stored quota; without one, those for the default. */
export function quotaValues(
  { default_quota_bytes }: Schemas['Domain'],
  quota: number | null = default_quota_bytes,
): QuotaValues {
  if (quota === null) return { quota_kind: 'unlimited', quota: default_quota_bytes };
  return { quota_kind: quota === default_quota_bytes ? 'default' : 'size', quota };
}

export const quotaBody = ({ quota_kind, quota }: QuotaValues): Schemas['Quota'] =>
  quota_kind === 'size' ? (quota ?? 0) : quota_kind;

export function QuotaFields({
  form,
  details,
}: {
  form: Pick<FormState<QuotaValues>, 'field' | 'values'>;
  details: Schemas['DomainDetails'];
}) {
  const [t, f] = [useT(), useFormat()];
  const left = details.domain.overcommit ? null : details.storage_bytes.left;
  const options: { value: QuotaValues['quota_kind']; label: string }[] = [
    {
      value: 'default',
      label: t('accounts-quota-default', { size: f.size(details.domain.default_quota_bytes) }),
    },
    { value: 'size', label: t('accounts-quota-size') },
  ];
  if (left === null || form.values.quota_kind === 'unlimited')
    options.push({ value: 'unlimited', label: t('unlimited') });
  return (
    <>
      <RadioGroup
        {...form.field('quota_kind')}
        label={t('accounts-quota')}
        options={options}
        help={left === null ? undefined : t('accounts-quota-left', { size: f.size(left) })}
      />
      {form.values.quota_kind === 'size' && (
        <SizeField {...form.field('quota')} label={t('size')} required />
      )}
    </>
  );
}
