// The frame of the screens that a single-use link opens. Its token is the fragment of the URL.

import { api, ApiError, call, type Schemas } from '@/api';
import { signedIn } from '@/app';
import { useT } from '@/i18n';
import { Alert, Button, Link, Loaded, PublicPage } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { useLocation } from '@tanstack/react-router';
import { Fragment, type ReactNode } from 'react';

export interface LinkProps {
  token: string;
  link: Schemas['SingleUseLink'];
}

export function WithLink(props: {
  title: string;
  purposes: Schemas['SingleUsePurpose'][];
  /** How to get a new link. */
  advice: string;
  children: (props: LinkProps) => ReactNode;
}) {
  const t = useT();
  const token = useLocation().hash;
  const query = useQuery({
    queryKey: ['single-use-link', token],
    queryFn: () =>
      call(api.POST('/single-use-links/inspect', { body: { token } }), { refresh: false }),
    staleTime: Infinity,
  });
  const { data: link, error } = query;
  if (link && props.purposes.includes(link.purpose)) {
    return <Fragment key={token}>{props.children({ token, link })}</Fragment>;
  }
  const invalid = link || (error instanceof ApiError && error.code === 'invalid-link');
  return (
    <PublicPage title={props.title}>
      {invalid ? (
        <>
          <Alert tone="warning" title={t('creds-link-invalid')}>
            {props.advice}
          </Alert>
          {props.purposes.includes('reset') && (
            <Button variant="primary" to="/forgot">
              {t('creds-link-new')}
            </Button>
          )}
          <Link to="/sign-in">{t('creds-to-sign-in')}</Link>
        </>
      ) : (
        <Loaded query={query}>{() => null}</Loaded>
      )}
    </PublicPage>
  );
}

/** Signs in with a password that was just set. The sign-in screen takes over if a step remains. */
export async function continueAs(username: string, password: string, next: string) {
  const request = api.POST('/session', { body: { username, password, remember: false } });
  const session = await call(request, { refresh: false }).catch(() => undefined);
  signedIn(session?.state === 'active' ? next : `/sign-in?next=${encodeURIComponent(next)}`);
}
