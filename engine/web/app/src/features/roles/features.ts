// The features that a plan can leave out. Some are also permissions of accounts.

import type { Schemas } from '@/api';

/** The features that apply to administrators too. */
export const PROTOCOLS = [
  'webmail',
  'submission',
  'imap',
  'pop3',
  'jmap',
  'dav',
  'managesieve',
] as const;

/** The features on which only the plan decides. */
const OF_PLAN: Schemas['Feature'][] = [
  'team-mailboxes',
  'rooms',
  'retention',
  'legal-hold',
  'journal',
];

export const FEATURES: Schemas['Feature'][] = [...PROTOCOLS, 'forward-outside', ...OF_PLAN];

/** The message that names a feature. */
export const featureLabel = (name: Schemas['Feature']) =>
  OF_PLAN.includes(name) ? `feature-${name}` : `permission-${name}`;
