import { isOperator, mayInDomain, type Screen, type Slots } from '@/app';
import { KeySquare, UserLock } from 'lucide-react';

export default [
  { path: '/sign-in', title: 'sign-in-title', public: true, load: () => import('./SignIn') },
  {
    path: '/sign-in/link',
    title: 'sign-in-title',
    public: true,
    load: () => import('./SignInLink'),
  },
  {
    path: '/operator/access',
    title: 'access-title',
    load: () => import('./Access'),
    allow: isOperator,
    nav: { icon: UserLock, group: 'access', order: 60, entry: 'nav-access' },
  },
  {
    path: '/api-tokens',
    title: 'tokens-title',
    load: () => import('./Tokens'),
    allow: mayInDomain(),
    nav: { icon: KeySquare, group: 'overview', order: 310, show: (access) => !access.operator },
  },
] satisfies Screen[];

export const slots = {
  userMenu: () => import('./SwitchItems'),
  signInAgain: () => import('./SignInAgain'),
} satisfies Slots;
