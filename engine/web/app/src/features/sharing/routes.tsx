import { hasAddress, mayInAccount, type Screen } from '@/app';
import { Users } from 'lucide-react';

export default [
  {
    path: '/accounts/$account/sharing',
    title: 'share-title',
    load: () => import('./Sharing'),
    allow: mayInAccount(),
    nav: { icon: Users, group: 'settings', order: 275, entry: 'nav-security', show: hasAddress },
  },
] satisfies Screen[];
