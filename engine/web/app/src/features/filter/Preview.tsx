import { useGet } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Details, Dialog, Loaded, Muted, Pre, Row, Stack, Time } from '@/ui';
import { daysLeft, useActions, useCauses } from './quarantined';

/** The text of a quarantined message. Nothing in it is a link, and nothing is loaded for it. */
export function Preview({
  account,
  id,
  onClose,
}: {
  account: string;
  id: number;
  onClose: () => void;
}) {
  const [t, f, actions, causes] = [useT(), useFormat(), useActions(), useCauses()];
  const query = useGet('/accounts/{account}/quarantine/{id}', {
    params: { path: { account, id } },
  });
  return (
    <Dialog title={t('quarantine-preview')} onClose={onClose} wide>
      <Loaded query={query}>
        {({ message, text, truncated, attachments, link_hosts }) => (
          <Stack>
            <Alert
              tone={message.reason === 'virus' ? 'danger' : 'warning'}
              title={[t(`quarantine-reason-${message.reason}`), causes(message)]
                .filter(Boolean)
                .join(' · ')}
            >
              {t(`quarantine-reason-${message.reason}-help`)}{' '}
              {t('quarantine-expires', { count: daysLeft(message) })}
            </Alert>
            <Details
              items={[
                [t('mail-subject'), <bdi>{message.subject || t('mail-no-subject')}</bdi>],
                [t('mail-from'), <bdi>{message.from ?? message.sender}</bdi>],
                [t('mail-to'), message.address],
                [t('date'), <Time value={new Date(message.time_ms)} />],
                attachments.length > 0 && [
                  t('quarantine-attachments'),
                  <bdi>{f.list(attachments)}</bdi>,
                ],
                link_hosts.length > 0 && [t('quarantine-links'), <bdi>{f.list(link_hosts)}</bdi>],
              ]}
            />
            <Row>
              {actions
                .filter((action) => message.sender || !action.lists)
                .map((action) => (
                  <Button
                    key={action.id}
                    icon={action.icon}
                    variant={action.id === 'release' ? 'primary' : 'secondary'}
                    onPress={() => action.one(message, onClose)}
                  >
                    {action.label}
                  </Button>
                ))}
            </Row>
            {text.trim() && <Pre>{text}</Pre>}
            <Muted>
              {t(
                !text.trim()
                  ? 'quarantine-no-text'
                  : truncated
                    ? 'quarantine-truncated'
                    : 'quarantine-text-only',
              )}
            </Muted>
          </Stack>
        )}
      </Loaded>
    </Dialog>
  );
}
