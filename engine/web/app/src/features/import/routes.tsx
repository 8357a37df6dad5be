import { mayInDomain, type Screen } from '@/app';
import { Import } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/import',
    title: 'mail-import-title',
    load: () => import('./MailImport'),
    allow: mayInDomain('accounts'),
    nav: { icon: Import, group: 'people', order: 115, entry: 'migration-title' },
  },
] satisfies Screen[];
