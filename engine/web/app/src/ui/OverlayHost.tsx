import { useT } from '@/i18n';
import { X } from 'lucide-react';
import { useEffect, useState, type FormEvent } from 'react';
import { createPortal } from 'react-dom';
import { Button, IconButton } from './Button';
import { Dialog } from './Dialog';
import { TextField } from './fields';
import { questions, toast, toasts, type Question, type Toast } from './overlays';
import { TONE_ICONS } from './states';

const TOAST_MS = 5000;
/** For a toast that needs reading or offers Undo. */
const LONG_TOAST_MS = 20000;

function ToastView({ id, text, detail, tone = 'success', undo, stays }: Toast) {
  const t = useT();
  const [held, setHeld] = useState(false);
  const dismiss = () => toasts.set(toasts.get().filter((other) => other.id !== id));
  useEffect(() => {
    if (held || stays) return;
    const timer = setTimeout(dismiss, undo || tone === 'danger' ? LONG_TOAST_MS : TOAST_MS);
    return () => clearTimeout(timer);
  }, [held]);
  const Icon = TONE_ICONS[tone];
  const revert = async () => {
    await undo?.();
    dismiss();
    toast(t('undone'));
  };
  return (
    <div
      className={`toast tone-${tone}`}
      onPointerEnter={() => setHeld(true)}
      onPointerLeave={() => setHeld(false)}
      onFocus={() => setHeld(true)}
      onBlur={() => setHeld(false)}
    >
      <Icon aria-hidden />
      <p>
        {text}
        {detail && <small>{detail}</small>}
      </p>
      {undo && (
        <Button small onPress={revert}>
          {t('undo')}
        </Button>
      )}
      <IconButton icon={X} label={t('dismiss')} onPress={dismiss} />
    </div>
  );
}

function QuestionView({ title, body, action, cancel, danger, typeName, answer }: Question) {
  const t = useT();
  const [typed, setTyped] = useState('');
  const ready = typeName === undefined || typed.trim() === typeName;
  const agree = (event: FormEvent) => {
    event.preventDefault();
    if (ready) answer(true);
  };
  return (
    <Dialog title={title} role="alertdialog" onClose={() => answer(false)}>
      <form className="form" onSubmit={agree}>
        {body && (
          <div className="stack gap-s">{typeof body === 'string' ? <p>{body}</p> : body}</div>
        )}
        {typeName !== undefined && (
          <TextField
            label={t('type-to-confirm', { name: typeName })}
            value={typed}
            onChange={setTyped}
            autoFocus
            autoComplete="off"
            mono
          />
        )}
        <div className="form-actions">
          <Button type="submit" variant={danger ? 'danger' : 'primary'} disabled={!ready}>
            {action}
          </Button>
          {cancel !== false && (
            <Button autoFocus={typeName === undefined} onPress={() => answer(false)}>
              {cancel ?? t('cancel')}
            </Button>
          )}
        </div>
      </form>
    </Dialog>
  );
}

/** Shows the toasts, and the first open question. */
export default function OverlayHost() {
  const t = useT();
  const [question] = questions.use();
  const list = (
    // The attribute keeps the toasts usable above a modal dialog.
    <section className="toasts" aria-label={t('notifications')} data-react-aria-top-layer="true">
      <div role="status" aria-atomic="false">
        {toasts.use().map((item) => (
          <ToastView key={item.id} {...item} />
        ))}
      </div>
    </section>
  );
  return (
    <>
      {question && <QuestionView key={question.id} {...question} />}
      {createPortal(list, document.body)}
    </>
  );
}
