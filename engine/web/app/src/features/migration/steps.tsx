// The dialogs of the steps that concern all domains of an old server.

import { allPages, api, call, refresh, type ListPage } from '@/api';
import { useT } from '@/i18n';
import { Checkbox, Dialog, Form, Loaded, NumberField, useForm, type FormState } from '@/ui';
import { useState } from 'react';
import { CheckState, useCheck } from './Check';
import { areAllDone, Refusals, type Outcome } from './Refusals';
import { ofServer, type Progress } from './shared';

const PARALLEL_MIN = 2;
const PARALLEL_MAX = 256;
const WITHOUT_REFRESH = { refresh: false };

interface StepProps {
  progress: Progress;
  onClose: () => void;
}

/** Repeats a request that handles some of the domains, until it has handled all. */
const forAllDomains = (send: (after?: string) => Promise<ListPage<Outcome>>) =>
  allPages(send).finally(refresh);

export function ProxyDialog({ progress: { server }, onClose }: StepProps) {
  const t = useT();
  const check = useCheck(server);
  const [outcomes, setOutcomes] = useState<Outcome[]>();
  const form = useForm({
    initial: {},
    submit: () =>
      forAllDomains((after) => {
        const params = { path: { server }, query: { after } };
        return call(api.POST('/old-servers/{server}/proxy', { params }), WITHOUT_REFRESH);
      }),
    onDone: (all) => (areAllDone(all) ? onClose() : setOutcomes(all)),
  });
  return (
    <Dialog title={t('old-servers-proxy')} onClose={onClose}>
      <Form form={form} submit={t('old-servers-proxy')} onCancel={onClose}>
        <p>{t('old-servers-proxy-help')}</p>
        {outcomes ? (
          <Refusals outcomes={outcomes} />
        ) : (
          <Loaded query={check}>{(read) => <CheckState server={server} check={read} />}</Loaded>
        )}
      </Form>
    </Dialog>
  );
}

function ParallelField<V extends { parallel: number | null }>({ form }: { form: FormState<V> }) {
  const t = useT();
  return (
    <NumberField
      {...form.field('parallel')}
      label={t('old-servers-parallel')}
      help={t('old-servers-parallel-help')}
      min={PARALLEL_MIN}
      max={PARALLEL_MAX}
      required
    />
  );
}

export function StartDialog({ progress: { server, parallel }, onClose }: StepProps) {
  const t = useT();
  const check = useCheck(server);
  const hasPassed = check.data?.state === 'passed';
  const form = useForm({
    initial: { parallel: parallel as number | null, force: false },
    submit: (values) => {
      // The checkbox is hidden once the check has passed, and must then have no effect.
      const body = { parallel: values.parallel, force: values.force && !hasPassed };
      return call(api.POST('/old-servers/{server}/move', { ...ofServer(server), body }));
    },
    onDone: onClose,
  });
  const isInsisted = form.values.force && !hasPassed;
  return (
    <Dialog title={t('old-servers-start')} onClose={onClose}>
      <Form
        form={form}
        submit={t('mail-import-start')}
        onCancel={onClose}
        danger={isInsisted}
        disabled={!hasPassed && !isInsisted}
      >
        <p>{t('old-servers-start-help')}</p>
        <Loaded query={check}>{(read) => <CheckState server={server} check={read} />}</Loaded>
        <ParallelField form={form} />
        {check.data && !hasPassed && (
          <Checkbox
            {...form.field('force')}
            label={t('migration-insist')}
            help={t('migration-insist-help')}
          />
        )}
      </Form>
    </Dialog>
  );
}

export function LoadDialog({ progress: { server, parallel }, onClose }: StepProps) {
  const t = useT();
  const form = useForm({
    initial: { parallel: parallel as number | null },
    submit: (body) => call(api.PATCH('/old-servers/{server}/move', { ...ofServer(server), body })),
    onDone: onClose,
  });
  return (
    <Dialog title={t('old-servers-load')} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <ParallelField form={form} />
      </Form>
    </Dialog>
  );
}

export function FinishDialog({ progress: { server }, onClose }: StepProps) {
  const t = useT();
  const [outcomes, setOutcomes] = useState<Outcome[]>();
  const form = useForm({
    initial: { without_passwords: false },
    submit: ({ without_passwords }) =>
      forAllDomains((after) => {
        const params = { path: { server }, query: { after, without_passwords } };
        return call(api.POST('/old-servers/{server}/finish', { params }), WITHOUT_REFRESH);
      }),
    onDone: (all) => (areAllDone(all) ? onClose() : setOutcomes(all)),
  });
  return (
    <Dialog title={t('old-servers-finish')} onClose={onClose}>
      <Form form={form} submit={t('old-servers-finish')} onCancel={onClose}>
        <p>{t('old-servers-finish-help')}</p>
        <Checkbox
          {...form.field('without_passwords')}
          label={t('old-servers-without-passwords')}
          help={t('old-servers-without-passwords-help')}
        />
        {outcomes && <Refusals outcomes={outcomes} />}
      </Form>
    </Dialog>
  );
}
