import { hasAddress, mayInAccount, type Screen } from '@/app';
import { Users } from 'lucide-react';

export default [
  {
    path: '/accounts/$account/sharing',
    title: 'share-title',
    load: () => import('./Sharing'),
    allow: mayInAccount(),
    nav: { icon: Users, order: 275, show: hasAddress },
  },
] satisfies Screen[];
