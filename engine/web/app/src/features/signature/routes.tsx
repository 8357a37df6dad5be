import { administers, type Screen } from '@/app';
import { Signature } from 'lucide-react';

export default [
  {
    path: '/domains/$domain/signature',
    title: 'signature-title',
    load: () => import('./Signature'),
    allow: administers,
    nav: { icon: Signature, group: 'mail', order: 112 },
  },
] satisfies Screen[];
