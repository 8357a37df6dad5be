import { administers, isOperator, type Screen } from '@/app';
import { Globe, History, ListChecks, UserCog } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/dns',
    title: 'dns-title',
    load: () => import('./Dns'),
    allow: administers,
    nav: { icon: Globe, group: 'overview', order: 30 },
  },
  {
    path: '/domains/$domain/delegates',
    title: 'delegates-title',
    load: () => import('./Delegates'),
    allow: administers,
    nav: { icon: UserCog, group: 'access', order: 120, entry: 'nav-rights' },
  },
  {
    path: '/domains/$domain/audit',
    title: 'audit-title',
    load: () => import('./Audit'),
    allow: administers,
    nav: { icon: History, group: 'access', order: 140 },
  },
  {
    path: '/operator/audit',
    title: 'audit-title',
    load: () => import('./Audit'),
    allow: isOperator,
    nav: { icon: History, group: 'access', order: 140 },
  },
  {
    path: '/domains/$domain/permissions',
    title: 'permissions-title',
    load: () => import('./DomainPermissions'),
    allow: administers,
    nav: { icon: ListChecks, group: 'access', order: 125, entry: 'nav-rights' },
  },
] satisfies Screen[];
