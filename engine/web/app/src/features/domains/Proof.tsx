// The proof that a domain belongs to its customer.

import { api, call, type Schemas } from '@/api';
import { administers, administersCustomer, path, useAccess, useNavigate } from '@/app';
import { useT } from '@/i18n';
import { Alert, Button, Card, confirm, Copyable, Details, Row, Stack, toast } from '@/ui';
import { changeDomain, deleteDomain } from './actions';
import { inDomain } from './shared';

type Domain = Schemas['Domain'];

/** The TXT records that would prove a claim. */
export function ProofRecords({ domain }: { domain: Domain }) {
  const t = useT();
  const { claimed_name: claimed, records } = domain.proof;
  return (
    <Stack>
      {claimed && <Alert tone="warning">{t('domains-proof-provisional', { claimed })}</Alert>}
      {records.map(({ name, value }) => (
        <Details
          key={name}
          items={[
            [t('domains-proof-record'), <Copyable key="name" text={name} />],
            [t('domains-proof-value'), <Copyable key="value" text={value} />],
          ]}
        />
      ))}
    </Stack>
  );
}

/** Shows how to prove a claim. It is empty for a proven domain. */
export function ProofCard({ domain }: { domain: Domain }) {
  const t = useT();
  const access = useAccess();
  const navigate = useNavigate();
  if (domain.proof.method) return null;
  const name = domain.proof.claimed_name ?? domain.name;
  const conclude = async ({ domain: after }: Schemas['DomainDetails']) => {
    if (!after.proof.method) return toast(t('domains-proof-missing'), { tone: 'danger' });
    if (after.name !== domain.name) await navigate(path`/domains/${after.name}`);
    return toast(t('domains-proof-done', { name }));
  };
  const check = async () =>
    conclude(await call(api.POST('/domains/{domain}/proof/check', inDomain(domain.name))));
  const waive = async () => {
    const action = t('domains-proof-waive');
    const body = t('domains-proof-waive-help', { name });
    if (await confirm({ title: action, action, body, danger: true }))
      await conclude(await changeDomain(domain.name, { waive_proof: true }));
  };
  const withdraw = () => deleteDomain(domain.name, () => navigate('/'));
  const mayWithdraw = administersCustomer(access, { customer: domain.customer });
  return (
    <Card title={t('domains-proof-title', { name })} description={t('domains-proof-help')}>
      <Stack>
        <ProofRecords domain={domain} />
        {administers(access, { domain: domain.name }) && (
          <Row>
            <Button variant="primary" onPress={check}>
              {t('domains-proof-check')}
            </Button>
            {access.operator && <Button onPress={waive}>{t('domains-proof-waive')}</Button>}
            {mayWithdraw && <Button onPress={withdraw}>{t('domains-proof-withdraw')}</Button>}
          </Row>
        )}
      </Stack>
    </Card>
  );
}
