import { api, call, type Schemas } from '@/api';
import { keptDays } from '@/features/domains/actions';
import { restoreAccount } from '@/features/domains/deletedLists';
import { useFormat, useT } from '@/i18n';
import { Badge, RadioGroup, Row, SizeField, confirm, toast, type FormState } from '@/ui';

export type Account = Schemas['AccountDetails'];

export const ofAccount = (account: string) => ({ params: { path: { account } } });
export const addressOf = (account: Account) => account.addresses[0]?.address ?? account.username;

export const changeAccount = (account: string, body: Schemas['AccountUpdate']) =>
  call(api.PATCH('/accounts/{account}', { ...ofAccount(account), body }));

export const removeAccount = ({ username: account }: Account) =>
  call(
    api.DELETE('/accounts/{account}', {
      params: { path: { account }, query: { confirm: account } },
    }),
  );

/** Asks before a deletion, naming the mail that goes. */
export function useDeletion() {
  const [t, f] = [useT(), useFormat()];
  const ask = async (accounts: Account[]) => {
    const sum = (key: 'messages' | 'used_bytes') =>
      accounts.reduce((total, one) => total + (one[key] ?? 0), 0);
    const isCounted = accounts.every(({ messages }) => messages !== null);
    const only = accounts.length === 1 ? accounts[0] : undefined;
    const body = (
      <>
        {!only && <p>{f.list(accounts.map(addressOf))}</p>}
        <p>
          {isCounted
            ? t('accounts-delete-body', { count: sum('messages'), size: f.size(sum('used_bytes')) })
            : t('accounts-delete-uncounted')}
        </p>
        <p>{t('deleted-kept', { days: await keptDays() })}</p>
      </>
    );
    const title = only
      ? t('accounts-delete-title', { name: addressOf(only) })
      : t('accounts-delete-many', { count: accounts.length });
    return confirm({
      title,
      body,
      action: t('delete'),
      danger: true,
      typeName: only?.username ?? accounts[0]?.domain ?? undefined,
    });
  };
  /** `leave` runs first, for a screen that shows the account. */
  const deleteOne = async (account: Account, leave?: () => unknown) => {
    if (!(await ask([await call(api.GET('/accounts/{account}', ofAccount(account.username)))])))
      return;
    await leave?.();
    await removeAccount(account);
    toast(t('deleted-done', { name: addressOf(account) }), {
      undo: () => restoreAccount(account.id),
    });
  };
  return { ask, deleteOne };
}

/** The messages that describe an account's state. */
export function statesOf(account: Account) {
  const states = [
    account.disabled && 'accounts-disabled-short',
    account.locked && 'accounts-locked',
    !account.has_password && 'accounts-no-password',
    !account.services.mailbox && 'accounts-no-mailbox',
  ].filter((state) => typeof state === 'string');
  return states.length > 0 ? states : ['accounts-active'];
}

export function State({ account }: { account: Account }) {
  const t = useT();
  const tone = (state: string) =>
    state === 'accounts-active'
      ? 'success'
      : state === 'accounts-disabled-short'
        ? 'warning'
        : 'neutral';
  return (
    <Row>
      {statesOf(account).map((state) => (
        <Badge key={state} tone={tone(state)}>
          {t(state)}
        </Badge>
      ))}
    </Row>
  );
}

export interface QuotaValues {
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
