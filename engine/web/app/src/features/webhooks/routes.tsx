import { isOperator, isReseller, type Screen } from '@/app';
import { Webhook } from 'lucide-react';

const load = () => import('./Webhooks');

export default [
  {
    path: '/operator/webhooks',
    title: 'webhooks-title',
    load,
    allow: isOperator,
    nav: { icon: Webhook, group: 'customers', order: 320, entry: 'nav-provider' },
  },
  {
    path: '/webhooks',
    title: 'webhooks-title',
    load,
    allow: isReseller,
    nav: { icon: Webhook, group: 'overview', order: 310 },
  },
] satisfies Screen[];
