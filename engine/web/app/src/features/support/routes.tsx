import { type Screen, hasAddress, isOperator, mayInAccount, mayInDomain } from '@/app';
import { LifeBuoy, MailCheck } from 'lucide-react';

const nav = { icon: LifeBuoy, order: 300 };

export default [
  {
    path: '/accounts/$account/support',
    title: 'support-title',
    load: () => import('./AccountTickets'),
    allow: mayInAccount('tickets'),
    nav: { ...nav, group: 'settings', show: hasAddress },
  },
  {
    path: '/domains/$domain/tickets',
    title: 'support-tickets',
    load: () => import('./DomainTickets'),
    allow: mayInDomain('tickets'),
    nav: { ...nav, group: 'people' },
  },
  {
    path: '/operator/tickets',
    title: 'support-tickets',
    load: () => import('./ProviderTickets'),
    allow: isOperator,
    nav: { ...nav, group: 'customers' },
  },
  {
    path: '/operator/service-mail',
    title: 'support-mail',
    load: () => import('./ServiceMail'),
    allow: isOperator,
    nav: { icon: MailCheck, group: 'customers', order: 310, entry: 'nav-provider' },
  },
  { path: '/tickets/$number', title: 'support-ticket', load: () => import('./Ticket') },
] satisfies Screen[];
