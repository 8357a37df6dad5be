import { hasMailbox, type Screen, type Slots } from '@/app';

export const slots: Slots = { beforeSignOut: () => import('./signOut') };

export default [
  {
    path: '/webmail/settings',
    title: 'mail-settings-title',
    load: () => import('./SettingsScreen'),
    allow: hasMailbox,
    webmail: true,
  },
] satisfies Screen[];
