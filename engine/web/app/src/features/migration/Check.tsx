// The check of an old server before its move.

import { api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Loaded, Stack, type Tone } from '@/ui';
import { Bar } from './Counts';
import { Findings } from './Findings';
import { ofServer, REFRESH } from './shared';

type MoveCheck = Schemas['MoveCheck'];

/** A result can be large. It is read again only to notice that it has become outdated. */
const RESULT_REFRESH_MS = 30_000;
const TONES: Record<MoveCheck['state'], Tone> = {
  none: 'info',
  running: 'info',
  passed: 'success',
  failed: 'danger',
  outdated: 'warning',
};

export function useCheck(server: string) {
  const query = useGet('/old-servers/{server}/check', ofServer(server), {
    refetchInterval: RESULT_REFRESH_MS,
  });
  // Both calls share one result. This one makes it follow a running check.
  useGet('/old-servers/{server}/check', ofServer(server), {
    ...REFRESH,
    enabled: query.data?.state === 'running',
  });
  return query;
}

export const runCheck = (server: string) =>
  call(api.POST('/old-servers/{server}/check', ofServer(server)));

/** The result in one sentence, with the button that repeats the check. */
export function CheckState({ server, check }: { server: string; check: MoveCheck }) {
  const t = useT();
  const f = useFormat();
  const { state, ended_ms, domains, accounts } = check;
  const errors = check.findings.filter(({ severity }) => severity === 'error').length;
  return (
    <Alert tone={TONES[state]} title={t(`old-servers-check-${state}`)}>
      <Stack gap="s">
        {state === 'running' ? (
          <>
            <Bar label={t('domains-title')} done={check.checked_domains} total={domains} />
            <Bar label={t('accounts-title')} done={check.checked_accounts} total={accounts} />
          </>
        ) : (
          <>
            <p>{t(`old-servers-check-${state}-help`, { errors })}</p>
            {ended_ms != null && (
              <p>
                {t('old-servers-check-scope', {
                  time: f.dateTime(new Date(ended_ms)),
                  domains,
                  accounts,
                  size: f.size(check.bytes),
                })}
              </p>
            )}
            <div>
              <Button small onPress={() => runCheck(server)}>
                {t(state === 'none' ? 'old-servers-check-run' : 'old-servers-check-again')}
              </Button>
            </div>
          </>
        )}
      </Stack>
    </Alert>
  );
}

export function Check({ server }: { server: string }) {
  return (
    <Loaded query={useCheck(server)}>
      {(check) => (
        <Stack>
          <CheckState server={server} check={check} />
          <Findings findings={check.findings} />
        </Stack>
      )}
    </Loaded>
  );
}
