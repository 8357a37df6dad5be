import { isOperator, mayInAccount, type Screen } from '@/app';
import { LockKeyhole } from 'lucide-react';

export default [
  { path: '/forgot', title: 'creds-forgot-title', load: () => import('./Forgot'), public: true },
  { path: '/reset', title: 'creds-reset-title', load: () => import('./Reset'), public: true },
  { path: '/confirm', title: 'creds-confirm-title', load: () => import('./Confirm'), public: true },
  { path: '/setup', title: 'creds-setup-title', load: () => import('./Setup'), public: true },
  {
    path: '/operator/setup',
    title: 'creds-first-title',
    load: () => import('./FirstDomain'),
    allow: isOperator,
  },
  {
    path: '/operator/security',
    title: 'creds-policy-title',
    load: () => import('./Policy'),
    allow: isOperator,
    nav: { icon: LockKeyhole, group: 'access', order: 68, entry: 'nav-access' },
  },
  {
    path: '/accounts/$account/security',
    title: 'creds-security-title',
    load: () => import('./Security'),
    allow: mayInAccount(),
    nav: { icon: LockKeyhole, group: 'settings', order: 260, entry: 'nav-security' },
  },
] satisfies Screen[];
