import { hasWebmail, type Screen, type Slots } from '@/app';

export default [
  {
    path: '/calendar',
    title: 'calendar-title',
    load: () => import('./Calendar'),
    allow: hasWebmail,
    webmail: true,
  },
] satisfies Screen[];

export const slots = { background: () => import('./ReminderHost') } satisfies Slots;
