// The passwords that a token or an account has set for others, and that a revocation leaves valid.

import type { Schemas } from '@/api';
import { useT } from '@/i18n';
import { Alert, Table, Time } from '@/ui';

export type IssuedPassword = Schemas['IssuedPassword'];

export function IssuedPasswords({ rows, more }: { rows: IssuedPassword[]; more: boolean }) {
  const t = useT();
  return (
    <>
      <Alert tone="warning">{t('issued-help')}</Alert>
      <Table<IssuedPassword>
        label={t('issued-title')}
        rows={rows}
        rowKey={(row) => row.username}
        columns={[
          {
            id: 'account',
            header: t('issued-account'),
            cell: (row) => row.address ?? row.username,
          },
          {
            id: 'time',
            header: t('issued-time'),
            cell: (row) => <Time value={new Date(row.set_ms)} />,
          },
          {
            id: 'way',
            header: t('issued-way'),
            cell: (row) => t(row.by_invitation ? 'issued-by-invitation' : 'issued-directly'),
          },
          {
            id: 'state',
            header: t('issued-state'),
            cell: (row) => t(row.replaced ? 'issued-replaced' : 'issued-valid'),
          },
        ]}
      />
      {more && <Alert tone="warning">{t('issued-more')}</Alert>}
    </>
  );
}
