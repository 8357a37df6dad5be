import { hasAddress, mayInAccount, mayInMailbox, type Screen } from '@/app';
import {
  AtSign,
  Forward,
  HardDrive,
  House,
  ListFilter,
  Reply,
  Settings,
  Smartphone,
} from 'lucide-react';

const allow = mayInAccount();
const show = hasAddress;

export default [
  {
    path: '/accounts/$account',
    title: 'own-home',
    load: () => import('./Home'),
    allow,
    nav: { icon: House, group: 'overview', order: 0, entry: 'own-home', show },
  },
  {
    path: '/accounts/$account/forwarding',
    title: 'own-forwarding',
    load: () => import('./Forwarding'),
    allow,
    nav: { icon: Forward, group: 'mail', order: 210, entry: 'nav-rules', show },
  },
  {
    path: '/accounts/$account/auto-replies',
    title: 'own-replies',
    load: () => import('./AutoReplies'),
    allow: mayInMailbox(),
    nav: { icon: Reply, group: 'mail', order: 220, entry: 'nav-rules', show },
  },
  {
    path: '/accounts/$account/rules',
    title: 'own-rules',
    load: () => import('./Rules'),
    allow: mayInMailbox(),
    nav: { icon: ListFilter, group: 'mail', order: 230, entry: 'nav-rules', show },
  },
  {
    path: '/accounts/$account/addresses',
    title: 'own-addresses',
    load: () => import('./Addresses'),
    allow,
    nav: { icon: AtSign, group: 'mail', order: 200, show },
  },
  {
    path: '/accounts/$account/storage',
    title: 'own-storage',
    load: () => import('./Storage'),
    allow: mayInMailbox(),
    nav: { icon: HardDrive, group: 'settings', order: 280, entry: 'nav-storage', show },
  },
  {
    path: '/accounts/$account/devices',
    title: 'own-devices',
    load: () => import('./Devices'),
    allow,
    nav: { icon: Smartphone, group: 'overview', order: 285, entry: 'own-home', show },
  },
  {
    path: '/accounts/$account/preferences',
    title: 'own-preferences',
    load: () => import('./Preferences'),
    allow,
    nav: { icon: Settings, group: 'settings', order: 290 },
  },
] satisfies Screen[];
