import { administers, hasAddress, isOperator, mayInMailbox, mayInDomain, type Screen } from '@/app';
import { ChartColumn, MailSearch, ShieldAlert, ShieldCheck } from 'lucide-react';

const policy = () => import('./Policy');
const quarantine = () => import('./Quarantine');
const log = () => import('./Log');
const statistics = () => import('./Statistics');

/** The right to the accounts includes their own screens. */
const inAccount =
  (right: 'filter' | 'quarantine'): Screen['allow'] =>
  (access, params) =>
    mayInMailbox()(access, params) || mayInMailbox(right)(access, params);

export default [
  {
    path: '/domains/$domain/filter',
    title: 'filter-title',
    load: policy,
    allow: mayInDomain('filter'),
    nav: { icon: ShieldCheck, group: 'mail', order: 80, entry: 'nav-spam' },
  },
  {
    path: '/domains/$domain/quarantine',
    title: 'quarantine-title',
    load: quarantine,
    allow: mayInDomain('quarantine'),
    nav: { icon: ShieldAlert, group: 'mail', order: 90, entry: 'nav-spam' },
  },
  {
    path: '/domains/$domain/log',
    title: 'log-title',
    load: log,
    allow: mayInDomain('log'),
    nav: { icon: MailSearch, group: 'mail', order: 100, entry: 'nav-log' },
  },
  {
    path: '/domains/$domain/statistics',
    title: 'statistics-title',
    load: statistics,
    allow: administers,
    nav: { icon: ChartColumn, group: 'mail', order: 110, entry: 'nav-log' },
  },
  {
    path: '/accounts/$account/spam',
    title: 'filter-account-title',
    load: policy,
    allow: inAccount('filter'),
    nav: { icon: ShieldCheck, group: 'mail', order: 240, entry: 'nav-spam', show: hasAddress },
  },
  {
    path: '/accounts/$account/quarantine',
    title: 'quarantine-title',
    load: quarantine,
    allow: inAccount('quarantine'),
    nav: { icon: ShieldAlert, group: 'mail', order: 250, entry: 'nav-spam', show: hasAddress },
  },
  {
    path: '/accounts/$account/log',
    title: 'log-account-title',
    load: log,
    allow: mayInMailbox(),
    nav: { icon: MailSearch, group: 'mail', order: 255, show: hasAddress },
  },
  {
    path: '/operator/log',
    title: 'log-title',
    load: log,
    allow: isOperator,
    nav: { icon: MailSearch, group: 'mail', order: 43, entry: 'nav-log' },
  },
  {
    path: '/operator/statistics',
    title: 'statistics-title',
    load: statistics,
    allow: isOperator,
    nav: { icon: ChartColumn, group: 'mail', order: 46, entry: 'nav-log' },
  },
  {
    path: '/operator/filter',
    title: 'filter-title',
    load: policy,
    allow: isOperator,
    nav: { icon: ShieldCheck, group: 'mail', order: 50 },
  },
] satisfies Screen[];
