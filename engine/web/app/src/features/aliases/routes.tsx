import { mayInDomain, type Screen } from '@/app';
import { AtSign } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/aliases',
    title: 'aliases-title',
    load: () => import('./Aliases'),
    allow: mayInDomain('aliases'),
    nav: { icon: AtSign, order: 70 },
  },
] satisfies Screen[];
