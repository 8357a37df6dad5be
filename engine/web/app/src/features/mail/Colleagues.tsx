// Who has answered in a shared mailbox, and who is writing an answer.
//
// The server records the sender of a message. Writing is derived from the drafts: the composer saves
// one every few seconds, and the event stream reports each. Nothing has to be sent when it stops.

import { colleagueOf, isOwnDraft } from '@/features/compose';
import { useFormat, useT } from '@/i18n';
import { accountOf, jmap, type Address, type Email, type GetResponse } from '@/jmap';
import { Badge } from '@/ui';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { PenLine } from 'lucide-react';
import { useEffect, useState } from 'react';
import { generation, type Summary } from './cache';
import { displayName } from './conversation';
import { useView } from './view';

/** The most emails of a thread that are looked at, from its end. */
const MEMBERS_MAX = 100;
/** A draft counts as being written for this long after it was saved. */
const WRITING_MS = 120_000;
const STANDARD = ['messageId', 'inReplyTo', 'receivedAt', 'keywords', 'mailboxIds'] as const;

type Authored = Pick<Email, 'id' | (typeof STANDARD)[number]> &
  Record<'sentBy' | 'draftBy', Address | null>;

async function readThread(id: string) {
  type Thread = { id: string; emailIds: string[] };
  const threads = await jmap<GetResponse<Thread>>('Thread/get', { ids: [id] });
  const ids = threads.list[0]?.emailIds.slice(-MEMBERS_MAX) ?? [];
  if (ids.length === 0) return [];
  const properties = [...STANDARD, 'sentBy', 'draftBy'];
  return (await jmap<GetResponse<Authored>>('Email/get', { ids, properties })).list;
}

function useThread({ threadId }: Summary) {
  const query = useQuery({
    queryKey: ['authors', threadId, generation.use()],
    queryFn: () => readThread(threadId),
    enabled: Boolean(accountOf(threadId)),
    placeholderData: keepPreviousData,
    staleTime: 'static',
    gcTime: 0,
  });
  return query.data ?? [];
}

/** Says who has sent a message, and who has answered it. */
export function Authors({ email }: { email: Summary }) {
  const [t, f, thread] = [useT(), useFormat(), useThread(email)];
  const shown = thread.find(({ id }) => id === email.id);
  const messageId = shown?.messageId?.[0];
  // A later message can repeat the ID of one that has been answered.
  const answers = thread.filter(
    (one) => messageId && one.inReplyTo?.includes(messageId) && one.receivedAt >= email.receivedAt,
  );
  const names = [...new Set(answers.flatMap(({ sentBy }) => (sentBy ? displayName(sentBy) : [])))];
  return (
    <>
      {shown?.sentBy && (
        <Badge tone="info">{t('wm-sent-by', { name: displayName(shown.sentBy) })}</Badge>
      )}
      {names.length > 0 && (
        <Badge tone="success">{t('wm-answer-sent-by', { name: f.list(names) })}</Badge>
      )}
    </>
  );
}

/** Names the colleagues who are writing an answer in the conversation of an email. */
export function Writers({ email }: { email: Summary }) {
  const [t, f, { folders }, thread] = [useT(), useFormat(), useView(), useThread(email)];
  const [, setExpired] = useState(0);
  const draftsId = folders.find(({ role }) => role === 'drafts')?.id ?? '';
  const endOf = ({ receivedAt }: Authored) => Date.parse(receivedAt) + WRITING_MS;
  const drafts = thread.filter(
    (one) =>
      one.keywords.$draft &&
      one.mailboxIds[draftsId] &&
      one.inReplyTo &&
      !isOwnDraft(one) &&
      // A mail app can give its draft any date.
      Math.abs(Date.now() - Date.parse(one.receivedAt)) < WRITING_MS,
  );
  const end = Math.min(...drafts.map(endOf));
  useEffect(() => {
    if (end === Infinity) return;
    const timer = setTimeout(() => setExpired(end), end - Date.now() + 1);
    return () => clearTimeout(timer);
  }, [end]);
  const nameOf = (one: Authored) =>
    one.draftBy ? displayName(one.draftBy) : (colleagueOf(one) ?? t('wm-somebody'));
  const names = [...new Set(drafts.map(nameOf))];
  // The region exists before its text does, so that a screen reader announces that.
  return (
    <div role="status" className={names.length > 0 ? 'wm-notice wm-writers' : 'sr-only'}>
      {names.length > 0 && (
        <>
          <PenLine aria-hidden />
          <span>{t('wm-writing', { name: f.list(names), count: names.length })}</span>
        </>
      )}
    </div>
  );
}
