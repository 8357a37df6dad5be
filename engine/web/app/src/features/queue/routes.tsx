import { isOperator, type Screen } from '@/app';
import { Send } from 'lucide-react';

export default [
  {
    path: '/operator/queue',
    title: 'queue-title',
    load: () => import('./Queue'),
    allow: isOperator,
    nav: { icon: Send, group: 'mail', order: 40 },
  },
] satisfies Screen[];
