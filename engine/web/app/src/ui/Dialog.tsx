import { useT } from '@/i18n';
import { X } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import { IconButton } from './Button';
import { confirmDiscard, Drafts } from './Form';
import { HeadingLevel } from './layout';
import { useAria } from './useAria';

interface DialogProps {
  title: string;
  /** Without it, the dialog cannot be dismissed. */
  onClose?: () => void;
  wide?: boolean;
  role?: 'dialog' | 'alertdialog';
  children: ReactNode;
}

/** A modal dialog, open while it is rendered. It asks before it closes over unsaved input. */
export function Dialog({ title, onClose, wide, role, children }: DialogProps) {
  const [t, Aria] = [useT(), useAria()];
  const [drafts] = useState(() => new Set<object>());
  const close = async () => {
    if (onClose && (drafts.size === 0 || (await confirmDiscard()))) onClose();
  };
  if (!Aria) return null;
  return (
    <Aria.ModalOverlay className="backdrop" isOpen onOpenChange={() => void close()}>
      <Aria.Modal className={`modal${wide ? ' wide' : ''}`}>
        <Aria.Dialog className="dialog" role={role}>
          <div className="dialog-head">
            <Aria.Heading slot="title" level={2}>
              {title}
            </Aria.Heading>
            {onClose && (
              <IconButton reads icon={X} label={t('close-dialog')} onPress={() => void close()} />
            )}
          </div>
          <Drafts value={drafts}>
            <HeadingLevel value={3}>
              <div className="stack">{children}</div>
            </HeadingLevel>
          </Drafts>
        </Aria.Dialog>
      </Aria.Modal>
    </Aria.ModalOverlay>
  );
}
