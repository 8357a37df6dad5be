import { mayInDomain, type Screen } from '@/app';
import { AtSign } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/aliases',
    title: 'aliases-title',
    load: () => import('./Aliases'),
    allow: mayInDomain('aliases'),
    nav: { icon: AtSign, group: 'people', order: 70 },
  },
  {
    path: '/domains/$domain/aliases/import',
    title: 'import-title',
    load: () => import('./Import'),
    allow: mayInDomain('aliases'),
  },
] satisfies Screen[];
