import { hasAddress, isOperator, mayInMailbox, type Screen } from '@/app';
import { DatabaseBackup } from 'lucide-react';

export default [
  {
    path: '/operator/backups',
    title: 'backups-title',
    load: () => import('./Backups'),
    allow: isOperator,
    nav: { icon: DatabaseBackup, group: 'server', order: 65, entry: 'nav-backups' },
  },
  {
    path: '/accounts/$account/backups',
    title: 'backups-title',
    load: () => import('./AccountBackups'),
    allow: mayInMailbox(),
    nav: {
      icon: DatabaseBackup,
      group: 'settings',
      order: 283,
      entry: 'nav-storage',
      show: hasAddress,
    },
  },
] satisfies Screen[];
