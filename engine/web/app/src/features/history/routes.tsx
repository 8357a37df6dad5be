import { hasAddress, isMember, isOwner, type Screen } from '@/app';
import { History } from 'lucide-react';

export default [
  {
    path: '/accounts/$account/restore',
    title: 'past-title',
    load: () => import('./Restore'),
    allow: (access, params) => isOwner(access, params) || isMember(access, params),
    nav: { icon: History, group: 'settings', order: 282, entry: 'nav-storage', show: hasAddress },
  },
] satisfies Screen[];
