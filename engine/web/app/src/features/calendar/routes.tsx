import { hasMailbox, type Screen } from '@/app';

export default [
  {
    path: '/calendar',
    title: 'calendar-title',
    load: () => import('./Calendar'),
    allow: hasMailbox,
    webmail: true,
  },
] satisfies Screen[];
