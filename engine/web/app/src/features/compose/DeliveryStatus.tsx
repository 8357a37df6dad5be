// What has become of a sent message, for each of its recipients.

import { useFormat, useT } from '@/i18n';
import { accountOf, onChange, ref, request, type GetResponse } from '@/jmap';
import { Alert, Button, type Tone } from '@/ui';
import { Check, CheckCheck, CircleAlert, Clock, type LucideIcon } from 'lucide-react';
import { useEffect, useState } from 'react';
import './delivery.css';
import { compose } from './requests';
import { cancelSubmission, isRestored, type RecipientStatus, type Submission } from './submission';

/** The queue's progress is not pushed, so it is polled, less and less often, while someone waits. */
const POLL_MS = { min: 1000, max: 30_000 };
/** A longer list is folded unless something has failed. */
const UNFOLDED_MAX = 3;

const LOOKS: Record<string, [Tone, LucideIcon]> = {
  waiting: ['warning', Clock],
  delivered: ['success', CheckCheck],
  relayed: ['success', Check],
  sent: ['neutral', Check],
  failed: ['danger', CircleAlert],
};

function stateOf({ delivered, remoteHost }: RecipientStatus) {
  const unknown = remoteHost ? 'relayed' : 'sent';
  return { queued: 'waiting', yes: 'delivered', no: 'failed', unknown }[delivered];
}

/** The usual reasons for a failure, by the enhanced status code (RFC 3463). */
function reasonOf(reply: string) {
  const code = /^\d{3}[ -]\d\.(\d+\.\d+)/.exec(reply)?.[1] ?? '';
  if (/^(1\.[136]|2\.1)$/.test(code)) return 'address';
  if (/^(1\.2|1\.10|4\.4)$/.test(code)) return 'domain';
  if (code === '2.2') return 'full';
  if (/^(2\.3|3\.4)$/.test(code)) return 'size';
  if (code.startsWith('4.')) return 'unreachable';
  return code.startsWith('7.') ? 'policy' : undefined;
}

/** The latest submission of an email that was not cancelled. */
function useSubmission(emailId: string) {
  const [found, setFound] = useState<Submission>();
  useEffect(() => {
    let [latest, pause] = [0, POLL_MS.min];
    let timer: ReturnType<typeof setTimeout> | undefined;
    const read = async () => {
      const number = ++latest;
      clearTimeout(timer);
      const list = await request([
        [
          'EmailSubmission/query',
          { filter: { emailIds: [emailId] }, sort: [{ property: 'sentAt' }] },
        ],
        ['EmailSubmission/get', { '#ids': ref(0, 'EmailSubmission/query', '/ids') }],
      ])
        .then((results) => results.get<GetResponse<Submission>>(1).list)
        .catch(() => undefined);
      if (number !== latest) return;
      const submission = list?.findLast(({ undoStatus }) => undoStatus !== 'canceled');
      if (list) setFound(submission);
      const states = Object.values(submission?.deliveryStatus ?? {}).map(stateOf);
      const isOpen = states.includes('waiting') || states.includes('sent');
      if (list && !(isOpen && submission?.undoStatus === 'final')) return;
      timer = setTimeout(() => void read(), pause);
      pause = Math.min(1.5 * pause, POLL_MS.max);
    };
    void read();
    const unsubscribe = onChange(
      ['EmailSubmission'],
      (changed) => void (changed === accountOf(emailId) && read()),
      { shared: true },
    );
    return () => (latest++, clearTimeout(timer), unsubscribe());
  }, [emailId]);
  return found?.emailId === emailId ? found : undefined;
}

function Recipient({ address, status }: { address: string; status: RecipientStatus }) {
  const [t, f] = [useT(), useFormat()];
  const { smtpReply, remoteHost, nextAttemptAt } = status;
  const state = stateOf(status);
  const [tone, Icon] = LOOKS[state];
  const hasReply = !smtpReply.startsWith('2');
  const reason = hasReply && reasonOf(smtpReply);
  return (
    <li className={`tone-${tone}`} data-state={state}>
      <Icon aria-hidden />
      <div>
        <span className="delivery-address">{address}</span>{' '}
        <strong title={remoteHost ?? undefined}>{t(`delivery-${state}`)}</strong>
        {(reason || nextAttemptAt) && (
          <p>
            {reason && t(`delivery-reason-${reason}`)}{' '}
            {nextAttemptAt && t('delivery-next', { time: f.dateTime(nextAttemptAt) })}
          </p>
        )}
        {hasReply && <code>{remoteHost ? `${remoteHost}: ${smtpReply}` : smtpReply}</code>}
      </div>
    </li>
  );
}

export function DeliveryStatus({ emailId }: { emailId: string }) {
  const [t, f, submission] = [useT(), useFormat(), useSubmission(emailId)];
  if (!submission) return null;
  if (submission.undoStatus === 'pending') {
    const cancel = async () => {
      await cancelSubmission(submission.id);
      compose({ mode: 'draft', emailId });
    };
    const action = (
      <Button small onPress={cancel}>
        {t('delivery-cancel')}
      </Button>
    );
    return (
      <div className="delivery">
        <Alert action={action}>
          {isRestored(submission)
            ? t('delivery-restored')
            : t('delivery-held', { time: f.dateTime(submission.sendAt) })}
        </Alert>
      </div>
    );
  }
  const all = Object.entries(submission.deliveryStatus ?? {});
  const count = (state: string) => all.filter(([, status]) => stateOf(status) === state).length;
  const list = (
    <ul aria-label={t('delivery-title')}>
      {all.map(([address, status]) => (
        <Recipient key={address} address={address} status={status} />
      ))}
    </ul>
  );
  if (all.length <= UNFOLDED_MAX) return <div className="delivery">{list}</div>;
  const done = count('delivered') + count('relayed');
  return (
    <details className="delivery" open={count('failed') > 0}>
      <summary>{t('delivery-summary', { done, count: all.length })}</summary>
      {list}
    </details>
  );
}
