// Signs in with the link from a billing system. Its token is the fragment of the URL.

import { api, ApiError, call } from '@/api';
import { signedIn } from '@/app';
import { useT } from '@/i18n';
import { Alert, Button, Link, Loaded, PublicPage, Row } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { useLocation } from '@tanstack/react-router';

const quiet = { refresh: false };

async function follow(token: string) {
  const { state } = await call(api.POST('/session/link', { body: { token } }), quiet);
  signedIn(state === 'active' ? '/' : '/sign-in');
  return null;
}

/** Returns the two logins if the link would replace the session of somebody else. */
async function arrive(token: string) {
  const link = await call(api.POST('/single-use-links/inspect', { body: { token } }), quiet);
  const session = await call(api.GET('/session')).catch(() => null);
  if (session?.state !== 'active') return follow(token);
  const [login, present] = [link.login ?? '', session.address ?? session.username];
  if (login !== present) return { login, present };
  // The session that the user has is at least as good as that of the link.
  signedIn();
  return null;
}

export default function SignInLink() {
  const t = useT();
  const token = useLocation().hash;
  const query = useQuery({
    queryKey: ['sign-in-link', token],
    queryFn: () => arrive(token),
    staleTime: Infinity,
    retry: false,
  });
  if (query.error instanceof ApiError && query.error.code === 'invalid-link') {
    return (
      <PublicPage title={t('sign-in-title')}>
        <Alert tone="warning" title={t('creds-link-invalid')}>
          {t('sign-in-link-advice')}
        </Alert>
        <Link to="/sign-in">{t('creds-to-sign-in')}</Link>
      </PublicPage>
    );
  }
  return (
    <PublicPage title={t('sign-in-title')}>
      <Loaded query={query}>
        {(logins) =>
          logins && (
            <>
              <p>{t('sign-in-link-other', logins)}</p>
              <Row>
                <Button variant="primary" onPress={() => follow(token)}>
                  {t('sign-in-link-continue', logins)}
                </Button>
                <Button to="/">{t('cancel')}</Button>
              </Row>
            </>
          )
        }
      </Loaded>
    </PublicPage>
  );
}
