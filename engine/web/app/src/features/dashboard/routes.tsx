import { isOperator, type Screen } from '@/app';
import { Gauge, Timer } from 'lucide-react';

export default [
  {
    path: '/operator',
    title: 'dashboard-title',
    load: () => import('./Dashboard'),
    allow: isOperator,
    light: true,
    nav: { icon: Gauge, group: 'overview', order: 5 },
  },
  {
    path: '/operator/jobs',
    title: 'jobs-title',
    load: () => import('./Jobs'),
    allow: isOperator,
    nav: { icon: Timer, group: 'server', order: 31, entry: 'cluster-title' },
  },
] satisfies Screen[];
