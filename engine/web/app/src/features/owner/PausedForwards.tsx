// Says which destinations are paused since the account was disabled or taken back, and lets an
// administrator confirm them.

import { api, call } from '@/api';
import { administers, useAccess } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, confirm, Row, Stack, toast, useReadOnly } from '@/ui';
import { useDetails, useParamsOfAccount } from './shared';

export function PausedForwards() {
  const t = useT();
  const f = useFormat();
  const access = useAccess();
  const isReadOnly = useReadOnly();
  const params = useParamsOfAccount();
  const { data } = useDetails();
  const pause = data?.paused_forwards;
  if (!pause || !data.domain) return null;
  const mayConfirm = !isReadOnly && administers(access, { domain: data.domain });
  const computed = pause.computed ? [t('own-paused-computed')] : [];
  const resume = async (destinations?: string[]) => {
    const list = f.list(destinations ?? [...pause.destinations, ...computed]);
    const question = {
      title: t('own-paused-confirm-title'),
      body: t('own-paused-confirm-body', { list }),
      action: t('own-paused-confirm'),
    };
    if (!(await confirm(question))) return;
    const body = { destinations };
    await call(api.POST('/accounts/{account}/paused-forwards/confirm', { params, body }));
    toast(t('own-paused-confirmed'));
  };
  const confirmAll = mayConfirm && (
    <Button small onPress={() => resume()}>
      {t('own-paused-confirm-all')}
    </Button>
  );
  return (
    <Alert tone="warning" title={t('own-paused')} action={confirmAll}>
      <Stack>
        <span>
          {t('own-paused-help', { date: f.date(new Date(pause.since_ms)) })}{' '}
          {!mayConfirm && t('own-paused-ask')}
        </span>
        {pause.destinations.map((address) => (
          <Row key={address}>
            <bdi>{address}</bdi>
            {mayConfirm && (
              <Button
                small
                label={t('own-paused-confirm-one', { address })}
                onPress={() => resume([address])}
              >
                {t('own-paused-confirm')}
              </Button>
            )}
          </Row>
        ))}
        {computed}
      </Stack>
    </Alert>
  );
}
