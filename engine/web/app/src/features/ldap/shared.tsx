import type { Schemas } from '@/api';
import { useT } from '@/i18n';
import { Alert, Stack } from '@/ui';
import type { ReactNode } from 'react';

export const LDAP = '/customers/{customer}/ldap';
export const ofCustomer = (customer: string) => ({ params: { path: { customer } } });

export interface PartProps {
  customer: string;
  status: Schemas['LdapStatus'];
}

/** The advice for a kind of failure, above the cause as the server has logged it. */
export function Failure(props: { failure: Schemas['LdapFailure']; children?: ReactNode }) {
  const t = useT();
  return (
    <Alert tone="danger" title={t(`ldap-problem-${props.failure.problem}`)}>
      <Stack gap="s">
        <code lang="en">{props.failure.detail}</code>
        {props.children}
      </Stack>
    </Alert>
  );
}
