import { administers, administersCustomer, hasAddress, mayInDomain, type Screen } from '@/app';
import { CalendarClock } from 'lucide-react';

const rules = { title: 'retention-title', load: () => import('./Rules') };
const nav = { icon: CalendarClock, group: 'settings', entry: 'nav-retention' } as const;

export default [
  {
    ...rules,
    path: '/customers/$customer/retention',
    allow: administersCustomer,
    nav: { ...nav, order: 290 },
  },
  {
    ...rules,
    path: '/domains/$domain/retention',
    allow: administers,
    nav: { ...nav, group: 'mail', order: 116 },
  },
  {
    ...rules,
    path: '/accounts/$account/retention',
    allow: administers,
    nav: { ...nav, order: 285, show: hasAddress },
  },
  {
    title: 'journal-title',
    load: () => import('./Journal'),
    path: '/domains/$domain/journal',
    allow: (access, params) => access.role !== 'support' && mayInDomain('journal')(access, params),
    nav: { ...nav, group: 'mail', order: 118 },
  },
  {
    path: '/domains/$domain/legal-holds',
    title: 'legal-hold-title',
    load: () => import('./LegalHolds'),
    allow: mayInDomain('legal-hold'),
    nav: { ...nav, group: 'mail', order: 117 },
  },
  {
    path: '/domains/$domain/legal-holds/$held',
    title: 'legal-hold-mail',
    load: () => import('./LegalHoldMail'),
    allow: mayInDomain('legal-hold'),
    crumb: ({ held }) => held,
  },
] satisfies Screen[];
