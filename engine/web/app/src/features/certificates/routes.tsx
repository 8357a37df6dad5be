import { isOperator, type Screen } from '@/app';
import { BadgeCheck } from 'lucide-react';

export default [
  {
    path: '/operator/certificates',
    title: 'certificates-title',
    load: () => import('./Certificates'),
    allow: isOperator,
    nav: { icon: BadgeCheck, group: 'server', order: 60 },
  },
] satisfies Screen[];
