import { signedIn, useSearchParam } from '@/app';
import { useT } from '@/i18n';
import { PublicPage, Row, Skeleton } from '@/ui';
import { Suspense } from 'react';
import { useSignIn } from './steps';

export default function SignIn() {
  const t = useT();
  const [[next], [account]] = [useSearchParam('next'), useSearchParam('account')];
  const step = useSignIn({ wanted: account || undefined, onDone: () => signedIn(next) });
  if (!step) return null;
  return (
    <PublicPage title={t(`sign-in-step-${step.name}`)} help={t(`sign-in-step-${step.name}-help`)}>
      <Suspense fallback={<Skeleton />}>{step.content}</Suspense>
      {step.abandon && <Row>{step.abandon}</Row>}
    </PublicPage>
  );
}
