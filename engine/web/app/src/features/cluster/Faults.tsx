import type { Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, type Tone } from '@/ui';

type Fault = Schemas['NodeFault'];

const TONES: Record<Fault['kind'], Tone> = {
  'slow-disk': 'danger',
  'wrong-clock': 'danger',
  'broken-link': 'warning',
  stopping: 'info',
};

/** Names each disk, link and clock that has a fault. */
export function Faults({ faults }: { faults: Fault[] }) {
  const t = useT();
  const f = useFormat();
  const help = (fault: Fault) => {
    switch (fault.kind) {
      case 'slow-disk':
        return t('cluster-fault-slow-disk-help', {
          place: fault.data_directory ?? t('cluster-fault-data-directory'),
          seconds: f.number((fault.latency_ms ?? 0) / 1000),
        });
      case 'broken-link':
        return t('cluster-fault-broken-link-help', { address: fault.address ?? '' });
      case 'wrong-clock': {
        const seconds = (fault.offset_ms ?? 0) / 1000;
        const time = f.duration(Math.abs(seconds));
        return t(`cluster-fault-clock-${seconds > 0 ? 'ahead' : 'behind'}`, { time });
      }
      case 'stopping':
        return undefined;
    }
  };
  return faults.map((fault) => (
    <Alert
      key={`${fault.kind} ${fault.node}`}
      tone={TONES[fault.kind]}
      title={t(`cluster-fault-${fault.kind}`, {
        node: fault.node,
        count: fault.callers.length,
        callers: f.list(fault.callers.map(String)),
      })}
    >
      {help(fault)}
    </Alert>
  ));
}
