import { mayInDomain, type Screen } from '@/app';
import { Users } from 'lucide-react';

const allow = mayInDomain('accounts');

export default [
  {
    path: '/domains/$domain/accounts',
    title: 'accounts-title',
    load: () => import('./Accounts'),
    allow,
    nav: { icon: Users, order: 40 },
  },
  {
    path: '/domains/$domain/accounts/import',
    title: 'import-title',
    load: () => import('./Import'),
    allow,
  },
  {
    path: '/domains/$domain/accounts/$account',
    title: 'account',
    load: () => import('./Account'),
    allow,
  },
] satisfies Screen[];
