// The composers of this tab, and the messages whose sending can still be undone.

import { recordRecipients } from '@/features/contacts/recipients';
import { inertWindow } from '@/features/mail/sanitize';
import { translate, type Format } from '@/i18n';
import { getSession, jmap } from '@/jmap';
import { createStore } from '@/store';
import { toast } from '@/ui';
import { Composition, type Copy } from './composition';
import { allRecipients, getIdentities, type Identity } from './draft';
import { localKeys, lock, newKey, readLocal, removeLocal } from './local';
import { prepare } from './prepare';
import { compose, type ComposeRequest, type Source } from './requests';
import { getMailSettings } from './settings';
import { cancelSubmission, retrying, type Submission } from './submission';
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
/** The composer that is not minimized. */
export const active = createStore<Composition | undefined>(undefined);
export const undoables = createStore<Undoable[]>([]);
export const identities = createStore<Identity[]>([]);
/** The window in which HTML is parsed. It is set before the first composer opens. */
export const parser = createStore<Window>(window);

const openers = new WeakMap<Composition, Element | null>();

export async function reloadIdentities() {
  identities.set(await getIdentities());
  return identities.get();
}

function mark(source: Source | undefined, value: true | null) {
  const update = source && { [source.id]: { [`keywords/${source.keyword}`]: value } };
  // The mark is only a hint in the list, so its failure is not reported.
  if (update) void retrying(() => jmap('Email/set', { update })).catch(() => undefined);
}

export async function undo(entry: Undoable) {
  undoables.set(undoables.get().filter((other) => other !== entry));
  await takeBack(entry.submission, entry.source);
}

async function takeBack({ id, emailId }: Submission, source?: Source) {
  await cancelSubmission(id);
  mark(source, null);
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
    toast(translate('compose-sent'));
  }, entry.until - Date.now());
}

/** Gives the focus back to where it was before a composer opened. */
export function returnFocus(composition: Composition) {
  const opener = openers.get(composition);
  const isUsable = opener instanceof HTMLElement && opener.isConnected && opener !== document.body;
  // On a phone the page is hidden until the composer has gone.
  requestAnimationFrame(() => {
    if (!active.get()) (isUsable ? opener : document.getElementById('content'))?.focus();
  });
}

function add(key: string, copy: Copy, release: (() => void) | null, opener: Element | null) {
  const onDone = (done: Composition) => {
    release?.();
    compositions.set(compositions.get().filter((other) => other !== done));
    if (active.get() !== done) return;
    active.set(undefined);
    returnFocus(done);
  };
  const composition = new Composition(key, copy, { view: parser.get(), onSent, onDone });
  openers.set(composition, opener);
  compositions.set([...compositions.get(), composition]);
  active.set(composition);
}

/** Brings a composer to the front, if there is one that satisfies `test`. */
function raise(test: (composition: Composition) => boolean) {
  const found = compositions.get().find(test);
  if (found) active.set(found);
  return Boolean(found);
}

export async function open(request: ComposeRequest, account: string, format: Format) {
  const opener = document.activeElement;
  const emailId = request.mode === 'draft' ? request.emailId : undefined;
  if (emailId) await restoring;
  if (emailId && raise(({ emailIds }) => emailIds.includes(emailId))) return;
  const [view, own, { composeHtml }] = await Promise.all([
    inertWindow(),
    reloadIdentities(),
    getMailSettings(),
  ]);
  parser.set(view);
  const draft = await prepare(request, { view, identities: own, composeHtml, format });
  const key = newKey(account);
  const release = await lock(key);
  if (raise((other) => other.draft.messageId === draft.messageId)) return release?.();
  add(key, { draft, emailId, isDirty: false }, release, opener);
}

/** Returns what is left to do of a copy, or null if its draft was sent or deleted elsewhere. */
async function stillOpen(copy: Copy): Promise<Copy | null> {
  const { draft, emailId, isDirty, sending } = copy;
  if (sending && Date.now() - sending.since < RESUME_MAX_MS) return copy;
  if (sending ? await isSubmitted(sending.emailId) : isDirty) return copy;
  const versions = await findVersions(draft.messageId, emailId);
  return versions.some(({ id }) => id === emailId) ? { ...copy, sending: undefined } : null;
}

async function restoreOne(key: string) {
  const release = await lock(key);
  if (!release) return;
  try {
    const stored = readLocal<Copy>(key);
    const copy = stored?.draft && (await retrying(() => stillOpen(stored)));
    if (copy) {
      const [view] = await retrying(() =>
        Promise.all([inertWindow(), getSession(), reloadIdentities()]),
      );
      parser.set(view);
      return add(key, copy, release, null);
    }
    removeLocal(key);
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
