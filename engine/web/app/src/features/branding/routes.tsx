import { administersCustomer, isOperator, type Screen } from '@/app';
import { Palette } from 'lucide-react';

const screen = { title: 'branding-title', load: () => import('./Branding') };

export default [
  {
    ...screen,
    path: '/operator/branding',
    allow: isOperator,
    nav: { icon: Palette, group: 'customers', order: 305, entry: 'nav-provider' },
  },
  {
    ...screen,
    path: '/customers/$customer/branding',
    allow: administersCustomer,
    nav: { icon: Palette, group: 'settings', order: 305 },
  },
] satisfies Screen[];
