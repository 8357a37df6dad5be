import { administersCustomer, type Screen } from '@/app';
import { Network } from 'lucide-react';

export default [
  {
    path: '/customers/$customer/ldap',
    title: 'ldap-title',
    load: () => import('./Ldap'),
    allow: administersCustomer,
    nav: { icon: Network, group: 'access', order: 320 },
  },
] satisfies Screen[];
