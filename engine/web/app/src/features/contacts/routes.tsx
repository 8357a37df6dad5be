import { hasMailbox, type Screen } from '@/app';

export default [
  {
    path: '/contacts',
    title: 'contacts-title',
    load: () => import('./Contacts'),
    allow: hasMailbox,
    webmail: true,
  },
] satisfies Screen[];
