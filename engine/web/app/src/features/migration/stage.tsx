// Where the move of an old server stands, from the states of its domains and the phase of its waves.

import type { Schemas } from '@/api';
import { useT } from '@/i18n';
import { Badge, type Tone } from '@/ui';

const TONES = {
  empty: 'neutral',
  preparing: 'neutral',
  proxying: 'info',
  moving: 'info',
  paused: 'warning',
  ended: 'info',
  finishing: 'info',
  finished: 'success',
} satisfies Record<string, Tone>;

export type Stage = keyof typeof TONES;

export function stageOf(
  domains: Partial<Schemas['DomainCounts']>,
  waves: Schemas['WavesPhase'],
): Stage {
  const { preparing = 0, migrating = 0, finishing = 0, live = 0 } = domains;
  if (preparing + migrating + finishing === 0) return live > 0 ? 'finished' : 'empty';
  if (waves === 'moving' || waves === 'paused') return waves;
  if (finishing > 0) return 'finishing';
  if (preparing > 0) return 'preparing';
  return waves === 'ended' ? 'ended' : 'proxying';
}

export function StageBadge({ stage }: { stage: Stage }) {
  const t = useT();
  return <Badge tone={TONES[stage]}>{t(`old-servers-stage-${stage}`)}</Badge>;
}
