// Setting up an authenticator app, and showing recovery codes.

import { api, call } from '@/api';
import { errorText, useT } from '@/i18n';
import {
  Alert,
  Button,
  Copyable,
  CopyButton,
  download,
  Form,
  Row,
  Skeleton,
  Stack,
  TextField,
  useForm,
} from '@/ui';
import { Download } from 'lucide-react';
import { useEffect, useState } from 'react';
import { encode } from 'uqr';
import './creds.css';
import { CurrentPassword, of, type AccountProps } from './fields';

/** The margin that ISO/IEC 18004 asks for, in modules. */
const QUIET_ZONE = 4;

function QrCode({ text, label }: { text: string; label: string }) {
  const { data, size } = encode(text, { border: QUIET_ZONE });
  const modules = data.flatMap((row, y) =>
    row.map((dark, x) => (dark ? `M${x} ${y}h1v1h-1z` : '')),
  );
  return (
    <svg
      className="creds-qr"
      role="img"
      aria-label={label}
      viewBox={`0 0 ${size} ${size}`}
      shapeRendering="crispEdges"
    >
      <path d={modules.join('')} />
    </svg>
  );
}

/** Asks for a secret once. A query would ask again whenever the user returns from the app. */
function useSecret(account: string) {
  const [state, setState] = useState<{ secret?: string; uri?: string; error?: unknown }>({});
  useEffect(() => {
    let current = true;
    void call(api.POST('/accounts/{account}/second-factor/secret', of(account)), { refresh: false })
      .catch((error: unknown) => ({ error }))
      .then((result) => current && setState(result));
    return () => void (current = false);
  }, [account]);
  return state;
}

export function Enrolment(
  props: AccountProps & {
    password?: string;
    onDone: (codes: string[]) => void;
    onCancel?: () => void;
  },
) {
  const { account, password, onDone, onCancel } = props;
  const t = useT();
  const { secret = '', uri, error } = useSecret(account);
  const form = useForm({
    initial: { code: '', current_password: password ?? '' },
    guard: false,
    submit: (values) =>
      call(
        api.PUT('/accounts/{account}/second-factor', {
          ...of(account),
          body: { ...values, secret },
        }),
        { refresh: false },
      ),
    onDone: (result) => onDone(result.recovery_codes),
  });
  if (error) return <Alert tone="danger">{errorText(error)}</Alert>;
  if (!uri) return <Skeleton />;
  return (
    <Form form={form} submit={t('creds-factor-enable')} onCancel={onCancel}>
      <p>{t('creds-factor-scan')}</p>
      <QrCode text={uri} label={t('creds-factor-qr')} />
      <Stack gap="s">
        <span>{t('creds-factor-manual')}</span>
        <Copyable text={secret.replace(/(.{4})(?=.)/g, '$1 ')} label={t('creds-factor-copy')} />
      </Stack>
      <TextField
        {...form.field('code')}
        label={t('creds-factor-code')}
        inputMode="numeric"
        autoComplete="one-time-code"
        mono
        required
      />
      {!password && <CurrentPassword form={form} />}
      <Alert tone="warning">{t('creds-factor-mail-apps')}</Alert>
    </Form>
  );
}

export function RecoveryCodes({
  account,
  codes,
  onDone,
}: AccountProps & { codes: string[]; onDone: () => void }) {
  const t = useT();
  const text = codes.join('\n');
  const save = () =>
    download(
      `${account}-recovery-codes.txt`,
      `${t('creds-codes-file', { account, host: location.hostname })}\n\n${text}\n`,
      'text/plain',
    );
  return (
    <Stack>
      <p>{t('creds-codes-help')}</p>
      <ul className="creds-codes" aria-label={t('creds-codes')}>
        {codes.map((code) => (
          <li key={code}>{code}</li>
        ))}
      </ul>
      <Row>
        <Button variant="primary" onPress={onDone}>
          {t('creds-codes-saved')}
        </Button>
        <Button icon={Download} onPress={save}>
          {t('download')}
        </Button>
        <CopyButton text={text} label={t('creds-codes-copy')} />
      </Row>
    </Stack>
  );
}
