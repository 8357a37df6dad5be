import { hasMailbox, type Screen, type Slots } from '@/app';
import { Mail } from 'lucide-react';

export default [
  {
    path: '/webmail',
    title: 'wm-title',
    load: () => import('./Mail'),
    allow: hasMailbox,
    nav: { icon: Mail, order: -10 },
    webmail: true,
  },
] satisfies Screen[];

export const slots = { webmail: () => import('./Host') } satisfies Slots;
