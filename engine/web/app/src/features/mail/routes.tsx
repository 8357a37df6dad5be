import { hasWebmail, type Screen, type Slots } from '@/app';
import { loadMailMessages } from '@/i18n';
import { Mail } from 'lucide-react';

export default [
  {
    path: '/webmail',
    title: 'wm-title',
    load: async () => (await Promise.all([import('./Mail'), loadMailMessages()]))[0],
    prepare: async () => (await import('./Mail')).prepare(),
    light: true,
    allow: hasWebmail,
    nav: { icon: Mail, group: 'overview', order: -10 },
    webmail: true,
  },
] satisfies Screen[];

export const slots = { webmail: () => import('./Host') } satisfies Slots;
