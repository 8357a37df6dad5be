// Who may write to an alias or a group, and whether its members may send from its address.

import { api, call, useGet, type Schemas } from '@/api';
import { useT } from '@/i18n';
import {
  Alert,
  Card,
  Checkbox,
  Form,
  ListField,
  Loaded,
  Select,
  useForm,
  type FormState,
} from '@/ui';

type Policy = Schemas['GroupPolicy'];

const WRITERS = ['anyone', 'domain', 'members', 'listed'] as const;

export const POLICY_ERRORS = {
  'must-stay-open': 'writers',
  'shared-with-account': 'members_send_as',
} as const;

/** The list stays in the form while another choice hides it, but is then not sent. */
export const policyBody = ({ writers, allowed_senders, members_send_as }: Policy) => ({
  writers,
  allowed_senders: writers === 'listed' ? allowed_senders : [],
  members_send_as,
});

/** With `alwaysOpen`, the address is one that anyone must be able to write to. */
export function PolicyFields({
  form,
  alwaysOpen,
}: {
  form: Pick<FormState<Policy>, 'field' | 'values'>;
  alwaysOpen?: boolean;
}) {
  const t = useT();
  const { writers, members_send_as } = form.values;
  const options = WRITERS.map((value) => ({
    value,
    label: t(`aliases-writers-${value}`),
    help: value === 'anyone' ? undefined : t(`aliases-writers-${value}-help`),
  }));
  return (
    <>
      {!alwaysOpen && (
        <Select {...form.field('writers')} label={t('aliases-writers')} options={options} />
      )}
      {writers === 'listed' && (
        <ListField
          {...form.field('allowed_senders')}
          label={t('aliases-allowed-senders')}
          help={t('aliases-allowed-senders-help')}
          required
        />
      )}
      <Checkbox
        {...form.field('members_send_as')}
        label={t('aliases-members-send-as')}
        help={t('aliases-members-send-as-help')}
      />
      {members_send_as && writers !== 'anyone' && <Alert>{t('aliases-no-replies')}</Alert>}
    </>
  );
}

function GroupForm({ account, stored }: { account: string; stored: Policy }) {
  const t = useT();
  const form = useForm({
    initial: stored,
    fields: { ...POLICY_ERRORS, 'grant-by-delegate': 'members_send_as' },
    submit: (values) =>
      call(
        api.PATCH('/accounts/{account}/group-policy', {
          params: { path: { account } },
          body: policyBody(values),
        }),
      ),
    success: t('saved'),
  });
  return (
    <Form form={form} submit={t('aliases-group-policy-save')}>
      <PolicyFields form={form} />
    </Form>
  );
}

export function GroupPolicy({ account }: { account: string }) {
  const t = useT();
  const policy = useGet('/accounts/{account}/group-policy', { params: { path: { account } } });
  return (
    <Card title={t('aliases-group-policy')}>
      <Loaded query={policy}>{(stored) => <GroupForm account={account} stored={stored} />}</Loaded>
    </Card>
  );
}
