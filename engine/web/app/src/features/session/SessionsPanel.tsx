import { api, call, useGet } from '@/api';
import { isOwner, useAccess } from '@/app';
import { useT } from '@/i18n';
import { Button, Card, Loaded, Switch, attempt, confirm, toast } from '@/ui';
import { LogOut } from 'lucide-react';
import { SessionTable } from './SessionTable';

export default function SessionsPanel({ account }: { account: string }) {
  const t = useT();
  const label = t(isOwner(useAccess(), { account }) ? 'sessions-end-others' : 'sessions-end-all');
  const params = { path: { account } };
  const settings = useGet('/accounts/{account}/sign-in-settings', { params });
  const endOthers = async () => {
    if (!(await confirm({ title: label, body: t('sessions-end-body'), action: t('sessions-end') })))
      return;
    const query = { account, others: true };
    const result = await call(api.DELETE('/sessions', { params: { query } }));
    const count = result.unreachable_nodes.length;
    if (count > 0) toast(t('sessions-missing', { count }), { tone: 'warning' });
    toast(t('sessions-ended', { count: result.ended }));
  };
  const setSingle = (single_session: boolean) =>
    attempt(async () => {
      await call(
        api.PUT('/accounts/{account}/sign-in-settings', { params, body: { single_session } }),
      );
      toast(t('saved'));
    });
  return (
    <Card
      flush
      title={t('sessions-title')}
      description={t('sessions-help')}
      actions={
        <Button icon={LogOut} onPress={endOthers}>
          {label}
        </Button>
      }
      footer={
        <Loaded query={settings}>
          {({ single_session }) => (
            <Switch
              label={t('sessions-single')}
              help={t('sessions-single-help')}
              value={single_session}
              onChange={(on) => void setSingle(on)}
            />
          )}
        </Loaded>
      }
    >
      <SessionTable account={account} />
    </Card>
  );
}
