import { mayInDomain, type Screen } from '@/app';
import { Import } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/migration',
    title: 'migration-title',
    load: () => import('./Migration'),
    allow: mayInDomain('accounts'),
    nav: { icon: Import, order: 115 },
  },
] satisfies Screen[];
