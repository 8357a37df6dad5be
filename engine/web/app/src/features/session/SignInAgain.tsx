import { batch } from '@/api';
import { signedIn, useAccess } from '@/app';
import { askToSignOut } from '@/app/UserMenu';
import { useT } from '@/i18n';
import { Button, Muted, Row, Skeleton } from '@/ui';
import { useEffect } from 'react';
import { useSignIn } from './steps';

/** Signs in above the current screen, which keeps what the user has typed. */
export default function SignInAgain({ onDone }: { onDone: () => void }) {
  const [t, access] = [useT(), useAccess()];
  const { account } = access;
  // The reads of the screen wait for this dialog, so a change in the dialog must not wait for them.
  useEffect(() => {
    let end = () => {};
    void batch(() => new Promise<void>((resolve) => (end = resolve)));
    return () => end();
  }, []);
  // The waiting requests must never be repeated in another user's name.
  const step = useSignIn({
    wanted: account,
    stays: true,
    onDone: ({ username }) => (username === account ? onDone() : signedIn()),
  });
  if (!step) return <Skeleton />;
  return (
    <>
      <Muted>
        {t(step.name === 'password' ? 'sign-in-again-help' : `sign-in-step-${step.name}-help`)}
      </Muted>
      {step.content}
      <Row justify="end">
        <Button variant="ghost" onPress={() => askToSignOut(access)}>
          {t('sign-out')}
        </Button>
      </Row>
    </>
  );
}
