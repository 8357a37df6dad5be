import { hasAddress, isOwner, type Screen } from '@/app';
import { History } from 'lucide-react';

export default [
  {
    path: '/accounts/$account/restore',
    title: 'past-title',
    load: () => import('./Restore'),
    allow: isOwner,
    nav: { icon: History, order: 282, show: hasAddress },
  },
] satisfies Screen[];
