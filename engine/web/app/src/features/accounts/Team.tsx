// Team mailboxes and rooms: their creation, and the kind and the members of an account.

import { api, call, type Schemas } from '@/api';
import { administers, useAccess } from '@/app';
import { fullAddress } from '@/features/domains/shared';
import { useT } from '@/i18n';
import {
  Card,
  confirm,
  Dialog,
  Form,
  ListField,
  Muted,
  Select,
  TextField,
  toast,
  useForm,
  type FormState,
} from '@/ui';
import {
  addressOf,
  KINDS,
  ofAccount,
  quotaBody,
  QuotaFields,
  quotaValues,
  type Account,
} from './shared';

export type SharedKind = Exclude<Schemas['AccountKind'], 'person'>;

function Members(props: {
  form: Pick<FormState<{ members: string[] }>, 'field'>;
  kind: SharedKind;
  domain: string;
  except?: string[];
}) {
  const t = useT();
  const mayAdd = administers(useAccess(), { domain: props.domain });
  return (
    <ListField
      {...props.form.field('members')}
      label={t('team-members')}
      help={t(mayAdd ? `team-members-help-${props.kind}` : 'team-members-by-administrator')}
      offer="accounts"
      except={props.except}
    />
  );
}

export function CreateTeam(props: {
  kind: SharedKind;
  details: Schemas['DomainDetails'];
  onClose: () => void;
}) {
  const t = useT();
  const { kind, details, onClose } = props;
  const domain = details.domain.name;
  const form = useForm({
    initial: {
      address: '',
      real_name: '',
      members: [] as string[],
      ...quotaValues(details.domain),
    },
    fields: {
      'name-taken': 'address',
      'plan-limit': details.mailboxes.left === 0 ? 'address' : 'quota_kind',
    },
    submit: (values) => {
      const { real_name, members } = values;
      const address = fullAddress(values.address, domain);
      const body = { address, real_name, kind, members, quota: quotaBody(values) };
      return call(api.POST('/accounts', { body }));
    },
    onDone: ({ account }) => {
      toast(t('accounts-created', { name: addressOf(account) }));
      onClose();
    },
  });
  return (
    <Dialog title={t(`team-create-${kind}`)} onClose={onClose}>
      <Form form={form} submit={t('create')} onCancel={onClose}>
        <Muted>{t(`team-about-${kind}`)}</Muted>
        <TextField
          {...form.field('address')}
          label={t('address')}
          suffix={`@${domain}`}
          required
          autoFocus
          autoComplete="off"
        />
        <TextField {...form.field('real_name')} label={t('name')} autoComplete="off" />
        <Members {...{ form, kind, domain }} />
        <QuotaFields form={form} details={details} />
      </Form>
    </Dialog>
  );
}

export function KindAndMembers({ account, domain }: { account: Account; domain: string }) {
  const t = useT();
  const before = account.team_members;
  const mayConvert = administers(useAccess(), { domain });
  const agrees = (kind: Schemas['AccountKind']) => {
    const loss = account.kind === 'person' ? 'team-convert-from-person' : 'team-convert-to-person';
    if ((account.kind === 'person') === (kind === 'person')) return true;
    const title = t('team-convert-title', { name: addressOf(account) });
    return confirm({ title, body: t(loss), action: t('team-convert'), danger: true });
  };
  const form = useForm({
    initial: { kind: account.kind, members: before },
    fields: { 'invalid-member': 'members', 'team-no-role': 'kind', 'not-in-plan': 'kind' },
    // After a cancelled confirmation too, the fields must show what is stored.
    reset: true,
    submit: async ({ kind, members }) => {
      if (!(await agrees(kind))) return;
      const changes = {
        add: members.filter((one) => !before.includes(one)),
        remove: before.filter((one) => !members.includes(one)),
      };
      const body = kind === 'person' ? { kind } : { kind, ...changes };
      await call(api.PATCH('/accounts/{account}/team', { ...ofAccount(account.username), body }));
      toast(t('saved'));
    },
  });
  const { kind } = form.values;
  if (kind === 'person' && !mayConvert) return null;
  return (
    <Card title={t('team-title')}>
      <Form form={form} submit={t('team-save')}>
        <Select
          {...form.field('kind')}
          label={t('team-kind')}
          disabled={!mayConvert}
          help={t(kind === 'person' ? 'team-person-help' : `team-about-${kind}`)}
          options={KINDS.map((value) => ({ value, label: t(`team-kind-${value}`) }))}
        />
        {kind !== 'person' && <Members {...{ form, kind, domain }} except={[addressOf(account)]} />}
      </Form>
    </Card>
  );
}
