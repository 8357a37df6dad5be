import { mayInDomain, type Screen } from '@/app';
import { Import } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/import',
    title: 'mail-import-title',
    load: () => import('./MailImport'),
    allow: mayInDomain('accounts'),
    nav: { icon: Import, order: 115 },
  },
] satisfies Screen[];
