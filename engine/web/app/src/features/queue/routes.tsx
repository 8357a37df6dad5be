import { isOperator, type Screen } from '@/app';
import { Send } from 'lucide-react';

export default [
  {
    path: '/operator/queue',
    title: 'queue-title',
    load: () => import('./Queue'),
    allow: isOperator,
    nav: { icon: Send, order: 40 },
  },
] satisfies Screen[];
