// The screens and slots that the features declare in their `routes.tsx`.

import { pause } from '@/api';
import { loadMailMessages } from '@/i18n';
import type { LucideIcon } from 'lucide-react';
import { lazy, type ComponentType } from 'react';
import type { Access, Allow } from './access';
import { withSupport } from './support';
import { encode, type Params } from './url';

type Loader<Props = object> = () => Promise<{ default: ComponentType<Props> }>;

export interface Screen {
  /** A parameter begins with `$`. The beginning of the path decides the navigation's section. */
  path: string;
  /** The message that names the screen in the navigation and the breadcrumbs. */
  title: string;
  load: Loader;
  /** Reads the data of a screen of the webmail before the first render, if the user starts there. */
  prepare?: () => Promise<unknown>;
  /** Without it, everyone who is signed in may open the screen. */
  allow?: Allow;
  nav?: {
    icon: LucideIcon;
    /** The heading above the entry. `overview` comes first and has none. */
    group: 'overview' | 'customers' | 'people' | 'mail' | 'access' | 'data' | 'server' | 'settings';
    /** The position in the group. */
    order: number;
    /** A message. The screens of a section that name the same one are the tabs of one entry. */
    entry?: string;
    /** Hides the entry from some who may open the screen. */
    show?: Allow;
  };
  /** Replaces the title in the breadcrumbs. */
  crumb?: (params: Params) => string;
  /** Needs no sign-in. Implies `bare`. */
  public?: boolean;
  /** Needs only the messages of the set `public` in scripts/languages.ts, or loads further ones itself. */
  light?: boolean;
  /** Has no navigation. */
  bare?: boolean;
  /** Fills the window below the bar that leads to mail, contacts and calendar. */
  webmail?: boolean;
}

export interface Slots {
  /** Items of the user menu. */
  userMenu?: Loader;
  /** The content of the dialog that opens when the session has expired. */
  signInAgain?: Loader<{ onDone: () => void }>;
  /** A notice above every screen. */
  banner?: Loader;
  /** Runs before the user signs out, and returns false to stop that. */
  beforeSignOut?: () => Promise<{ default: (access: Access) => Promise<boolean> }>;
  /** What stays while the user moves between the screens of the webmail. */
  webmail?: Loader;
  /** What runs behind every screen of a user with a mailbox. It loads after the first screen. */
  background?: Loader;
}

const features = Object.values(
  import.meta.glob<{ default: Screen[]; slots?: Slots }>('../features/*/routes.tsx', {
    eager: true,
  }),
);

export const screens = features
  .flatMap((feature) => feature.default)
  .map((screen): Screen => ({ ...screen, allow: withSupport(screen.path, screen.allow) }));

const filled = <P extends object>(pick: (slots: Slots) => Loader<P> | undefined) =>
  features.flatMap(({ slots }) => pick(slots ?? {}) ?? []).map((load) => lazy(load));

export const userMenuSlots = filled((slots) => slots.userMenu);
export const bannerSlots = filled((slots) => slots.banner);
export const webmailSlots = filled(
  ({ webmail }) => webmail && (async () => (await Promise.all([webmail(), loadMailMessages()]))[0]),
);
const BACKGROUND_DELAY_MS = 3000;
// A script that does not load must not replace the screen with an error.
export const backgroundSlots = filled(
  ({ background }) =>
    background &&
    (() =>
      pause(BACKGROUND_DELAY_MS)
        .then(background)
        .catch(() => ({ default: () => null }))),
);
export const signInAgainSlots = filled((slots) => slots.signInAgain);
export const signOutSlots = features.flatMap(({ slots }) => slots?.beforeSignOut ?? []);

/** Puts values into the parameters of a screen's path. */
export const fill = (pattern: string, params: Params) =>
  pattern.replace(/\$(\w+)/g, (_, name: string) => encode(params[name]));

export const isWithin = (path: string, prefix: string) => `${path}/`.startsWith(`${prefix}/`);
