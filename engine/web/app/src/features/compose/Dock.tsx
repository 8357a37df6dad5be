// The open composers, the minimized ones, and the bars that offer to undo a sending.

import { useFormat, useT } from '@/i18n';
import { onChange } from '@/jmap';
import { Button, IconButton } from '@/ui';
import { CircleAlert, PencilLine, SendHorizontal, X } from 'lucide-react';
import { useEffect, useLayoutEffect, useState } from 'react';
import { createPortal } from 'react-dom';
import './compose.css';
import { close, Composer } from './Composer';
import type { Composition } from './composition';
import { active, compositions, hasSlot, open, reloadIdentities, restore, show } from './desk';
import { undo, undoables, wantsFocus, type Undoable } from './desk';
import { showFailure } from './earlyText';
import { moveInto } from './focus';
import { replySlot, SLOT_CLOSING } from './ReplySlot';
import { compose, requests } from './requests';
import { cancelled } from './submission';

const TICK_MS = 250;

function Minimized({ composition }: { composition: Composition }) {
  const t = useT();
  const { draft, problem, conflict } = composition.state.use();
  const name = draft.subject.trim() || t('compose-new');
  const trouble = problem
    ? t(`compose-failed-${problem.step}`)
    : conflict && t(`compose-conflict-${conflict}`);
  return (
    <div className={`composer-tab${trouble ? ' troubled' : ''}`}>
      <button type="button" onClick={() => show(composition)}>
        {trouble ? <CircleAlert role="img" aria-label={trouble} /> : <PencilLine aria-hidden />}
        <span>{name}</span>
      </button>
      <IconButton
        icon={X}
        label={t('compose-close-named', { name })}
        onPress={() => close(composition, t('compose-kept'))}
      />
    </div>
  );
}

function UndoBar({ entry }: { entry: Undoable }) {
  const t = useT();
  const [now, setNow] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), TICK_MS);
    const onKey = (event: KeyboardEvent) => {
      const isTyping = (event.target as Element).closest('input, textarea, [contenteditable]');
      const isUndo = (event.ctrlKey || event.metaKey) && event.key === 'z';
      if (!isUndo || isTyping || event.defaultPrevented || undoables.get().at(-1) !== entry) return;
      event.preventDefault();
      event.stopPropagation();
      undo(entry);
    };
    addEventListener('keydown', onKey, true);
    return () => (clearInterval(timer), removeEventListener('keydown', onKey, true));
  }, [entry]);
  return (
    <div className="toast tone-info undo-send" title={t('compose-undo-keys')}>
      <SendHorizontal aria-hidden />
      <p>{t('compose-sending')}</p>
      <span className="muted" aria-hidden>
        {t('compose-seconds', { count: Math.max(0, Math.ceil((entry.until - now) / 1000)) })}
      </span>
      <Button small label={t('compose-undo')} onPress={() => undo(entry)}>
        {t('undo')}
      </Button>
    </div>
  );
}

/** A composer in its place. It moves with its element, so that the editor keeps its state. */
function Placed({ composition, dock }: { composition: Composition; dock: HTMLElement }) {
  const [slot, isWindow] = [replySlot.use(), active.use() === composition];
  const parent = isWindow ? dock : hasSlot(composition) ? slot?.element : undefined;
  const [holder] = useState(() => {
    const element = Object.assign(document.createElement('div'), { className: 'composer-holder' });
    // The conversation can vanish in the middle of a word, whose rest must not act as shortcuts.
    element.addEventListener(SLOT_CLOSING, () => {
      moveInto(dock, element);
      active.set(composition);
    });
    return element;
  });
  useLayoutEffect(() => {
    if (parent) return moveInto(parent, holder);
    const wasInline = holder.parentNode && holder.parentNode !== dock;
    holder.remove();
    if (wasInline && wantsFocus.get() === composition) active.set(composition);
    else if (wasInline && composition.isUntouched) composition.abandon();
    else void composition.save();
  }, [parent]);
  useLayoutEffect(() => () => holder.remove(), []);
  if (!parent) return <Minimized composition={composition} />;
  return createPortal(<Composer composition={composition} isInline={!isWindow} />, holder);
}

export default function Dock({ account }: { account: string }) {
  const [t, format] = [useT(), useFormat()];
  const [waiting, all, stopped] = [requests.use(), compositions.use(), cancelled.use()];
  const entries = undoables.use().filter(({ submission }) => !stopped.includes(submission.id));
  const [dock, setDock] = useState<HTMLElement | null>(null);
  useEffect(() => {
    const follow = (changed?: string) => {
      for (const one of compositions.get())
        if ((changed ?? one.account) === one.account) one.follow();
    };
    const reload = (changed: string) => void reloadIdentities(changed).catch(() => undefined);
    const stops = [
      onChange(['Identity'], reload, { shared: true }),
      onChange(['Email'], follow, { shared: true }),
    ];
    follow();
    void restore(account);
    return () => stops.forEach((stop) => stop());
  }, [account]);
  useEffect(() => {
    const taken = requests.get();
    if (taken.length > 0) requests.set([]);
    for (const request of taken) {
      const retry = () => compose(request);
      open(request, account, format).catch((error: unknown) => showFailure(error, retry));
    }
  }, [waiting]);
  return (
    <section ref={setDock} className="dock" aria-label={t('compose-dock')}>
      <div className="undo-bars" role="status">
        {entries.map((entry) => (
          <UndoBar key={entry.submission.id} entry={entry} />
        ))}
      </div>
      <div className="composer-tabs">
        {dock && all.map((one) => <Placed key={one.key} composition={one} dock={dock} />)}
      </div>
    </section>
  );
}
