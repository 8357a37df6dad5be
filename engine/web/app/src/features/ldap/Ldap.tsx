// The LDAP server or Active Directory of a customer.

import { api, call, useGet } from '@/api';
import { useParams } from '@/app';
import { useT } from '@/i18n';
import { Button, Card, confirm, Empty, Loaded, Page, Stack, toast } from '@/ui';
import { Network } from 'lucide-react';
import { useState } from 'react';
import { Runs } from './Runs';
import { Server } from './Server';
import { LDAP, ofCustomer, type PartProps } from './shared';

const REFRESH_MS = 5000;

function Removal({ customer, status }: PartProps) {
  const t = useT();
  const remove = async () => {
    const body = t('ldap-remove-body', { count: status.accounts });
    const action = t('ldap-remove');
    if (!(await confirm({ title: action, body, action, danger: true, typeName: customer }))) return;
    await call(api.DELETE(LDAP, ofCustomer(customer)));
    toast(t('ldap-removed'));
  };
  return (
    <Card
      tone="danger"
      title={t('ldap-remove')}
      description={t('ldap-remove-help')}
      actions={
        <Button variant="danger" onPress={remove}>
          {t('remove')}
        </Button>
      }
    />
  );
}

export default function Ldap() {
  const [t, { customer }] = [useT(), useParams()];
  const query = useGet(LDAP, ofCustomer(customer), { refetchInterval: REFRESH_MS });
  const [isNew, setNew] = useState(false);
  const begin = (
    <Button variant="primary" onPress={() => setNew(true)}>
      {t('ldap-connect')}
    </Button>
  );
  return (
    <Page title={t('ldap-title')} help={t('ldap-help')}>
      <Loaded query={query}>
        {(status) =>
          status.settings || isNew ? (
            <Stack>
              {status.settings && <Runs customer={customer} status={status} />}
              <Server customer={customer} status={status} onSaved={() => setNew(false)} />
              {status.settings && <Removal customer={customer} status={status} />}
            </Stack>
          ) : (
            <Empty icon={Network} title={t('ldap-empty')} action={begin}>
              {t('ldap-empty-help')}
            </Empty>
          )
        }
      </Loaded>
    </Page>
  );
}
