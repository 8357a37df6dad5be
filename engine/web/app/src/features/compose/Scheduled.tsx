// The messages that the server holds for a chosen time. They are listed by their submissions,
// because a message is sent even if its email has been moved or deleted.

import { useFormat, useT } from '@/i18n';
import { onChange, ref, request, type GetResponse } from '@/jmap';
import { Button, toast } from '@/ui';
import { CalendarClock } from 'lucide-react';
import { useEffect, useState } from 'react';
import './delivery.css';
import { compose } from './requests';
import { cancelSubmission, isRestored, type Submission } from './submission';

const LISTED_MAX = 100;
/** A hold of at most this many seconds is the time for undoing, and not a schedule. */
const UNDO_MAX_SECONDS = 60;

interface Held {
  id: string;
  emailId: string;
  sendAt: string;
  deliveryStatus: Submission['deliveryStatus'];
  envelope: { mailFrom: { parameters?: { HOLDFOR?: string } | null }; rcptTo: { email: string }[] };
}

async function readHeld(accountId: string) {
  const query = { filter: { undoStatus: 'pending' }, sort: [{ property: 'sentAt' }] };
  const properties = ['emailId', 'sendAt', 'envelope', 'deliveryStatus'];
  const emailIds = ref(1, 'EmailSubmission/get', '/list/*/emailId');
  const results = await request([
    ['EmailSubmission/query', { accountId, ...query, limit: LISTED_MAX }],
    ['EmailSubmission/get', { '#ids': ref(0, 'EmailSubmission/query', '/ids'), properties }],
    ['Email/get', { '#ids': emailIds, properties: ['subject'] }],
  ]);
  const emails = results.get<GetResponse<{ id: string; subject: string | null }>>(2).list;
  return results
    .get<GetResponse<Held>>(1)
    .list.filter(
      (held) =>
        isRestored(held) ||
        !(Number(held.envelope.mailFrom.parameters?.HOLDFOR) <= UNDO_MAX_SECONDS),
    )
    .map((held) => ({ ...held, email: emails.find(({ id }) => id === held.emailId) }))
    .sort((a, b) => Date.parse(a.sendAt) - Date.parse(b.sendAt));
}

type Entry = Awaited<ReturnType<typeof readHeld>>[number];

export function Scheduled({ account }: { account: string }) {
  const [t, f] = [useT(), useFormat()];
  const [entries, setEntries] = useState<Entry[]>([]);
  useEffect(() => {
    let latest = 0;
    const read = async () => {
      const number = ++latest;
      // After an outage, the event stream asks for another reading.
      const list = await readHeld(account).catch(() => undefined);
      if (list && number === latest) setEntries(list);
    };
    void read();
    const unsubscribe = onChange(
      ['EmailSubmission', 'Email'],
      (changed) => void (changed === account && read()),
      { shared: true },
    );
    return () => (latest++, unsubscribe());
  }, [account]);
  const cancel = async ({ id, emailId, email }: Entry) => {
    await cancelSubmission(id);
    if (email) compose({ mode: 'draft', emailId });
    else toast(t('delivery-cancelled'));
  };
  if (entries.length === 0) return null;
  return (
    <ul className="scheduled" aria-label={t('delivery-scheduled')}>
      {entries.map((entry) => {
        const name =
          entry.email?.subject || f.list(entry.envelope.rcptTo.map(({ email }) => email));
        return (
          <li key={entry.id}>
            <CalendarClock aria-hidden />
            <div>
              <strong>{name}</strong>
              <span>
                {isRestored(entry)
                  ? t('delivery-restored')
                  : t('delivery-scheduled-for', { time: f.dateTime(entry.sendAt) })}
              </span>
            </div>
            <Button
              small
              label={t('delivery-cancel-named', { name })}
              onPress={() => cancel(entry)}
            >
              {t('cancel')}
            </Button>
          </li>
        );
      })}
    </ul>
  );
}
