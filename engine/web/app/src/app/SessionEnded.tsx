import { onSessionEnded } from '@/api';
import { useT } from '@/i18n';
import { createStore } from '@/store';
import { Dialog, Skeleton } from '@/ui';
import { Suspense, useEffect } from 'react';
import { signInAgainSlots } from './screens';

const waiting = createStore<((signedIn: boolean) => void)[]>([]);

/** Lets the user sign in again above the screen. The requests that failed wait meanwhile. */
export function SessionEnded() {
  const t = useT();
  const [SignInAgain] = signInAgainSlots;
  useEffect(() => {
    onSessionEnded(() => new Promise((resolve) => waiting.set([...waiting.get(), resolve])));
    return () => onSessionEnded(async () => false);
  }, []);
  const resume = () => {
    waiting.get().forEach((resolve) => resolve(true));
    waiting.set([]);
  };
  if (waiting.use().length === 0) return null;
  return (
    <Dialog title={t('session-expired-title')}>
      <Suspense fallback={<Skeleton />}>
        <SignInAgain onDone={resume} />
      </Suspense>
    </Dialog>
  );
}
