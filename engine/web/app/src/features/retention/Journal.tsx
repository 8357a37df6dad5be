// The journal of a domain: its archive, and the reports that wait for it.

import { api, ApiError, call, useGet, type Schemas } from '@/api';
import { useDomain } from '@/app';
import { inDomain } from '@/features/domains/shared';
import { useFormat, useT } from '@/i18n';
import { AddressField, Alert, Badge, Button, Card, confirm, Details, Form, Loaded } from '@/ui';
import { Page, Row, TextField, Time, toast, useForm } from '@/ui';
import { useState } from 'react';

const REFRESH_MS = 5000;

interface Props {
  domain: string;
  journal: Schemas['Journal'];
}

export default function JournalScreen() {
  const t = useT();
  const domain = useDomain();
  const query = useGet('/domains/{domain}/journal', inDomain(domain), {
    refetchInterval: REFRESH_MS,
  });
  return (
    <Page title={t('journal-title')} help={t('journal-help')}>
      <Loaded query={query}>
        {(journal) => (
          <>
            {journal.is_full && <Alert tone="danger">{t('journal-full')}</Alert>}
            {journal.missing_shards.length > 0 && (
              <Alert tone="warning">{t('journal-incomplete')}</Alert>
            )}
            {!journal.may_change && <Alert>{t('journal-closed')}</Alert>}
            {!journal.in_plan && !journal.archive && <Alert>{t('journal-not-in-plan')}</Alert>}
            <State {...{ domain, journal }} />
            {journal.may_change && (journal.in_plan || journal.archive) && (
              <ArchiveForm key={domain} {...{ domain, journal }} />
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function State({ domain, journal }: Props) {
  const t = useT();
  const format = useFormat();
  const { archive, scope, waiting } = journal;
  const coverage =
    journal.accounts_left_out > 0
      ? t('journal-left-out', { count: journal.accounts_left_out })
      : t('journal-everybody');
  return (
    <Card title={t('journal-state')} actions={<Status journal={journal} />}>
      <Details
        items={[
          [t('journal-archive'), archive ?? t('journal-none')],
          !!scope && [t('journal-scope'), coverage],
          [
            t('journal-waiting'),
            t('journal-reports', { count: waiting.reports, size: format.size(waiting.bytes) }),
          ],
          !!waiting.last_reply && [t('journal-last-reply'), <code>{waiting.last_reply}</code>],
          !!waiting.last_attempt_ms && [
            t('journal-last-attempt'),
            <Time value={new Date(waiting.last_attempt_ms)} />,
          ],
        ]}
      />
      <Actions {...{ domain, journal }} />
    </Card>
  );
}

function Status({ journal }: Pick<Props, 'journal'>) {
  const t = useT();
  if (journal.waiting.delayed > 0) return <Badge tone="warning">{t('journal-delayed')}</Badge>;
  if (!journal.archive) return <Badge>{t('journal-off')}</Badge>;
  return <Badge tone="success">{t('journal-on')}</Badge>;
}

function Actions({ domain, journal }: Props) {
  const t = useT();
  const report = (id: string, result: Schemas['JournalReportsChanged']) =>
    toast(
      result.missing_shards.length > 0 ? t('journal-incomplete') : t(id, { count: result.changed }),
    );
  const retry = async () =>
    report(
      'journal-retried',
      await call(api.POST('/domains/{domain}/journal/retry', inDomain(domain))),
    );
  const discard = async () => {
    const title = t('journal-discard');
    const body = t('journal-discard-body');
    if (!(await confirm({ title, body, action: title, danger: true, typeName: domain }))) return;
    const result = await call(api.DELETE('/domains/{domain}/journal/reports', inDomain(domain)));
    report('journal-discarded', result);
  };
  const end = async () => {
    const title = t('journal-end');
    if (!(await confirm({ title, body: t('journal-end-body'), action: title, danger: true })))
      return;
    await call(api.DELETE('/domains/{domain}/journal', inDomain(domain)));
  };
  const isDelayed = journal.waiting.delayed > 0;
  return (
    <Row>
      {isDelayed && <Button onPress={retry}>{t('journal-retry')}</Button>}
      {isDelayed && journal.may_change && <Button onPress={discard}>{t('journal-discard')}</Button>}
      {journal.archive && journal.may_change && <Button onPress={end}>{t('journal-end')}</Button>}
    </Row>
  );
}

/** The server says whether an address needs a code, and the form then asks for it. */
function ArchiveForm({ domain, journal }: Props) {
  const t = useT();
  const [codeSentTo, setCodeSentTo] = useState<string>();
  const sendCode = async (archive: string) => {
    const body = { archive };
    await call(api.POST('/domains/{domain}/journal/code', { ...inDomain(domain), body }));
    setCodeSentTo(archive);
  };
  const form = useForm({
    initial: { archive: journal.archive ?? '', code: '' },
    submit: async ({ archive, code }) => {
      const body = { archive, code: (archive === codeSentTo && code) || undefined };
      try {
        await call(api.PUT('/domains/{domain}/journal', { ...inDomain(domain), body }));
      } catch (failure) {
        if (!(failure instanceof ApiError) || failure.code !== 'archive-unproven') throw failure;
        return sendCode(archive);
      }
      setCodeSentTo(undefined);
      toast(t('journal-saved'));
    },
  });
  return (
    <Card title={t(journal.archive ? 'journal-change' : 'journal-start')}>
      <Form form={form} submit={t(journal.archive ? 'save' : 'journal-start')}>
        <AddressField
          {...form.field('archive')}
          label={t('journal-address')}
          help={t('journal-address-help')}
          required
        />
        {form.values.archive === codeSentTo && (
          <>
            <Alert tone="warning">{t('journal-code-sent', { address: codeSentTo })}</Alert>
            <TextField {...form.field('code')} label={t('journal-code')} autoFocus />
          </>
        )}
      </Form>
    </Card>
  );
}
