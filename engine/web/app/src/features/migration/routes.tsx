import { administers, type Screen } from '@/app';
import { ArrowRightLeft } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/migration',
    title: 'migration-title',
    load: () => import('./Migration'),
    allow: administers,
    nav: { icon: ArrowRightLeft, group: 'people', order: 114, entry: 'migration-title' },
  },
] satisfies Screen[];
