// The open composer, the minimized ones, and the bars that offer to undo a sending.

import { loadAllMessages, useFormat, useT } from '@/i18n';
import { onChange } from '@/jmap';
import { attempt, Button, IconButton } from '@/ui';
import { CircleAlert, PencilLine, SendHorizontal, X } from 'lucide-react';
import { useEffect, useState } from 'react';
import './compose.css';
import { close, Composer } from './Composer';
import type { Composition } from './composition';
import { active, compositions, open, reloadIdentities, restore } from './desk';
import { undo, undoables, type Undoable } from './desk';
import { requests } from './requests';

const TICK_MS = 250;

function Minimized({ composition }: { composition: Composition }) {
  const t = useT();
  const { draft, problem } = composition.state.use();
  const name = draft.subject.trim() || t('compose-new');
  return (
    <div className={`composer-tab${problem ? ' troubled' : ''}`}>
      <button type="button" onClick={() => active.set(composition)}>
        {problem ? (
          <CircleAlert role="img" aria-label={t(`compose-failed-${problem.step}`)} />
        ) : (
          <PencilLine aria-hidden />
        )}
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
      void attempt(() => undo(entry));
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

export default function Dock({ account }: { account: string }) {
  const [t, format] = [useT(), useFormat()];
  const [waiting, all, shown] = [requests.use(), compositions.use(), active.use()];
  const entries = undoables.use();
  const [hasMessages, setHasMessages] = useState(false);
  useEffect(() => {
    void attempt(() => loadAllMessages().then(() => setHasMessages(true)));
    void restore(account);
    return onChange(['Identity'], () => void reloadIdentities().catch(() => undefined));
  }, [account]);
  useEffect(() => {
    const taken = requests.get();
    if (!hasMessages || taken.length === 0) return;
    requests.set([]);
    for (const request of taken) void attempt(() => open(request, account, format));
  }, [waiting, hasMessages]);
  if (!hasMessages) return null;
  return (
    <section className="dock" aria-label={t('compose-dock')}>
      <div className="undo-bars" role="status">
        {entries.map((entry) => (
          <UndoBar key={entry.submission.id} entry={entry} />
        ))}
      </div>
      <div className="composer-tabs">
        {all.map((one) => one !== shown && <Minimized key={one.key} composition={one} />)}
      </div>
      {shown && <Composer key={shown.key} composition={shown} />}
    </section>
  );
}
