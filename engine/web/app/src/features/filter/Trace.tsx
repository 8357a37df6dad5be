// The history of one message: in plain words first, then the replies and the checks.

import { useGet, type Schemas } from '@/api';
import { path } from '@/app';
import { Phrase } from '@/features/phrases/phrase';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Code,
  Copyable,
  Details,
  Dialog,
  Empty,
  Loaded,
  Muted,
  Row,
  Stack,
  Time,
  type Tone,
} from '@/ui';
import { Results } from './Results';
import { useCheckName, type Scope } from './scope';

export type Trace = Schemas['Trace'];
export type Status = Schemas['DeliveryStatus'];
type Recipient = Schemas['TraceRecipient'];

export const TONES: Record<Status, Tone> = {
  delivered: 'success',
  sent: 'success',
  junk: 'warning',
  quarantined: 'warning',
  released: 'success',
  forwarded: 'success',
  queued: 'info',
  deferred: 'info',
  greylisted: 'info',
  held: 'warning',
  rejected: 'danger',
  bounced: 'danger',
  complained: 'warning',
  discarded: 'danger',
  cancelled: 'danger',
  notified: 'neutral',
};

export function StatusBadge({ status }: { status: Status }) {
  return <Badge tone={TONES[status]}>{useT()(`log-status-${status}`)}</Badge>;
}

/** A message that was refused before its content arrived has no subject. */
export function useSubject() {
  const t = useT();
  return (trace: Trace) =>
    trace.subject || t(trace.size === 0 ? 'log-no-content' : 'mail-no-subject');
}

/** The kind of failure, from the server's classification or else from the enhanced status code. */
function causeOf({ events, verdict, status }: Recipient) {
  if (!['rejected', 'bounced', 'deferred'].includes(status)) return undefined;
  if (verdict?.decided_by === 'denylist') return 'denylist';
  const last = events.findLast((event) => event.reply);
  const code = /^\d+ \d\.(\d\.\d+)/.exec(last?.reply ?? '')?.[1] ?? '';
  const known: Record<string, string> = {
    '1.1': 'recipient',
    '2.2': 'quota',
    '3.4': 'size',
    '2.3': 'size',
    '7.1': 'policy',
  };
  const cause = last?.class ?? known[code];
  return cause === 'other' ? undefined : cause;
}

function Event({ event }: { event: Schemas['TraceEvent'] }) {
  const [t, f] = [useT(), useFormat()];
  return (
    <li>
      <Row>
        <Time value={new Date(event.time_ms)} />
        <StatusBadge status={event.status} />
        {event.copy_to && <span>{t('log-copy-to', { address: event.copy_to })}</span>}
        {event.attempt && <Muted>{t('log-attempt', { attempt: event.attempt })}</Muted>}
      </Row>
      {event.description !== event.status && (
        <div>
          <Muted>
            <Phrase of={event.phrase} />
          </Muted>
        </div>
      )}
      {event.reply && (
        <div>
          {event.remote_host
            ? t('log-reply-remote', { host: event.remote_host })
            : t('log-reply-own')}{' '}
          <Code>
            <bdi>{event.reply}</bdi>
          </Code>
        </div>
      )}
      {event.next_attempt_ms && (
        <div>{t('log-next-attempt', { time: f.dateTime(new Date(event.next_attempt_ms)) })}</div>
      )}
    </li>
  );
}

export function Outcome({ recipient, scope }: { recipient: Recipient; scope: Scope }) {
  const [t, nameOf] = [useT(), useCheckName()];
  const { status, verdict, events } = recipient;
  const cause = causeOf(recipient);
  const isRetried = status === 'deferred' && events.some((event) => event.attempt);
  const tone = TONES[status];
  const home = scope.account && path`/accounts/${scope.account}`;
  const action =
    home &&
    (status === 'quarantined' ? (
      <Button small to={`${home}/quarantine`}>
        {t('log-open-quarantine')}
      </Button>
    ) : (
      cause === 'denylist' && (
        <Button small to={`${home}/spam?tab=senders`}>
          {t('log-open-lists')}
        </Button>
      )
    ));
  return (
    <Stack gap="s">
      <Alert
        tone={tone === 'neutral' ? 'info' : tone}
        title={[t(`log-status-${status}`), recipient.address].filter(Boolean).join(' · ')}
        action={action}
      >
        {t(isRetried ? 'log-plain-retried' : `log-plain-${status}`)}{' '}
        {cause && t(`log-cause-${cause}`)}{' '}
        {verdict && !cause && status !== 'greylisted' && (
          <>
            {t(`filter-verdict-${verdict.class}`)}{' '}
            {verdict.decided_by
              ? t('log-decided-by', { check: nameOf(verdict.decided_by) })
              : t('filter-score-of', { score: verdict.score || 0, threshold: verdict.threshold })}
          </>
        )}
      </Alert>
      <ol className="mail-events">
        {events.map((event, index) => (
          <Event key={index} event={event} />
        ))}
      </ol>
      {recipient.recipient_result && (
        <Results
          label={t('log-checks-for', { address: recipient.address })}
          results={[recipient.recipient_result]}
        />
      )}
    </Stack>
  );
}

export function TraceDialog({
  id,
  scope,
  onClose,
}: {
  id: string;
  scope: Scope;
  onClose: () => void;
}) {
  const [t, f, subjectOf] = [useT(), useFormat(), useSubject()];
  const query = useGet('/traces', {
    params: { query: { search: id, account: scope.account, domain: scope.domain, limit: 1 } },
  });
  return (
    <Dialog title={t('log-detail')} onClose={onClose} wide>
      <Loaded query={query}>
        {({ items: [trace] }) =>
          trace?.id !== id ? (
            <Empty title={t('log-gone')} />
          ) : (
            <Stack>
              <Details
                items={[
                  [t('mail-subject'), <bdi>{subjectOf(trace)}</bdi>],
                  [t('mail-from'), <bdi>{trace.sender || t('log-no-sender')}</bdi>],
                  [t('date'), <Time value={new Date(trace.time_ms)} />],
                ]}
              />
              {trace.recipients.map((recipient, index) => (
                <Outcome key={index} recipient={recipient} scope={scope} />
              ))}
              {trace.results.length > 0 && (
                <Results label={t('filter-tab-checks')} results={trace.results} />
              )}
              <Details
                items={[
                  trace.size > 0 && [t('size'), f.size(trace.size)],
                  trace.client !== '' && [t('log-client'), <bdi>{trace.client}</bdi>],
                  trace.submitter !== null && [t('log-submitter'), trace.submitter],
                  trace.message_id !== '' && ['Message-ID', <Code>{trace.message_id}</Code>],
                  [t('log-id'), <Copyable text={trace.id} />],
                ]}
              />
            </Stack>
          )
        }
      </Loaded>
    </Dialog>
  );
}
