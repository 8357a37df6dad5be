import { hasWebmail, type Screen, type Slots } from '@/app';

export const slots: Slots = { beforeSignOut: () => import('./signOut') };

export default [
  {
    path: '/webmail/settings',
    title: 'mail-settings-title',
    load: () => import('./SettingsScreen'),
    allow: hasWebmail,
    webmail: true,
  },
] satisfies Screen[];
