import { administers, type Screen } from '@/app';
import { ArrowRightLeft } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/migration',
    title: 'migration-title',
    load: () => import('./Migration'),
    allow: administers,
    nav: { icon: ArrowRightLeft, order: 114 },
  },
] satisfies Screen[];
