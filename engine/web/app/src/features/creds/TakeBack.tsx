// Takes a hijacked account back, and shows the settings that are left to review.

import { api, call, type Schemas } from '@/api';
import { useEntryColumns } from '@/features/roles/entries';
import { IssuedPasswords } from '@/features/session/IssuedPasswords';
import { useT } from '@/i18n';
import { Alert, Button, Dialog, Form, Muted, Row, Secret, Table, useForm } from '@/ui';
import { useState } from 'react';
import { of, type AccountProps } from './fields';

type Result = Schemas['TakenBack'];

const whyOff = (kind: string) =>
  kind.startsWith('identity-') ? 'take-back-removed' : 'take-back-off';

/** What the account has set outside itself. */
function Elsewhere({ result }: { result: Result }) {
  const t = useT();
  const { settings = [], webhooks = [], more_settings: hasMore } = result;
  return (
    <>
      {(settings.length > 0 || hasMore) && (
        <>
          <p>{t('take-back-settings')}</p>
          <ul>
            {settings.map(({ id, address, kind, value }) => (
              <li key={id}>
                {address} <Muted>{t(`former-staff-kind-${kind}`)}</Muted> {value}
              </li>
            ))}
            {hasMore && <li>{t('take-back-more-settings')}</li>}
          </ul>
        </>
      )}
      {webhooks.length > 0 && (
        <Alert tone="warning">
          {t('take-back-webhooks', { hosts: webhooks.map(({ host }) => host).join(', ') })}
        </Alert>
      )}
    </>
  );
}

function Outcome({ result }: { result: Result }) {
  const [t, { time, actor, action, fields }] = [useT(), useEntryColumns()];
  const { forwards, active_script: script, recent_changes: changes, passwords = [] } = result;
  return (
    <>
      <Alert tone={result.complete ? 'success' : 'warning'}>
        {t('take-back-done', { queued: result.queued, scheduled: result.scheduled })}
      </Alert>
      {!result.purged && <Alert tone="danger">{t('take-back-not-purged')}</Alert>}
      {result.unreachable_nodes.length > 0 && <Alert tone="danger">{t('take-back-nodes')}</Alert>}
      {!result.identities_read && <Alert tone="warning">{t('take-back-identities')}</Alert>}
      {result.held && <Alert>{t('take-back-held')}</Alert>}
      {result.password && <Secret label={t('creds-password')} value={result.password} />}
      {result.external_steps?.map((step) => (
        <Alert key={step} tone="warning">
          {t(`take-back-step-${step}`)}
        </Alert>
      ))}
      {passwords.length > 0 && (
        <IssuedPasswords rows={passwords} more={Boolean(result.more_passwords)} />
      )}
      <p>{t(forwards.length > 0 || script ? 'take-back-review' : 'take-back-no-forwards')}</p>
      <ul>
        {forwards.map(({ kind, to, enabled, paused }) => (
          <li key={`${kind} ${to}`}>
            {t(`take-back-kind-${kind}`, { to })}{' '}
            {(paused || !enabled) && <Muted>{t(paused ? 'take-back-paused' : whyOff(kind))}</Muted>}
          </li>
        ))}
        {script && <li>{t('take-back-script', { name: script })}</li>}
      </ul>
      <Elsewhere result={result} />
      {changes && changes.length > 0 && (
        <>
          <h3>{t('take-back-changes')}</h3>
          <Table
            label={t('take-back-changes')}
            rows={changes}
            rowKey={(entry) => entry.sequence}
            columns={[time, actor, action, fields]}
          />
        </>
      )}
      {(!changes || result.more_changes) && <Alert tone="warning">{t('take-back-more')}</Alert>}
    </>
  );
}

type Props = AccountProps & { ldap: boolean; onClose: () => void };

export function TakeBack({ account, ldap, onClose }: Props) {
  const t = useT();
  const [result, setResult] = useState<Result>();
  const form = useForm({
    initial: {},
    submit: async () =>
      setResult(await call(api.POST('/accounts/{account}/take-back', of(account)))),
  });
  return (
    <Dialog title={t('take-back')} onClose={onClose} wide={result !== undefined}>
      {result ? (
        <>
          <Outcome result={result} />
          <Row>
            <Button variant="primary" onPress={onClose} autoFocus>
              {t('done')}
            </Button>
          </Row>
        </>
      ) : (
        <Form form={form} submit={t('take-back')} onCancel={onClose} danger>
          <p>{t('take-back-help')}</p>
          <p>{t(ldap ? 'take-back-help-ldap' : 'take-back-help-local')}</p>
        </Form>
      )}
    </Dialog>
  );
}
