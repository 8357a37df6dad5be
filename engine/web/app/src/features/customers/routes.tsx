import { isOperator, type Screen } from '@/app';
import { Building2 } from 'lucide-react';

export default [
  {
    path: '/operator/customers',
    title: 'customers-title',
    load: () => import('./Customers'),
    allow: isOperator,
    nav: { icon: Building2, order: 19 },
  },
  {
    path: '/operator/customers/$customer',
    title: 'customers-customer',
    crumb: ({ customer }) => customer ?? '',
    load: () => import('./Customer'),
    allow: isOperator,
  },
] satisfies Screen[];
