import { hasWebmail, type Screen } from '@/app';

export default [
  {
    path: '/contacts',
    title: 'contacts-title',
    load: () => import('./Contacts'),
    allow: hasWebmail,
    webmail: true,
  },
] satisfies Screen[];
