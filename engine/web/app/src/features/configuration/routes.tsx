import { isOperator, type Screen } from '@/app';
import { SlidersHorizontal } from 'lucide-react';

const nav = { icon: SlidersHorizontal, group: 'server', entry: 'nav-configuration' } as const;
const setUp = (name: 'Acme' | 'Antivirus' | 'Relay' | 'DnsUpdate') => async () => ({
  default: (await import('./services'))[name],
});

export default [
  {
    path: '/operator/configuration',
    title: 'configuration-title',
    load: () => import('./AllSettings'),
    allow: isOperator,
    nav: { ...nav, order: 40 },
  },
  {
    path: '/operator/configuration/acme',
    title: 'configuration-acme',
    load: setUp('Acme'),
    allow: isOperator,
    nav: { ...nav, order: 41 },
  },
  {
    path: '/operator/configuration/backup',
    title: 'configuration-backup',
    load: () => import('./Backup'),
    allow: isOperator,
    nav: { ...nav, order: 42 },
  },
  {
    path: '/operator/configuration/antivirus',
    title: 'configuration-antivirus',
    load: setUp('Antivirus'),
    allow: isOperator,
    nav: { ...nav, order: 43 },
  },
  {
    path: '/operator/configuration/relay',
    title: 'configuration-relay',
    load: setUp('Relay'),
    allow: isOperator,
    nav: { ...nav, order: 44 },
  },
  {
    path: '/operator/configuration/dns-update',
    title: 'configuration-dns-update',
    load: setUp('DnsUpdate'),
    allow: isOperator,
    nav: { ...nav, order: 45 },
  },
  {
    path: '/operator/configuration/history',
    title: 'configuration-history',
    load: () => import('./History'),
    allow: isOperator,
    nav: { ...nav, order: 46 },
  },
] satisfies Screen[];
