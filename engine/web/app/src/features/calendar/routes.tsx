import { hasMailbox, type Screen, type Slots } from '@/app';

export default [
  {
    path: '/calendar',
    title: 'calendar-title',
    load: () => import('./Calendar'),
    allow: hasMailbox,
    webmail: true,
  },
] satisfies Screen[];

export const slots = { background: () => import('./ReminderHost') } satisfies Slots;
