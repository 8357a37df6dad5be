// The dialog that shares one thing of the signed-in user. It loads its own script and messages, so
// any screen can open it.

import { loadAllMessages } from '@/i18n';
import { lazy, Suspense } from 'react';
import type { Subject } from './rights';

export interface ShareDialogProps {
  /** A folder has its full name as in IMAP, and a collection the last segment of its URL. */
  subject: Subject;
  /** What the user calls the subject. The heading is “Share TITLE”. */
  title: string;
  onClose: () => void;
}

const Content = lazy(
  async () => (await Promise.all([import('./SubjectDialog'), loadAllMessages()]))[0],
);

export function ShareDialog(props: ShareDialogProps) {
  return (
    <Suspense>
      <Content {...props} />
    </Suspense>
  );
}
