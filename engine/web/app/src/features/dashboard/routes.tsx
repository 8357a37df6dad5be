import { isOperator, type Screen } from '@/app';
import { Gauge } from 'lucide-react';

export default [
  {
    path: '/operator',
    title: 'dashboard-title',
    load: () => import('./Dashboard'),
    allow: isOperator,
    light: true,
    nav: { icon: Gauge, order: 10 },
  },
] satisfies Screen[];
