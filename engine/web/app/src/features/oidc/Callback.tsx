// The page to which an identity provider sends the browser back. It also begins a confirmation.

import { api, ApiError, call } from '@/api';
import { signedIn } from '@/app';
import { errorText, useT } from '@/i18n';
import { Alert, Button, Copyable, PublicPage, Row, Skeleton } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { CONFIRM_PATH, FLOW, leaveForProvider, START } from './buttons';

async function proceed() {
  const { pathname: path, search } = location;
  if (path === CONFIRM_PATH) {
    const start = sessionStorage.getItem(START);
    await leaveForProvider(start ? JSON.parse(start) : { confirm: true }, CONFIRM_PATH);
    return 'leaving';
  }
  const { code = '', state = '', iss, error } = Object.fromEntries(new URLSearchParams(search));
  if (error) {
    // Anybody can make a link to this page, so it shows no free text from the URL.
    const reason = /^[a-z_]{1,40}$/.test(error) ? error : 'error';
    throw new ApiError(403, { code: 'oidc-denied', values: { reason } });
  }
  const body = { path, code, state, iss };
  const status = await call(api.POST('/session/oidc/finish', { body }), { refresh: false });
  const next = sessionStorage.getItem(FLOW) ?? '/';
  sessionStorage.removeItem(FLOW);
  if (next === CONFIRM_PATH) {
    new BroadcastChannel(FLOW).postMessage(null);
    close();
    return 'confirmed';
  }
  signedIn(status.state === 'active' ? next : `/sign-in?next=${encodeURIComponent(next)}`);
  return 'leaving';
}

export default function Callback() {
  const t = useT();
  // A code is valid once, so the request is never repeated.
  const { data, error } = useQuery({
    queryKey: ['oidc-callback'],
    queryFn: proceed,
    retry: false,
    staleTime: Infinity,
    retryOnMount: false,
    refetchOnReconnect: false,
    refetchOnWindowFocus: false,
  });
  const subject = error instanceof ApiError && error.values.subject;
  return (
    <PublicPage title={t('oidc-title')}>
      {data === 'confirmed' && <Alert tone="success">{t('oidc-confirmed')}</Alert>}
      {data !== 'confirmed' && !error && <Skeleton />}
      {error && (
        <>
          <Alert tone="danger">{errorText(error)}</Alert>
          {subject && <Copyable text={String(subject)} />}
          <Row>
            <Button variant="primary" to="/sign-in">
              {t('oidc-back')}
            </Button>
          </Row>
        </>
      )}
    </PublicPage>
  );
}
