import { hasAddress, mayInAccount, type Screen } from '@/app';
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
    nav: { icon: House, order: 0, show },
  },
  {
    path: '/accounts/$account/forwarding',
    title: 'own-forwarding',
    load: () => import('./Forwarding'),
    allow,
    nav: { icon: Forward, order: 210, show },
  },
  {
    path: '/accounts/$account/auto-replies',
    title: 'own-replies',
    load: () => import('./AutoReplies'),
    allow,
    nav: { icon: Reply, order: 220, show },
  },
  {
    path: '/accounts/$account/rules',
    title: 'own-rules',
    load: () => import('./Rules'),
    allow,
    nav: { icon: ListFilter, order: 230, show },
  },
  {
    path: '/accounts/$account/addresses',
    title: 'own-addresses',
    load: () => import('./Addresses'),
    allow,
    nav: { icon: AtSign, order: 270, show },
  },
  {
    path: '/accounts/$account/storage',
    title: 'own-storage',
    load: () => import('./Storage'),
    allow,
    nav: { icon: HardDrive, order: 280, show },
  },
  {
    path: '/accounts/$account/devices',
    title: 'own-devices',
    load: () => import('./Devices'),
    allow,
    nav: { icon: Smartphone, order: 285, show },
  },
  {
    path: '/accounts/$account/preferences',
    title: 'own-preferences',
    load: () => import('./Preferences'),
    allow,
    nav: { icon: Settings, order: 290 },
  },
] satisfies Screen[];
