import { isOperator, type Screen } from '@/app';
import { Server } from 'lucide-react';

export default [
  {
    path: '/operator/cluster',
    title: 'cluster-title',
    load: () => import('./Cluster'),
    allow: isOperator,
    nav: { icon: Server, group: 'server', order: 30, entry: 'cluster-title' },
  },
] satisfies Screen[];
