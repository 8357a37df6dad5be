import { finishSignOut, isSignOutDue } from '@/api';
import { signedIn, useSearchParam } from '@/app';
import { useT } from '@/i18n';
import { Alert, PublicPage, Row, Skeleton } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { Suspense } from 'react';
import { useSignIn } from './steps';

const SIGN_OUT_RETRY_MS = 3000;

/** Keeps trying to end a session that the user has left offline. */
function SignOutDue() {
  const t = useT();
  const { isSuccess } = useQuery({
    queryKey: ['sign-out'],
    queryFn: () => finishSignOut().then(() => null),
    retry: true,
    retryDelay: SIGN_OUT_RETRY_MS,
  });
  return !isSuccess && <Alert>{t('offline-signed-out')}</Alert>;
}

export default function SignIn() {
  const t = useT();
  const [[next], [account]] = [useSearchParam('next'), useSearchParam('account')];
  const step = useSignIn({
    wanted: account || undefined,
    next: next || undefined,
    onDone: () => signedIn(next),
  });
  const notice = isSignOutDue() && <SignOutDue />;
  if (!step) return notice;
  return (
    <PublicPage title={t(`sign-in-step-${step.name}`)} help={t(`sign-in-step-${step.name}-help`)}>
      {notice}
      <Suspense fallback={<Skeleton />}>{step.content}</Suspense>
      {step.abandon && <Row>{step.abandon}</Row>}
    </PublicPage>
  );
}
