import { administers, isOperator, mayInDomain, type Screen } from '@/app';
import { ArchiveRestore, Globe, LayoutDashboard, Package, Settings } from 'lucide-react';

export default [
  {
    path: '/domains',
    title: 'domains-title',
    load: () => import('./Domains'),
    light: true,
    allow: mayInDomain(),
    nav: { icon: Globe, group: 'overview', order: 10 },
  },
  {
    path: '/domains/$domain',
    title: 'domains-overview',
    crumb: ({ domain }) => domain ?? '',
    load: () => import('./Overview'),
    allow: mayInDomain(),
    nav: { icon: LayoutDashboard, group: 'overview', order: 10 },
  },
  {
    path: '/domains/$domain/settings',
    title: 'domains-settings',
    load: () => import('./Settings'),
    allow: administers,
    nav: { icon: Settings, group: 'overview', order: 20 },
  },
  {
    path: '/operator/plans',
    title: 'plans-title',
    load: () => import('./Plans'),
    allow: isOperator,
    nav: { icon: Package, group: 'customers', order: 20 },
  },
  {
    path: '/operator/deleted',
    title: 'deleted-title',
    load: () => import('./Deleted'),
    allow: isOperator,
    nav: { icon: ArchiveRestore, group: 'server', order: 66, entry: 'nav-backups' },
  },
] satisfies Screen[];
