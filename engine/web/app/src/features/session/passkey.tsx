// Passkeys in the browser (WebAuthn Level 3).

import { api, ApiError, call, type Schemas } from '@/api';
import { useT } from '@/i18n';
import { Button } from '@/ui';
import { Fingerprint } from 'lucide-react';

type Options = Schemas['PasskeyOptions'];
type Answer = Schemas['PasskeyAnswer'];

/** Browsers bind a passkey to a host name, so a page that is opened by an IP address has none. */
export const hasPasskeys = () =>
  Boolean(window.PublicKeyCredential?.parseRequestOptionsFromJSON) &&
  !/^[\d.]+$|^\[/.test(location.hostname);

async function answer({ state }: Options, request: Promise<Credential | null>): Promise<Answer> {
  try {
    return { state, credential: ((await request) as PublicKeyCredential).toJSON() };
  } catch (error) {
    // A browser does not tell a cancellation from a device without a passkey.
    const exists = error instanceof DOMException && error.name === 'InvalidStateError';
    throw new ApiError(422, { code: exists ? 'passkey-exists' : 'passkey-cancelled' });
  }
}

/** Has the authenticator make a passkey. */
export function createPasskey(given: Options) {
  const json = given.options as PublicKeyCredentialCreationOptionsJSON;
  const publicKey = PublicKeyCredential.parseCreationOptionsFromJSON(json);
  return answer(given, navigator.credentials.create({ publicKey }));
}

async function signChallenge() {
  const given = await call(api.POST('/session/passkey/options'), { refresh: false });
  const json = given.options as PublicKeyCredentialRequestOptionsJSON;
  const publicKey = PublicKeyCredential.parseRequestOptionsFromJSON(json);
  return answer(given, navigator.credentials.get({ publicKey }));
}

/** Asks for any passkey of this site, and passes its signature on. */
export function PasskeyButton({ onSigned }: { onSigned: (passkey: Answer) => Promise<unknown> }) {
  const t = useT();
  if (!hasPasskeys()) return null;
  return (
    <Button icon={Fingerprint} onPress={async () => onSigned(await signChallenge())}>
      {t('sign-in-passkey')}
    </Button>
  );
}
