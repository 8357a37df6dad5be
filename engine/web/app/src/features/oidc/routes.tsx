import { administersCustomer, isOperator, type Screen } from '@/app';
import { LogIn } from 'lucide-react';

const screen = { title: 'oidc-title', load: () => import('./Provider') };

export default [
  {
    path: '/sign-in/oidc/$provider',
    title: 'oidc-title',
    public: true,
    load: () => import('./Callback'),
  },
  {
    ...screen,
    path: '/operator/single-sign-on',
    allow: isOperator,
    nav: { icon: LogIn, group: 'access', order: 69, entry: 'nav-access' },
  },
  {
    ...screen,
    path: '/customers/$customer/single-sign-on',
    allow: administersCustomer,
    nav: { icon: LogIn, group: 'access', order: 200 },
  },
] satisfies Screen[];
