import { administersCustomer, isReseller, soleCustomer, type Screen } from '@/app';
import { Building2, Trash2 } from 'lucide-react';

export default [
  {
    path: '/customers',
    title: 'customers-title',
    load: () => import('./Customers'),
    allow: administersCustomer,
    nav: { icon: Building2, group: 'overview', order: 19, show: (access) => !soleCustomer(access) },
  },
  {
    path: '/customers/$customer',
    title: 'domains-overview',
    crumb: ({ customer }) => customer ?? '',
    load: () => import('./Customer'),
    allow: administersCustomer,
    nav: { icon: Building2, group: 'overview', order: 0 },
  },
  {
    path: '/deleted-domains',
    title: 'customers-deleted',
    load: () => import('./Deleted'),
    allow: isReseller,
    nav: { icon: Trash2, group: 'overview', order: 300 },
  },
] satisfies Screen[];
