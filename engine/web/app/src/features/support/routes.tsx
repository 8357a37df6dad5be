import { type Screen, hasAddress, isOperator, mayInAccount, mayInDomain } from '@/app';
import { LifeBuoy, MailCheck } from 'lucide-react';

const nav = { icon: LifeBuoy, order: 300 };

export default [
  {
    path: '/accounts/$account/support',
    title: 'support-title',
    load: () => import('./AccountTickets'),
    allow: mayInAccount('tickets'),
    nav: { ...nav, show: hasAddress },
  },
  {
    path: '/domains/$domain/tickets',
    title: 'support-tickets',
    load: () => import('./DomainTickets'),
    allow: mayInDomain('tickets'),
    nav,
  },
  {
    path: '/operator/tickets',
    title: 'support-tickets',
    load: () => import('./ProviderTickets'),
    allow: isOperator,
    nav,
  },
  {
    path: '/operator/service-mail',
    title: 'support-mail',
    load: () => import('./ServiceMail'),
    allow: isOperator,
    nav: { icon: MailCheck, order: 310 },
  },
  { path: '/tickets/$number', title: 'support-ticket', load: () => import('./Ticket') },
] satisfies Screen[];
