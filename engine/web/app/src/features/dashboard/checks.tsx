// Shows the health checks of the server or of a domain. The server judges; this only translates.

import type { Schemas } from '@/api';
import { translateOr, useT, type Translate } from '@/i18n';
import { Alert, Button, Card, Muted, Stack } from '@/ui';
import { Circle, CircleCheck, CircleHelp } from 'lucide-react';
import './dashboard.css';

export type Check = Schemas['HealthCheck'];

const TONES = { notice: 'info', warning: 'warning', critical: 'danger' } as const;
const ICONS = { passed: CircleCheck, unknown: CircleHelp, failed: Circle };

export const hasFailed = ({ status }: Check) => status === 'failed';

/** A check that this page does not know, during an upgrade, stays in the server's words. */
function words(t: Translate, check: Check, suffix = '') {
  const id = `health-${check.code}${suffix}`;
  const names = check.names.join(', ') + (check.count > check.names.length ? '…' : '');
  const text = t(id, { count: check.count, names });
  return text === id ? check.message : text;
}

function Finding({ check }: { check: Check }) {
  const t = useT();
  return (
    <>
      <div>{words(t, check, '-failed')}</div>
      {check.detail && (
        <div className="muted" lang="en">
          {check.detail}
        </div>
      )}
    </>
  );
}

interface Props {
  checks: Check[];
  /** Whether the viewer may open the page of a remedy. */
  mayOpen?: (check: Check) => boolean;
}

function Checklist({ checks, mayOpen }: Props) {
  const t = useT();
  return (
    <ul className="checklist">
      {checks.map((check) => {
        const Icon = ICONS[check.status];
        return (
          <li key={check.code} className={check.status}>
            <Icon role="img" aria-label={t(`health-is-${check.status}`)} />
            <div>
              {hasFailed(check) ? (
                <>
                  <strong>{translateOr(`health-${check.code}-step`, '')}</strong>
                  <Finding check={check} />
                </>
              ) : (
                words(t, check)
              )}{' '}
              {check.status === 'unknown' && <Muted>({t('health-is-unknown')})</Muted>}
            </div>
            {hasFailed(check) && (mayOpen?.(check) ?? true) && (
              <Button small to={check.remedy}>
                {t('health-set-up')}
              </Button>
            )}
          </li>
        );
      })}
    </ul>
  );
}

/** The findings, the checklist while a step of the set-up is open, and the other checks folded. */
export function Checks({ checks, mayOpen }: Props) {
  const t = useT();
  const isNew = checks.some((check) => check.setup && hasFailed(check));
  const steps = checks.filter((check) => isNew && check.setup);
  const others = checks.filter((check) => !steps.includes(check));
  const rest = others.filter((check) => !hasFailed(check));
  const passed = (list: Check[]) => list.filter(({ status }) => status === 'passed').length;
  const unknown = rest.length - passed(rest);
  return (
    <Stack>
      {others.filter(hasFailed).map((check) => (
        <Alert
          key={check.code}
          tone={TONES[check.severity]}
          action={
            (mayOpen?.(check) ?? true) && (
              <Button small to={check.remedy}>
                {t('health-look')}
              </Button>
            )
          }
        >
          <Finding check={check} />
        </Alert>
      ))}
      {isNew && (
        <Card
          title={t('health-checklist')}
          description={t('health-checklist-done', { done: passed(steps), total: steps.length })}
        >
          <Checklist checks={steps} mayOpen={mayOpen} />
        </Card>
      )}
      {rest.length > 0 && (
        <details className="checks-rest">
          <summary>
            {t('health-passed', { count: passed(rest) })}{' '}
            {unknown > 0 && t('health-unknown', { count: unknown })}
          </summary>
          <Checklist checks={rest} />
        </details>
      )}
    </Stack>
  );
}
