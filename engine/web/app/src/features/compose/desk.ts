// The composers of this tab, and the messages whose sending can still be undone.
//
// One composer at most is a window. Each other one stands below its conversation while that is open,
// and is minimized otherwise.

import { SIGNED_OUT } from '@/app';
import { recordRecipients } from '@/features/contacts/recipients';
import { inertWindow } from '@/features/mail/sanitize';
import { translate, type Format } from '@/i18n';
import { accountOf, getMailboxes, getSession, jmap, maySendFrom, sharedAccounts } from '@/jmap';
import { createStore, forget } from '@/store';
import { toast } from '@/ui';
import { distinct } from './addresses';
import { begunReplies, type Begun } from './begun';
import { Composition, type Copy } from './composition';
import { allRecipients, getIdentities, withIdentity, type Draft, type Identity } from './draft';
import { FIELDS, focusBefore } from './earlyText';
import { localKeys, lock, newKey, readLocal } from './local';
import { newMessageId } from './messageIds';
import { prepare, readDraft } from './prepare';
import { replySlot } from './ReplySlot';
import { compose, type ComposeRequest, type Source } from './requests';
import { getMailSettings } from './settings';
import { cancelled, cancelSubmission, isTransient, retrying, type Submission } from './submission';
import { findVersions, isSubmitted, type Sending } from './versions';

/** After this time, a submission that never reached the server is not made without the user. */
const RESUME_MAX_MS = 3600 * 1000;

export interface Undoable {
  submission: Submission;
  source?: Source;
  /** By this browser's clock, in ms since 1970. */
  until: number;
}

export const compositions = createStore<Composition[]>([]);
/** The composer that takes the focus as soon as it can. */
export const wantsFocus = createStore<Composition | undefined>(undefined);
/** The composer that is a window. */
export const active = createStore<Composition | undefined>(undefined);
export const undoables = createStore<Undoable[]>([]);
/** Those of all accounts that have been read, the user's own first. */
export const identities = createStore<Identity[]>([]);
/** The window in which HTML is parsed. It is set before the first composer opens. */
export const parser = createStore<Window>(window);

/** The authors of the other replies that had been begun when a composer opened, as in `Begun`. */
export const otherAuthors = new WeakMap<Composition, string[]>();

const openers = new WeakMap<Composition, Element | null>();

const identitiesOf = (account: string) =>
  identities.get().filter(({ id }) => accountOf(id) === account);

export async function reloadIdentities(account: string) {
  const list = maySendFrom(account) ? await getIdentities(account) : [];
  const others = identities.get().filter(({ id }) => accountOf(id) !== account);
  identities.set(account ? [...others, ...list] : [...list, ...others]);
  return list;
}

/** Reads the further senders that a composer offers, which does not wait for them. */
function loadOtherIdentities(first: string) {
  for (const account of ['', ...(sharedAccounts.get()?.keys() ?? [])]) {
    if (account !== first) void reloadIdentities(account).catch(() => undefined);
  }
}

function mark(source: Source | undefined, value: true | null) {
  const update = source && { [source.id]: { [`keywords/${source.keyword}`]: value } };
  // The mark is only a hint in the list, so its failure is not reported.
  if (update) void retrying(() => jmap('Email/set', { update })).catch(() => undefined);
}

export function undo(entry: Undoable) {
  const { submission, source } = entry;
  undoables.set(undoables.get().filter((other) => other !== entry));
  compose({ mode: 'draft', emailId: submission.emailId, source, cancels: submission.id });
}

function failUndo(error: unknown) {
  throw isTransient(error) ? new Error(translate('compose-not-undone')) : error;
}

async function takeBack({ id, emailId }: Submission, source?: Source) {
  await cancelSubmission(id);
  compose({ mode: 'draft', emailId, source });
}

function onSent({ draft }: Composition, submission: Submission, { hold, since }: Sending) {
  const { source } = draft;
  mark(source, true);
  void recordRecipients(allRecipients(draft));
  if (submission.undoStatus !== 'pending' || !hold) return toast(translate('compose-sent'));
  if ('HOLDUNTIL' in hold) {
    return toast(translate('compose-scheduled'), { undo: () => takeBack(submission, source) });
  }
  // The server's time began with one of the attempts, so it ends no earlier than this.
  const entry = { submission, source, until: since + Number(hold.HOLDFOR) * 1000 };
  undoables.set([...undoables.get(), entry]);
  setTimeout(() => {
    if (!undoables.get().includes(entry)) return;
    undoables.set(undoables.get().filter((other) => other !== entry));
    if (!cancelled.get().includes(submission.id)) toast(translate('compose-sent'));
  }, entry.until - Date.now());
}

/** Gives the focus back to where it was before a composer opened. */
export function returnFocus(composition: Composition) {
  const opener = openers.get(composition);
  const isUsable = opener instanceof HTMLElement && opener.isConnected && opener !== document.body;
  // On a phone the page is hidden until the composer has gone.
  requestAnimationFrame(() => {
    // The user may have begun to type somewhere else.
    if (document.activeElement !== document.body) return;
    (isUsable ? opener : document.getElementById('content'))?.focus();
  });
}

/** Whether the conversation of a composer is open, and has room for it. */
export const hasSlot = ({ draft }: Composition) =>
  draft.threadId !== undefined && replySlot.get()?.threadId === draft.threadId;

/** Brings a composer into view, and gives it the focus. */
export function show(composition: Composition) {
  if (active.get() !== composition) active.set(hasSlot(composition) ? undefined : composition);
  wantsFocus.set(composition);
}

const read = (emailId: string) =>
  readDraft(emailId, {
    view: parser.get(),
    identities: identitiesOf(accountOf(emailId)),
    composeHtml: true,
  });

function add(key: string, copy: Copy, release: (() => void) | null) {
  const onDone = (done: Composition) => {
    release?.();
    compositions.set(compositions.get().filter((other) => other !== done));
    if (active.get() === done || hasSlot(done)) returnFocus(done);
    if (active.get() === done) active.set(undefined);
  };
  const composition = new Composition(key, copy, { view: parser.get(), read, onSent, onDone });
  compositions.set([...compositions.get(), composition]);
  composition.follow();
  return composition;
}

/** Changes the sender. For one of another account, the draft moves to that account. */
export async function changeSender(composition: Composition, user: string, next: Identity) {
  const changes = (draft: Draft) => {
    const current = identities.get().find(({ id }) => id === draft.identityId);
    return withIdentity(parser.get(), draft, current, next);
  };
  if (accountOf(next.id) === composition.account)
    return composition.edit(changes(composition.draft));
  await composition.handOver(async (old) => {
    const key = newKey(user);
    const draft = {
      ...old,
      ...changes(old),
      messageId: newMessageId(next.email),
      origin: undefined,
    };
    const copy = { draft, history: { ids: [], attempts: [] }, isDirty: true };
    const successor = add(key, copy, await lock(key));
    if (active.get() === composition) active.set(successor);
    show(successor);
    return successor;
  });
}

/** The composer that already has the draft, or the same answer to the same message. */
function composerFor(request: ComposeRequest) {
  if (!('emailId' in request)) return undefined;
  const { mode, emailId } = request;
  return compositions.get().find(({ emailIds, phase, draft: { answers } }) => {
    if (mode === 'draft') return emailIds.includes(emailId);
    return phase === 'editing' && answers?.mode === mode && answers.emailId === emailId;
  });
}

/** The open composer that a new reply joins, with its text, instead of starting afresh. */
function begunComposer({ answers }: Draft, savedIds: string[]) {
  const reply = answers?.mode === 'reply-all' && composerFor({ ...answers, mode: 'reply' });
  if (reply && !reply.isUntouched) return reply;
  return compositions
    .get()
    .find(
      ({ phase, draft, emailIds }) =>
        phase === 'editing' && !draft.answers && emailIds.some((id) => savedIds.includes(id)),
    );
}

/** Without a connection, a new message can still be written with the identities that are known. */
const currentIdentities = (account: string) =>
  reloadIdentities(account).catch((error: unknown) => {
    if (identitiesOf(account).length === 0) throw error;
    return identitiesOf(account);
  });

/** A message is written in the account that it concerns if the user may, and else in their own. */
async function sendingAccount(request: ComposeRequest) {
  const account =
    request.mode === 'new' || request.mode === 'mailto'
      ? (request.account ?? '')
      : accountOf('emailId' in request ? request.emailId : request.emailIds[0]);
  if (account) await getMailboxes(account);
  if (maySendFrom(account)) return account;
  if (request.mode === 'draft') throw new Error(translate('compose-not-shared'));
  return '';
}

/** A failure must not keep the user from answering. */
async function begunFor(request: ComposeRequest, account: string): Promise<Begun> {
  const none = { own: [], colleagues: [] };
  if (!('emailId' in request) || !request.mode.startsWith('reply')) return none;
  const begun = await begunReplies(request.emailId, account).catch(() => none);
  // A reply to the list has other recipients than the one that was begun may have.
  return request.mode === 'reply-list' ? { ...begun, own: [] } : begun;
}

/** Adds the recipients of a reply to all. */
function widen(reply: Composition, { answers, to, cc }: Draft) {
  const more = distinct([...to, ...cc], allRecipients(reply.draft));
  if (more.length > 0) reply.edit({ answers, cc: [...reply.draft.cc, ...more] });
}

export async function open(
  request: ComposeRequest,
  account: string,
  format: Format,
): Promise<void> {
  const opener = focusBefore();
  if (request.mode === 'draft') {
    if (request.cancels) await cancelSubmission(request.cancels).catch(failUndo);
    mark(request.source, null);
    await restoring;
  }
  const present = composerFor(request);
  if (present?.phase === 'closing' && (await present.close())) {
    return open({ mode: 'draft', emailId: present.emailIds.at(-1) ?? '' }, account, format);
  }
  if (present && present.phase !== 'editing') throw new Error(translate('compose-is-leaving'));
  if (present) return show(present);
  const sender = await sendingAccount(request);
  const searched = begunFor(request, sender);
  const [view, own, { composeHtml }] = await Promise.all([
    inertWindow(),
    currentIdentities(sender),
    getMailSettings(),
  ]);
  parser.set(view);
  loadOtherIdentities(sender);
  const fresh = await prepare(request, { view, identities: own, composeHtml, format });
  const begun = await searched;
  const savedId = begun.own.find((emailId) => !composerFor({ mode: 'draft', emailId }));
  const { answers, threadId } = fresh;
  const draft = savedId ? { ...(await read(savedId)), answers, threadId } : fresh;
  const key = newKey(account);
  const release = await lock(key);
  const isToAll = request.mode === 'reply-all';
  // A double click asks twice.
  const twin = composerFor(request) ?? begunComposer(fresh, begun.own);
  if (twin) {
    release?.();
    if (isToAll) widen(twin, fresh);
    return show(twin);
  }
  for (const other of compositions.get()) {
    if (draft.threadId && other.isUntouched && hasSlot(other)) other.abandon();
  }
  const openedId = request.mode === 'draft' ? request.emailId : savedId;
  const history = { ids: openedId ? [openedId] : [], attempts: [] };
  // Sending has removed the author's keyword, which the next version gets back.
  const isDirty = request.mode === 'draft' && Boolean(request.cancels && sender);
  const composition = add(key, { draft, history, isDirty }, release);
  if (savedId && isToAll) widen(composition, fresh);
  otherAuthors.set(composition, begun.colleagues);
  openers.set(composition, opener);
  show(composition);
}

/** Returns what is left to do of a copy, or null if its draft was replaced or sent elsewhere. */
async function stillOpen(copy: Copy): Promise<Copy | null> {
  const { draft, history, isDirty, sending } = copy;
  if (sending && Date.now() - sending.since < RESUME_MAX_MS) return copy;
  const account = accountOf(draft.identityId);
  if (account) await getSession();
  // Words that the server lacks can still be sent from another address.
  if (!maySendFrom(account)) return isDirty || sending ? copy : null;
  if (sending ? await isSubmitted(sending.emailId) : isDirty) return copy;
  const { own } = await findVersions(draft, history);
  return own.some(({ id }) => id === history.ids.at(-1)) ? { ...copy, sending: undefined } : null;
}

async function restoreOne(key: string) {
  const release = await lock(key);
  if (!release) return;
  try {
    const stored = readLocal<Copy>(key);
    const copy = stored?.history && (await retrying(() => stillOpen(stored)));
    if (copy) {
      const [view] = await retrying(() =>
        Promise.all([inertWindow(), getSession(), reloadIdentities('')]),
      );
      loadOtherIdentities('');
      parser.set(view);
      const composition = add(key, copy, release);
      // It must not take the words that the user is typing somewhere else.
      return void (document.activeElement?.closest(FIELDS) || show(composition));
    }
    forget(key);
    release();
  } catch (error) {
    release();
    throw error;
  }
}

let restoring: Promise<unknown> | undefined;

/** Opens the composers that a closed or reloaded page has left. */
export function restore(account: string) {
  const isOpen = (key: string) => compositions.get().some((one) => one.key === key);
  const keys = localKeys(account).filter((key) => !isOpen(key));
  return (restoring ??= Promise.allSettled(keys.map(restoreOne)).finally(() => {
    restoring = undefined;
  }));
}

addEventListener(SIGNED_OUT, () => compositions.get().forEach((one) => one.abandon()));
addEventListener('pagehide', () => compositions.get().forEach((one) => one.keepCopy()));
addEventListener('online', () => compositions.get().forEach((one) => void one.save()));
document.addEventListener('visibilitychange', () => {
  if (document.hidden) compositions.get().forEach((one) => (one.keepCopy(), void one.save()));
});
addEventListener('beforeunload', (event) => {
  const atRisk = compositions.get().filter((one) => {
    // Until the submission has been requested, leaving would keep the draft but not send it.
    return !one.keepCopy() || one.isUploading || one.state.get().phase === 'sending';
  });
  if (atRisk.length > 0) event.preventDefault();
});
