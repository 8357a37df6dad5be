import { hasAddress, mayInDomain, type Screen } from '@/app';
import { Users } from 'lucide-react';

const allow = mayInDomain('accounts');

export default [
  {
    path: '/domains/$domain/accounts',
    title: 'accounts-title',
    load: () => import('./Accounts'),
    allow,
    nav: { icon: Users, group: 'people', order: 40 },
  },
  {
    path: '/domains/$domain/accounts/import',
    title: 'import-title',
    load: () => import('./Import'),
    allow,
  },
  { path: '/domains/$domain/accounts/$account', title: 'account', load: () => import('./Moved') },
  {
    path: '/accounts/$account/administration',
    title: 'accounts-administration',
    load: () => import('./Account'),
    allow,
    nav: { icon: Users, group: 'overview', order: 5, entry: 'own-home', show: hasAddress },
  },
] satisfies Screen[];
