// The buttons that lead to an identity provider. They are part of the first screen.

import { api, call, type Schemas } from '@/api';
import { useT } from '@/i18n';
import { Button } from '@/ui';
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { LogIn } from 'lucide-react';
import { useEffect, useState } from 'react';

/** Names the tab's note of what follows the callback, and the channel that reports a confirmation. */
export const FLOW = 'oidc';
/** Names the note of the request with which another tab begins. */
export const START = 'oidc-start';
export const CONFIRM_PATH = '/sign-in/oidc/confirm';
const TYPING_PAUSE_MS = 300;

type Start = Schemas['OpenIdStart'];

function useProviderName(body: Start) {
  return useQuery({
    queryKey: [FLOW, body],
    queryFn: () => call(api.POST('/session/oidc/provider', { body }), { refresh: false }),
    placeholderData: keepPreviousData,
  }).data?.name;
}

/** Leaves for the provider. `then` is the path that follows the callback. */
export async function leaveForProvider(body: Start, then: string) {
  const { url } = await call(api.POST('/session/oidc/start', { body }), { refresh: false });
  sessionStorage.setItem(FLOW, then);
  location.assign(url);
}

/** Signs in from another tab, so that this one keeps its input and the requests that wait. */
function useOtherTab(onDone?: () => void) {
  useEffect(() => {
    const channel = new BroadcastChannel(FLOW);
    channel.onmessage = () => onDone?.();
    return () => channel.close();
  }, [onDone]);
  return (body: Start) => {
    // The new tab gets a copy. With the URL, another site could choose the provider.
    sessionStorage.setItem(START, JSON.stringify(body));
    open(CONFIRM_PATH);
  };
}

/** With `onDone`, the page stays. Otherwise it is left, and `next` follows the sign-in. */
export function SingleSignOn(props: {
  username: string;
  remember: boolean;
  next?: string;
  onDone?: () => void;
}) {
  const [t, { username, next, remember, onDone }] = [useT(), props];
  const inOtherTab = useOtherTab(onDone);
  const [typed, setTyped] = useState(username);
  useEffect(() => {
    const timer = setTimeout(() => setTyped(username), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [username]);
  const name = useProviderName({ username: typed });
  if (!name) return null;
  const body = { username, remember };
  return (
    <Button
      icon={LogIn}
      onPress={() => (onDone ? inOtherTab(body) : leaveForProvider(body, next || '/'))}
    >
      {t('oidc-sign-in', { name })}
    </Button>
  );
}

export function ConfirmWithProvider({ onDone }: { onDone: () => void }) {
  const [t, name] = [useT(), useProviderName({ confirm: true })];
  const inOtherTab = useOtherTab(onDone);
  if (!name) return null;
  return (
    <Button variant="primary" autoFocus onPress={() => inOtherTab({ confirm: true })}>
      {t('oidc-confirm', { name })}
    </Button>
  );
}
