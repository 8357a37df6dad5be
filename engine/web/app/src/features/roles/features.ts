// The features that a plan can leave out. Each is also a permission, with the message `permission-NAME`.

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

export const FEATURES: Schemas['Feature'][] = [...PROTOCOLS, 'forward-outside'];
