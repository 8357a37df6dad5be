import { hasMailbox, type Screen } from '@/app';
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
