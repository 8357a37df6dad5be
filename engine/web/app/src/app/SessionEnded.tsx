import { onRecentSignInRequired, onSessionEnded } from '@/api';
import { useT } from '@/i18n';
import { createStore } from '@/store';
import { Dialog, Skeleton } from '@/ui';
import { lazy, Suspense, useEffect } from 'react';
import { signInAgainSlots } from './screens';

const waiting = createStore<((signedIn: boolean) => void)[]>([]);
const confirming = createStore<((confirmed: boolean) => void)[]>([]);
const ConfirmSignIn = lazy(() => import('./ConfirmSignIn'));

/** Shows one dialog for all the requests that wait for a recent sign-in. */
function RecentSignIn() {
  const answer = (confirmed: boolean) => {
    confirming.get().forEach((resolve) => resolve(confirmed));
    confirming.set([]);
  };
  useEffect(() => {
    onRecentSignInRequired(
      () => new Promise((resolve) => confirming.set([...confirming.get(), resolve])),
    );
    return () => onRecentSignInRequired(async () => false);
  }, []);
  if (confirming.use().length === 0) return null;
  return (
    <Suspense>
      <ConfirmSignIn onDone={answer} />
    </Suspense>
  );
}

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
  if (waiting.use().length === 0) return <RecentSignIn />;
  return (
    <Dialog title={t('session-expired-title')}>
      <Suspense fallback={<Skeleton />}>
        <SignInAgain onDone={resume} />
      </Suspense>
    </Dialog>
  );
}
