// Decides what needs the operator's attention.

import type { Schemas } from '@/api';

export interface Finding {
  /** The message is `dashboard-finding-ID`. */
  id: string;
  values?: Record<string, string | number>;
  /** Whether mail is affected now. */
  urgent?: boolean;
  to: string;
}

export interface Facts {
  status: Schemas['NodeStatus'];
  cluster?: Schemas['ClusterStatus'];
  activity?: Schemas['ClusterActivity'];
  queue?: Schemas['QueueSummary'];
  certificates?: Schemas['Certificate'][];
}

const HOUR_MS = 3_600_000;
const STUCK_MS = 4 * HOUR_MS;
const EXPIRING_MS = 14 * 24 * HOUR_MS;
const DISK_FREE_MIN = 0.1;
const [CLUSTER, QUEUE, CERTIFICATES] = [
  '/operator/cluster',
  '/operator/queue',
  '/operator/certificates',
];

/** Returns the urgent findings first. */
export function findings(
  { status, cluster, activity, queue, certificates = [] }: Facts,
  now = Date.now(),
): Finding[] {
  const found: Finding[] = [];
  const add = (id: string, to: string, names: (string | number)[] = [], urgent = false) => {
    const shown = names.slice(0, 3).join(', ') + (names.length > 3 ? '…' : '');
    if (names.length > 0)
      found.push({ id, to, urgent, values: { count: names.length, names: shown } });
  };
  const nodes = (...states: string[]) =>
    cluster?.nodes.filter(({ state }) => states.includes(state)).map(({ id }) => id);
  const disks = (test: (disk: Schemas['DiskSpace']) => boolean) =>
    activity?.nodes.filter(({ disk }) => disk && test(disk)).map(({ node }) => node);
  const isFull = (disk: Schemas['DiskSpace']) => disk.free_bytes < disk.min_free_bytes;
  const named = (test: (certificate: Schemas['Certificate']) => unknown) =>
    certificates.filter(test).map(({ id, names }) => names[0] ?? id);
  const commands = (isSetAside: boolean) =>
    (cluster ?? status).failed_commands
      ?.filter(({ state }) => (state === 'set-aside') === isSetAside)
      .map(({ id }) => id);

  if (!status.accepts_mail) found.push({ id: 'deferring', to: CLUSTER, urgent: true });
  add(
    'leaderless',
    CLUSTER,
    cluster?.groups.filter(({ leader }) => leader === null).map(({ group }) => group),
    true,
  );
  add('stalled', CLUSTER, commands(false), true);
  add('store', CLUSTER, nodes('failed', 'full'), true);
  add('disk-full', CLUSTER, disks(isFull), true);
  add(
    'expired',
    CERTIFICATES,
    named(({ state }) => state === 'expired'),
    true,
  );
  add('set-aside', CLUSTER, commands(true));
  add('unreachable', CLUSTER, nodes('unreachable', 'dead'));
  add(
    'disk-low',
    CLUSTER,
    disks((disk) => !isFull(disk) && disk.free_bytes < DISK_FREE_MIN * disk.total_bytes),
  );
  const versions = [...new Set(activity?.nodes.map(({ version }) => version))];
  if (versions.length > 1) add('versions', CLUSTER, versions);
  add(
    'stuck',
    QUEUE,
    queue?.destinations
      .filter(({ oldest_ms }) => now - oldest_ms > STUCK_MS)
      .map(({ name }) => name),
  );
  if (status.held_accounts > 0)
    found.push({ id: 'held', to: `${QUEUE}?tab=busiest`, values: { count: status.held_accounts } });
  add(
    'renewal',
    CERTIFICATES,
    named(({ state, error }) => state === 'failed' || (state === 'valid' && error)),
  );
  add(
    'expiring',
    CERTIFICATES,
    named(
      ({ state, error, source, expires_ms }) =>
        state === 'valid' &&
        !error &&
        source !== 'acme' &&
        expires_ms &&
        expires_ms - now < EXPIRING_MS,
    ),
  );
  return found;
}
