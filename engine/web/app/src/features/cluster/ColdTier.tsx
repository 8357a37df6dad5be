import { useGet } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Card, Details, Stack } from '@/ui';

/** The state of the cold tier, to which its health checks lead. Empty if the tier is not in use. */
export function ColdTier() {
  const [t, f] = [useT(), useFormat()];
  const { data } = useGet('/cold-tier', {}, { refetchInterval: 15_000 });
  // The bucket may have left the settings while it still holds mail.
  if (!data || (data.state === 'off' && data.problems.length === 0)) return null;
  return (
    <Card title={t('cluster-cold')} description={t('cluster-cold-help')}>
      <Stack>
        {data.unreadable_messages > 0 && (
          <Alert tone="danger">
            {t('health-cold-mail-failed', { count: data.unreadable_messages })}
          </Alert>
        )}
        {data.problems.map((problem, index) => (
          <Alert key={index} tone="warning">
            <span lang="en">{problem}</span>
          </Alert>
        ))}
        <Details
          items={[
            [t('state'), t(`cluster-cold-${data.state}`)],
            data.location !== null && [t('cluster-cold-location'), data.location],
            [t('cluster-cold-messages'), f.number(data.messages)],
          ]}
        />
      </Stack>
    </Card>
  );
}
