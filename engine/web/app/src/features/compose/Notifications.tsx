// The setting for the notification of new mail. It is the account's, but each browser must also give its
// permission and subscribe, so the text says what is in effect in this one.

import { useGet } from '@/api';
import { pushState, syncPush } from '@/features/mail/push';
import { useT } from '@/i18n';
import { Alert, Button, Switch } from '@/ui';
import { useEffect, useState } from 'react';

type Permission = NotificationPermission | 'missing';

const TONES = {
  missing: 'warning',
  denied: 'warning',
  default: 'warning',
  unsupported: 'info',
  starting: 'info',
  failed: 'warning',
  on: 'success',
} as const;

function Effect({ permission, ask }: { permission: Permission; ask: () => Promise<void> }) {
  const [t, push, session] = [useT(), pushState.use(), useGet('/session').data];
  const state = permission !== 'granted' ? permission : push === 'off' ? 'starting' : push;
  const action = (state === 'default' || state === 'failed') && (
    <Button small onPress={state === 'default' ? ask : () => syncPush(true)}>
      {t(`mail-settings-notifications-${state === 'default' ? 'allow' : 'retry'}`)}
    </Button>
  );
  return (
    <Alert tone={TONES[state]} action={action}>
      {t(`mail-settings-notifications-${state}`)}{' '}
      {state === 'on' && session?.remember === false && t('mail-settings-notifications-stay')}
    </Alert>
  );
}

interface Props {
  isOn: boolean;
  save: (isOn: boolean) => Promise<void>;
}

export function Notifications({ isOn, save }: Props) {
  const t = useT();
  const isOffered = 'Notification' in window;
  const [permission, setPermission] = useState<Permission>(
    isOffered ? Notification.permission : 'missing',
  );
  const ask = async () => {
    if (isOffered) setPermission(await Notification.requestPermission());
  };
  useEffect(() => {
    if (isOn) syncPush(true);
  }, [isOn, permission]);
  return (
    <>
      <Switch
        label={t('mail-settings-notifications')}
        help={t('mail-settings-notifications-help')}
        value={isOn}
        onChange={(value) => Promise.all([value && ask(), save(value)])}
      />
      {isOn && <Effect permission={permission} ask={ask} />}
    </>
  );
}
