// The progress of a move, and the steps that can follow.

import { api, call } from '@/api';
import { useSearchParam } from '@/app';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Card, confirm, Details, Grid, Muted, Row, Stack } from '@/ui';
import { Pause, Play } from 'lucide-react';
import { useState } from 'react';
import { runCheck, useCheck } from './Check';
import { Bar, Counts } from './Counts';
import { ofServer, sum, type Progress } from './shared';
import { stageOf, type Stage } from './stage';
import { FinishDialog, LoadDialog, ProxyDialog, StartDialog } from './steps';

const DIALOGS = { proxy: ProxyDialog, start: StartDialog, load: LoadDialog, finish: FinishDialog };
const ACTIVE_SHOWN_MAX = 8;
const UNFINISHED = ['preparing', 'migrating', 'finishing'] as const;

/** Whether accounts remain that the waves can take only after a login or an import. */
const isWaiting = ({ phase, left, waiting }: Progress) =>
  phase === 'moving' && left === 0 && waiting > 0;
const isComplete = ({ counts }: Progress) => counts.moved === sum(counts);

/** The end of the name of the message that says what to do next. */
function adviceOf(progress: Progress, stage: Stage) {
  if (isWaiting(progress)) return 'waiting';
  if ((stage === 'ended' || stage === 'proxying') && isComplete(progress)) return 'complete';
  return stage;
}

export function ServerProgress({ progress }: { progress: Progress }) {
  const t = useT();
  const f = useFormat();
  const [tab, setTab] = useSearchParam('tab');
  const { domains, counts, phase, attention, seconds_left } = progress;
  const stage = stageOf(domains, phase);
  const advice = t(`old-servers-advice-${adviceOf(progress, stage)}`);
  const timeLeft =
    seconds_left == null
      ? t('old-servers-time-unknown')
      : t('old-servers-time-left', { time: f.duration(Math.max(1, seconds_left)) });
  const states = UNFINISHED.filter((state) => domains[state] > 0);
  return (
    <Card title={t('old-servers-progress')} description={advice}>
      {stage !== 'empty' && (
        <>
          <Grid>
            {sum(counts) > 0 && (
              <Stack>
                <Counts
                  counts={counts}
                  note={stage === 'moving' && !isWaiting(progress) && timeLeft}
                />
              </Stack>
            )}
            <Stack>
              <Bar label={t('old-servers-domains-live')} done={domains.live} total={sum(domains)} />
              {states.length > 0 && (
                <Details
                  items={states.map((state) => [
                    t(`old-servers-state-${state}`),
                    f.number(domains[state]),
                  ])}
                />
              )}
            </Stack>
          </Grid>
          <Active progress={progress} />
          {attention > 0 && tab !== 'attention' && (
            <Alert
              tone="warning"
              action={
                <Button small onPress={() => setTab('attention')}>
                  {t('old-servers-attention-show')}
                </Button>
              }
            >
              {t('old-servers-attention-count', { count: attention })}
            </Alert>
          )}
          <Steps progress={progress} stage={stage} />
        </>
      )}
    </Card>
  );
}

function Active({ progress: { phase, wave, parallel, active } }: { progress: Progress }) {
  const t = useT();
  const f = useFormat();
  if (phase !== 'moving' && active.length === 0) return null;
  return (
    <details>
      <summary>{t('old-servers-active', { wave, parallel, count: active.length })}</summary>
      <ul className="move-list">
        {active.slice(0, ACTIVE_SHOWN_MAX).map(({ address, phase, done, total }) => (
          <li key={address}>
            {address}{' '}
            <Muted>
              {t(`migration-phase-${phase}`)} ·{' '}
              {t('used-of', { used: f.number(done), total: f.number(total) })}
            </Muted>
          </li>
        ))}
        {active.length > ACTIVE_SHOWN_MAX && (
          <li>{t('accounts-more', { count: active.length - ACTIVE_SHOWN_MAX })}</li>
        )}
      </ul>
    </details>
  );
}

function Steps({ progress, stage }: { progress: Progress; stage: Stage }) {
  const t = useT();
  const [, setTab] = useSearchParam('tab');
  const [opened, open] = useState<keyof typeof DIALOGS>();
  const { server, domains, counts } = progress;
  const hasPassed = useCheck(server).data?.state === 'passed';
  const Opened = opened && DIALOGS[opened];
  const isUnderWay = stage === 'moving' || stage === 'paused';
  const mayStart =
    domains.preparing === 0 && !isComplete(progress) && (!isUnderWay || counts.failed > 0);
  const check = async () => {
    await runCheck(server);
    setTab('check');
  };
  const pause = (paused: boolean) =>
    call(api.PATCH('/old-servers/{server}/move', { ...ofServer(server), body: { paused } }));
  const cancel = async () => {
    const action = t('migration-cancel');
    const question = {
      title: action,
      action,
      body: t('old-servers-cancel-help'),
      cancel: t('close'),
    };
    if (await confirm(question))
      await call(api.DELETE('/old-servers/{server}/move', ofServer(server)));
  };
  const emphasis = (isNext: boolean) => (isNext ? 'primary' : 'secondary');
  return (
    <>
      {stage !== 'finished' && (
        <Row>
          {stage === 'preparing' && (
            <>
              <Button variant={emphasis(!hasPassed)} onPress={check}>
                {t('old-servers-check-run')}
              </Button>
              <Button variant={emphasis(hasPassed)} onPress={() => open('proxy')}>
                {t('old-servers-proxy')}
              </Button>
            </>
          )}
          {stage === 'moving' && (
            <Button icon={Pause} onPress={() => pause(true)}>
              {t('old-servers-pause')}
            </Button>
          )}
          {stage === 'paused' && (
            <Button variant="primary" icon={Play} onPress={() => pause(false)}>
              {t('old-servers-resume')}
            </Button>
          )}
          {mayStart && (
            <Button variant={emphasis(!isUnderWay)} onPress={() => open('start')}>
              {t(stage === 'proxying' ? 'old-servers-start' : 'old-servers-retry')}
            </Button>
          )}
          {isUnderWay && (
            <>
              <Button onPress={() => open('load')}>{t('old-servers-load')}</Button>
              <Button onPress={cancel}>{t('migration-cancel')}</Button>
            </>
          )}
          {domains.migrating > 0 &&
            (stage === 'ended' || isComplete(progress) || isWaiting(progress)) && (
              <Button variant={emphasis(isComplete(progress))} onPress={() => open('finish')}>
                {t('old-servers-finish')}
              </Button>
            )}
        </Row>
      )}
      {Opened && <Opened progress={progress} onClose={() => open(undefined)} />}
    </>
  );
}
