import { administers, isOperator, type Screen } from '@/app';
import { ArrowRightLeft } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/migration',
    title: 'migration-title',
    load: () => import('./Migration'),
    allow: administers,
    nav: { icon: ArrowRightLeft, group: 'people', order: 114, entry: 'migration-title' },
  },
  {
    path: '/operator/old-servers',
    title: 'old-servers-title',
    load: () => import('./Servers'),
    allow: isOperator,
    nav: { icon: ArrowRightLeft, group: 'customers', order: 30 },
  },
  {
    path: '/operator/old-servers/$server',
    title: 'old-servers-title',
    crumb: ({ server }) => server ?? '',
    load: () => import('./Server'),
    allow: isOperator,
  },
] satisfies Screen[];
