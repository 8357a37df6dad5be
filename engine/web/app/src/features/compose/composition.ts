// One message that is being written, from its opening until it is sent, closed or discarded.
//
// Invariants:
// - Saving, sending, closing and discarding take turns, so none of them overtakes another.
// - The browser has a copy until the server is known to have everything.
// - The copy records a submission before it is requested. From then on the draft cannot change, and
//   only that same submission is repeated, until the server has accepted or refused it.
// - All versions are in one account. A sender of another account needs another composition.
// - After a conflict the text becomes a draft of its own, and is not sent before the user was told.

import { errorText, translate } from '@/i18n';
import { accountOf, JmapError, maySendFrom, uploadBlob, type Address } from '@/jmap';
import { randomId } from '@/random';
import { createStore, forget } from '@/store';
import { cidUrl, localDate, RECIPIENT_FIELDS, recipients, storedParts, toEmail } from './draft';
import { attachmentsIn, type Attachment, type Draft } from './draft';
import { writeLocal } from './local';
import { newMessageId } from './messageIds';
import { isTransient, retrying, type Submission } from './submission';
import { appended, createVersion, destroyVersions, findVersions, submit } from './versions';
import type { Conflict, History, Sending } from './versions';

/** A save follows a pause in typing, or else the first unsaved change by the longer time. */
const SAVE_MS = { pause: 2000, max: 15_000, retry: 5000 };
const COPY_MS = 300;
const RESTARTS_MAX = 2;

/** The browser's copy. */
export interface Copy {
  draft: Draft;
  history: History;
  conflict?: Conflict;
  /** Whether the draft has changes that its current version lacks. */
  isDirty: boolean;
  sending?: Sending;
}

export interface State {
  draft: Draft;
  /** In `unconfirmed`, the server could not be asked whether it has the message. */
  phase: 'editing' | 'closing' | 'sending' | 'unconfirmed' | 'done';
  saved: 'untouched' | 'unsaved' | 'saving' | 'saved' | 'failed';
  /** The latest failure, and the step in which it happened. */
  problem?: { step: 'save' | 'send' | 'attach' | 'discard'; error: unknown };
  conflict?: Conflict;
  /** The share that has been uploaded, by the key of the attachment. */
  uploads: Record<string, number>;
}

export interface Owner {
  /** The window from `inertWindow`. */
  view: Window;
  /** Reads a version that was saved elsewhere. */
  read: (emailId: string) => Promise<Draft>;
  onSent: (composition: Composition, submission: Submission, sending: Sending) => void;
  onDone: (composition: Composition) => void;
}

export class Composition {
  readonly key: string;
  readonly state: ReturnType<typeof createStore<State>>;
  private history: History;
  /** The `Date` of saves, which stays the same until one is confirmed. */
  private savedAt?: Date;
  private isFollowDue = false;
  /** The version that was found to be sent or deleted, which the user can undo. */
  private missedId?: string;
  private owner: Owner;
  private sending?: Sending;
  private revision = 0;
  private savedRevision = 0;
  private queue: Promise<unknown> = Promise.resolve();
  private uploads = new Map<string, { done: Promise<void>; controller: AbortController }>();
  private timers: Partial<Record<'pause' | 'max' | 'copy', ReturnType<typeof setTimeout>>> = {};

  constructor(key: string, { draft, history, conflict, isDirty, sending }: Copy, owner: Owner) {
    [this.key, this.owner, this.sending, this.history] = [key, owner, sending, history];
    const saved = history.ids.length > 0 ? 'saved' : 'untouched';
    this.state = createStore<State>({ draft, phase: 'editing', saved, conflict, uploads: {} });
    if (sending) void this.resume();
    else if (isDirty) this.edit({});
    else this.keepCopy();
  }

  get draft() {
    return this.state.get().draft;
  }

  /** The account of its sender, which keeps its versions. */
  get account() {
    return accountOf(this.draft.identityId);
  }

  get isDirty() {
    return this.revision !== this.savedRevision;
  }

  /** The versions that this composer has had, by which a stale list still finds it. */
  get emailIds() {
    return this.history.ids;
  }

  /** Whether nothing has been written, here or in an earlier version. */
  get isUntouched() {
    return this.revision === 0 && this.emailIds.length === 0;
  }

  get isUploading() {
    return this.uploads.size > 0;
  }

  get conflict() {
    return this.state.get().conflict;
  }

  get phase() {
    return this.state.get().phase;
  }

  private set(change: Partial<State>) {
    this.state.set({ ...this.state.get(), ...change });
  }

  private inTurn<T>(task: () => Promise<T>): Promise<T> {
    const result = this.queue.then(task);
    this.queue = result.catch(() => undefined);
    return result;
  }

  private clearTimers(...names: (keyof Composition['timers'])[]) {
    for (const name of names) {
      clearTimeout(this.timers[name]);
      delete this.timers[name];
    }
  }

  /** Writes the browser's copy. Returns false if leaving the page now would lose something. */
  keepCopy(): boolean {
    this.clearTimers('copy');
    const { draft, history, conflict, isDirty, sending } = this;
    if (this.phase === 'done' || this.isUntouched) return true;
    const copy: Copy = { draft, history, conflict, isDirty, sending };
    return writeLocal(this.key, copy) || (!isDirty && !sending);
  }

  /** Applies a change by the user. */
  edit(change: Partial<Draft>) {
    if (this.phase === 'editing') this.change(change);
  }

  private change(change: Partial<Draft>) {
    this.revision++;
    const saved = this.state.get().saved === 'failed' ? 'failed' : 'unsaved';
    this.set({ draft: { ...this.draft, ...change }, saved });
    this.timers.copy ??= setTimeout(() => this.keepCopy(), COPY_MS);
    this.timers.max ??= setTimeout(() => void this.save(), SAVE_MS.max);
    this.saveIn(SAVE_MS.pause);
  }

  private saveIn(delayMs: number) {
    this.clearTimers('pause');
    this.timers.pause = setTimeout(() => void this.save(), delayMs);
  }

  private withBlobs(blobOf: (attachment: Attachment) => string | undefined) {
    return this.draft.attachments.map((one) => ({ ...one, blobId: blobOf(one) }));
  }

  /** Starts an upload. An image that the HTML shows is `isInline`. */
  attach(file: File, isInline: boolean): Attachment {
    const [key, controller] = [randomId(), new AbortController()];
    const type = /^(?!multipart)[\w.+-]+\/[\w.+-]+$/.test(file.type) ? file.type : '';
    const attachment: Attachment = {
      ...{ key, name: file.name, size: file.size, type: type || 'application/octet-stream' },
      cid: isInline ? `${key}@image` : undefined,
    };
    const onProgress = (share: number) =>
      this.set({ uploads: { ...this.state.get().uploads, [key]: share } });
    const upload = async () => {
      try {
        const options = { account: this.account, onProgress, signal: controller.signal };
        const { blobId } = await retrying(() => uploadBlob(file, options));
        if (this.phase === 'done') return;
        this.change({
          attachments: this.withBlobs((one) => (one.key === key ? blobId : one.blobId)),
        });
      } catch (error) {
        if (controller.signal.aborted) return;
        const text = translate('compose-upload-failed', {
          name: file.name,
          reason: errorText(error),
        });
        this.set({ problem: { step: 'attach', error: new Error(text) } });
      } finally {
        this.uploads.delete(key);
        const { [key]: _, ...uploads } = this.state.get().uploads;
        this.set({ uploads });
      }
    };
    onProgress(0);
    this.edit({ attachments: [...this.draft.attachments, attachment] });
    this.uploads.set(key, { controller, done: upload() });
    return attachment;
  }

  detach(key: string) {
    this.uploads.get(key)?.controller.abort();
    this.edit({ attachments: this.draft.attachments.filter((one) => one.key !== key) });
  }

  /** Waits until each upload has succeeded or failed. */
  uploaded() {
    return Promise.all([...this.uploads.values()].map(({ done }) => done));
  }

  /** Waits for the uploads, and drops the images that were deleted from the text. */
  private async settle() {
    await this.uploaded();
    const { attachments, body } = this.draft;
    const used = attachments.filter(({ cid }) => !cid || body.includes(`"${cidUrl(cid)}"`));
    if (used.length < attachments.length) this.change({ attachments: used });
  }

  /** Finds the attachments again after another tab or client has replaced our version. */
  private async recoverBlobs(missing: unknown) {
    const { own, others } = await findVersions(this.draft, this.history);
    const parts = [...own, ...others].flatMap((one) => one.attachments);
    const attachments = this.withBlobs(({ blobId, name, size }) =>
      Array.isArray(missing) && missing.includes(blobId)
        ? parts.find((part) => part.name === name && part.size === size)?.blobId
        : blobId,
    );
    this.set({ draft: { ...this.draft, attachments } });
  }

  /** Takes over a version that was saved elsewhere, unless there are changes here. */
  follow() {
    if (this.isFollowDue) return;
    this.isFollowDue = true;
    const isIdle = () => this.phase === 'editing' && !this.isDirty;
    const task = async () => {
      this.isFollowDue = false;
      if (!isIdle() || this.emailIds.length === 0) return;
      const { own, others, conflict } = await findVersions(this.draft, this.history);
      const current = this.emailIds.at(-1);
      if (!conflict && this.missedId === current) this.set({ conflict });
      if (conflict === 'sent' || conflict === 'gone') {
        this.missedId = current;
        return this.set({ conflict, problem: undefined });
      }
      // Only a version that has replaced ours is known to derive from it.
      if (!conflict || own.some(({ id }) => id === current)) return;
      const draft = await this.owner.read(others[0].id);
      if (!isIdle() || this.isUploading) return;
      this.history = { ids: appended(this.emailIds, others[0].id), attempts: [] };
      const { threadId, answers } = this.draft;
      this.set({ draft: { ...draft, threadId, answers }, conflict: undefined, problem: undefined });
      this.keepCopy();
    };
    // The next change, or else the next save, makes up for a failure.
    void this.inTurn(task).catch(() => undefined);
  }

  /** Creates a version, and makes it the current one. */
  private async create(draft: Draft, sentAt?: Date) {
    const stored = { ...draft, attachments: await attachmentsIn(this.account, draft.attachments) };
    const date = sentAt ?? (this.savedAt ??= new Date());
    const [before, second] = [this.history, Math.floor(date.getTime() / 1000)];
    // The server may act although no response arrives, and even after a later request.
    if (!before.attempts.includes(second)) {
      this.history = { ...before, attempts: appended(before.attempts, second) };
    }
    this.keepCopy();
    const email = { ...toEmail(this.owner.view, stored, sentAt), sentAt: localDate(date) };
    const version = await createVersion(email, draft, before);
    const found = version.survey.own.map(({ id }) => id).filter((id) => !before.ids.includes(id));
    this.history = { ...before, ids: appended(before.ids, ...found, version.id) };
    this.savedAt = undefined;
    // The blobs of the earlier versions end with them.
    const blobs = new Map(storedParts(draft).map(({ key }, at) => [key, version.attachments[at]]));
    const attachments = this.withBlobs(({ key, blobId }) => blobs.get(key)?.blobId ?? blobId);
    const conflict = version.survey.conflict ?? this.conflict;
    this.set({ draft: { ...this.draft, attachments }, conflict });
    this.keepCopy();
    return version;
  }

  /** Stores a version, and returns its ID. It starts again after lost blobs, and after a conflict. */
  private async store(sentAt?: Date, restarts = RESTARTS_MAX): Promise<string> {
    this.clearTimers('pause', 'max');
    this.set({ saved: 'saving' });
    const { draft, revision } = this;
    const lost = sentAt && draft.attachments.find(({ blobId }) => !blobId);
    if (lost) throw new Error(translate('compose-attachment-lost', { name: lost.name }));
    let version;
    try {
      version = await this.create(draft, sentAt);
    } catch (error) {
      if (!(restarts && error instanceof JmapError && error.type === 'blobNotFound')) throw error;
      await this.recoverBlobs(error.details.notFound);
      return this.store(sentAt, restarts - 1);
    }
    const conflict = (await destroyVersions(version.survey, draft)) ?? version.survey.conflict;
    if (conflict) {
      const messageId = newMessageId(draft.from.email);
      this.set({ draft: { ...this.draft, messageId, origin: undefined }, conflict });
      if (restarts) return this.store(sentAt, restarts - 1);
    }
    this.savedRevision = revision;
    const { problem } = this.state.get();
    const saved = this.isDirty ? 'unsaved' : 'saved';
    this.set({ saved, problem: problem?.step === 'save' ? undefined : problem });
    this.keepCopy();
    return version.id;
  }

  /** Returns to editing after a failure. */
  private fail(step: 'save' | 'send' | 'discard', error: unknown) {
    if (this.phase === 'done') return;
    const saved = this.isDirty ? 'failed' : this.emailIds.length > 0 ? 'saved' : 'untouched';
    this.set({ phase: 'editing', saved, problem: { step, error } });
    if (this.isDirty) this.saveIn(SAVE_MS.retry);
    this.keepCopy();
  }

  /** Saves the changes, if there are any. A transient failure is retried without a message. */
  save(): Promise<void> {
    this.clearTimers('pause', 'max');
    return this.inTurn(async () => {
      if (this.phase !== 'editing' || !this.isDirty) return;
      try {
        await this.store();
      } catch (error) {
        const isBrief = isTransient(error);
        this.set({ saved: 'failed', ...(!isBrief && { problem: { step: 'save', error } }) });
        if (isBrief) this.saveIn(SAVE_MS.retry);
      }
    });
  }

  /** Ends without a word to the server. */
  abandon() {
    this.clearTimers('pause', 'max', 'copy');
    this.uploads.forEach(({ controller }) => controller.abort());
    this.set({ phase: 'done' });
    forget(this.key);
    this.owner.onDone(this);
  }

  /**
   * Ends in favour of the composition that `replace` makes of its draft. The versions are destroyed
   * only if the successor, which copies their files, could be saved.
   */
  async handOver(replace: (draft: Draft) => Promise<Composition>) {
    if (this.phase !== 'editing') return;
    this.set({ phase: 'closing', problem: undefined });
    await this.inTurn(async () => {
      let successor;
      try {
        await this.uploaded();
        successor = await replace(this.draft);
      } catch (error) {
        return this.fail('save', error);
      }
      successor.keepCopy();
      this.abandon();
      await successor.save();
      if (!successor.emailIds.length || !this.emailIds.length || !maySendFrom(this.account)) return;
      await destroyVersions(await findVersions(this.draft, this.history), this.draft);
    });
  }

  /** Saves and ends. Returns false, and stays open, if the draft could not be saved. */
  async close(): Promise<boolean> {
    if (this.phase !== 'editing') return this.inTurn(async () => this.phase === 'done');
    this.set({ phase: 'closing', problem: undefined });
    return this.inTurn(async () => {
      try {
        await this.settle();
        const { problem } = this.state.get();
        if (problem?.step === 'attach') throw problem.error;
        if (this.isDirty) await this.store();
        this.abandon();
        return true;
      } catch (error) {
        this.fail('save', error);
        return false;
      }
    });
  }

  /** Destroys its versions, and ends. */
  async discard() {
    if (this.phase !== 'editing') return;
    this.set({ phase: 'closing', problem: undefined });
    this.uploads.forEach(({ controller }) => controller.abort());
    await this.inTurn(async () => {
      try {
        // The versions in an account that is no longer shared are out of reach.
        if (!this.isUntouched && maySendFrom(this.account)) {
          await destroyVersions(await findVersions(this.draft, this.history), this.draft);
        }
        this.abandon();
      } catch (error) {
        this.fail('discard', error);
      }
    });
  }

  /**
   * Sends at a time, or after so many seconds in which it can be undone. A conflict stops that,
   * unless it is the one that the user has `accepted`.
   */
  async send(when: Date | number, accepted?: Conflict) {
    if (this.phase !== 'editing') return;
    const fields = RECIPIENT_FIELDS.map((name) => [name, recipients(this.draft, name)]);
    const lists = Object.fromEntries(fields) as Record<string, Address[]>;
    this.change({ ...lists, typed: { to: '', cc: '', bcc: '' } });
    this.set({ phase: 'sending', problem: undefined });
    await this.inTurn(async () => {
      try {
        await this.settle();
        const isTimed = when instanceof Date;
        const sentAt = isTimed ? when : new Date();
        const emailId = await retrying(() => this.store(sentAt));
        if (this.conflict && this.conflict !== accepted) {
          throw new Error(translate(`compose-conflict-${this.conflict}`));
        }
        const hold = isTimed
          ? { HOLDUNTIL: when.toISOString().replace(/\.\d+/, '') }
          : when > 0
            ? { HOLDFOR: String(when) }
            : null;
        this.sending = { emailId, hold, since: Date.now() };
        this.keepCopy();
      } catch (error) {
        return this.fail('send', error);
      }
      await this.confirm();
    });
  }

  /** Repeats a submission whose outcome is unknown. */
  resume() {
    this.set({ phase: 'sending', problem: undefined });
    return this.inTurn(() => this.confirm());
  }

  private async confirm() {
    const { sending } = this;
    if (!sending) return;
    let outcome;
    try {
      outcome = await retrying(() => submit(this.draft, sending));
    } catch (error) {
      if (this.phase === 'done') return;
      // Once the right to send has gone, no repetition can succeed.
      if (error instanceof JmapError && !maySendFrom(this.account)) outcome = error;
      else return this.set({ phase: 'unconfirmed', problem: { step: 'send', error } });
    }
    this.sending = undefined;
    if (outcome instanceof JmapError) {
      this.fail('send', outcome);
      // The reason may be that another device has taken the draft over.
      return this.follow();
    }
    this.abandon();
    this.owner.onSent(this, outcome, sending);
  }
}
