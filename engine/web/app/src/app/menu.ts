// Arranges the screens into the sections, groups and entries of the navigation (decision 128).

import type { Access } from './access';
import { isWithin, screens, type Screen } from './screens';
import type { Params } from './url';

export const OPERATOR = '/operator';
export const CUSTOMER = '/customers/$customer';
export const DOMAIN = '/domains/$domain';
export const ACCOUNT = '/accounts/$account';

type Listed = Screen & Required<Pick<Screen, 'nav'>>;
type Group = Listed['nav']['group'];

const GROUPS: Group[] = [
  'overview',
  'people',
  'mail',
  'customers',
  'access',
  'data',
  'server',
  'settings',
];

/** One link of the navigation. It leads to the first of its screens, and the others are its tabs. */
export interface Entry {
  title: string;
  group: Group;
  tabs: Listed[];
}

export const sectionOf = (screen?: Screen) =>
  [OPERATOR, CUSTOMER, DOMAIN, ACCOUNT].find((prefix) => isWithin(screen?.path ?? '', prefix));

/** Whether the user may open the screen that has this path. */
export function mayOpen(path: string, access: Access, params: Params = {}) {
  const screen = screens.find((one) => one.path === path);
  return screen !== undefined && (screen.allow?.(access, params) ?? true);
}

/** Whether the user has more than the own account to look after. */
export const isStaff = (access: Access) =>
  mayOpen('/domains', access) || mayOpen('/customers', access);

/** The entries of a section that are offered to the user, in their order. */
export function entriesOf(section: string | undefined, access: Access, params: Params = {}) {
  const offered = screens
    .filter((screen): screen is Listed => Boolean(screen.nav) && sectionOf(screen) === section)
    .filter(({ allow, nav }) => [allow, nav.show].every((test) => test?.(access, params) ?? true))
    .sort(
      (a, b) =>
        GROUPS.indexOf(a.nav.group) - GROUPS.indexOf(b.nav.group) || a.nav.order - b.nav.order,
    );
  return offered.flatMap((screen): Entry[] => {
    const { entry, group } = screen.nav;
    const tabs = offered.filter((one) => one === screen || (entry && one.nav.entry === entry));
    const title = entry && tabs.length > 1 ? entry : screen.title;
    return tabs[0] === screen ? [{ title, group, tabs }] : [];
  });
}

/** The listed screen that is `screen`, or the nearest one above it in the same section. */
export function currentOf(entries: Entry[], screen?: Screen): Listed | undefined {
  return entries
    .flatMap(({ tabs }) => tabs)
    .filter((tab) => sectionOf(tab) === sectionOf(screen) && isWithin(screen?.path ?? '', tab.path))
    .sort((a, b) => b.path.length - a.path.length)[0];
}
