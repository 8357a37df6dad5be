import { hasAddress, isOperator, mayInAccount, type Screen } from '@/app';
import { DatabaseBackup } from 'lucide-react';

export default [
  {
    path: '/operator/backups',
    title: 'backups-title',
    load: () => import('./Backups'),
    allow: isOperator,
    nav: { icon: DatabaseBackup, order: 65 },
  },
  {
    path: '/accounts/$account/backups',
    title: 'backups-title',
    load: () => import('./AccountBackups'),
    allow: mayInAccount(),
    nav: { icon: DatabaseBackup, order: 283, show: hasAddress },
  },
] satisfies Screen[];
