import type { Schemas } from '@/api';
import type { Tone } from '@/ui';

export const REFRESH = { refetchInterval: 2000 };

export const TONES: Record<Schemas['MigrationPhase'], Tone> = {
  unmoved: 'neutral',
  queued: 'neutral',
  copying: 'info',
  switching: 'info',
  moved: 'success',
  failed: 'danger',
};
export const PHASES = Object.keys(TONES) as Schemas['MigrationPhase'][];

export interface PartProps {
  status: Schemas['DomainMigration'];
  /** False if the old server is reserved for operators, and the user is none. */
  mayChange: boolean;
}
