import type { Schemas } from '@/api';
import { path } from '@/app';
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

export type Server = Schemas['OldServer'];
export type Progress = Schemas['OldServerProgress'];

export const SERVICES = ['imap', 'pop3', 'submission'] as const;
export const DEFAULT_LOGIN_FORMAT = '{local}@{domain}';

/** The lists of an old server walk through all its domains, so they are read less often. */
export const REFRESH_LIST = { refetchInterval: 5000 };

export const SERVERS_PAGE = '/operator/old-servers';
export const serverPage = (name: string) => path`/operator/old-servers/${name}`;
export const domainPage = (domain: string) => path`/domains/${domain}/migration`;
export const ofServer = (server: string) => ({ params: { path: { server } } });

export const sum = (counts: Record<string, number>) =>
  Object.values(counts).reduce((total, count) => total + count, 0);
