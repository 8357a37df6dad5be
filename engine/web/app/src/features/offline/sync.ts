// Keeps the offline copy current: the folders, the settings and the text of recent mail.

import { isOffline, openCopy, pause, readStart, START_ENTRY } from '@/api';
import { knownAccess, readAccess } from '@/app';
import { SHAPE } from '@/features/mail/body';
import { batches, SUMMARY } from '@/features/mail/cache';
import { getSession, jmap, onChange, ref, request } from '@/jmap';
import type { Email, GetResponse, Mailbox } from '@/jmap';
import { bodyEntry, INDEX_ENTRY, type Index } from '@/jmap/copy';
import { createStore } from '@/store';
import { installWorker } from './worker';

/** The newest emails that are kept of the inbox, and again of the other folders together. */
export const RECENT = 100;
const BODIES_PER_REQUEST = 10;
/** A longer text is not kept, which bounds the copy at about 100 MB. */
const BODY_MAX_BYTES = 500_000;
/** Changes are collected for this time. */
const DELAY_MS = 3000;
/** The time between runs without a change. Each also finds out whether the session has ended. */
const INTERVAL_MS = 300_000;

export const copyState = createStore<'saving' | 'ready' | 'failed'>('saving');

async function readIndex(): Promise<Index> {
  const first = await request([
    ['Mailbox/get', {}],
    ['MailSettings/get', {}],
  ]);
  const mailboxes = first.get<GetResponse<Mailbox>>(0).list;
  const idsOf = (...roles: Mailbox['role'][]) =>
    mailboxes.filter(({ role }) => roles.includes(role)).map(({ id }) => id);
  const newest = { sort: [{ property: 'receivedAt', isAscending: false }], limit: RECENT };
  const results = await request([
    ['Email/query', { ...newest, filter: { inMailbox: idsOf('inbox')[0] } }],
    ['Email/query', { ...newest, filter: { inMailboxOtherThan: idsOf('inbox', 'junk', 'trash') } }],
    ['Email/get', { '#ids': ref(0, 'Email/query', '/ids'), properties: SUMMARY }],
    ['Email/get', { '#ids': ref(1, 'Email/query', '/ids'), properties: SUMMARY }],
  ]);
  const found = [2, 3].flatMap((tag) => results.get<GetResponse<Email>>(tag).list);
  const emails = [...new Map(found.map((one) => [one.id, one])).values()];
  emails.sort((a, b) => Date.parse(b.receivedAt) - Date.parse(a.receivedAt));
  return { mailboxes, settings: first.get<GetResponse<object>>(1).list, emails };
}

async function saveMail(username: string) {
  const copy = await openCopy(username);
  // Another tab may have signed in as another user.
  if (!copy || (await readAccess())?.account !== username) return;
  const [access, session, index] = [knownAccess.get(), await getSession(), await readIndex()];
  await copy.put(INDEX_ENTRY, Response.json(index));
  await copy.put(START_ENTRY, Response.json({ access, session, savedAt: Date.now() }));
  const wanted = new Map(index.emails.map(({ id }) => [bodyEntry(id, SHAPE.properties), id]));
  for (const { url } of await copy.keys()) {
    const path = new URL(url).pathname;
    if (!wanted.delete(path) && path !== INDEX_ENTRY && path !== START_ENTRY)
      await copy.delete(url);
  }
  for (const ids of batches([...wanted.values()], BODIES_PER_REQUEST)) {
    for (const body of (await jmap<GetResponse<Email>>('Email/get', { ids, ...SHAPE })).list) {
      const text = new Blob([JSON.stringify(body)]);
      const entry = new Response(text.size > BODY_MAX_BYTES ? 'null' : text);
      await copy.put(bodyEntry(body.id, SHAPE.properties), entry);
    }
  }
}

/** Keeps the copy of a user current. Returns the function that ends this. */
export function keepCopy(username: string) {
  let [isWaiting, hasPages, isStopped] = [false, false, false];
  const run = async () => {
    isWaiting = false;
    if (isStopped || isOffline.get()) return;
    await saveMail(username);
    if (!hasPages && !isStopped) await installWorker();
    hasPages = true;
    // The end of a session has erased the copy if the user had to sign in again meanwhile.
    if (!(await readStart('session'))) schedule();
    else if (!isStopped) copyState.set('ready');
  };
  let queue = Promise.resolve();
  const schedule = () => {
    if (isWaiting) return;
    isWaiting = true;
    queue = queue
      .then(() => pause(DELAY_MS))
      .then(run)
      .catch(() => copyState.set('failed'));
  };
  schedule();
  const [timer, unsubscribe] = [
    setInterval(schedule, INTERVAL_MS),
    onChange(['Email', 'Mailbox', 'MailSettings'], schedule),
  ];
  return () => {
    isStopped = true;
    copyState.set('saving');
    clearInterval(timer);
    unsubscribe();
  };
}
