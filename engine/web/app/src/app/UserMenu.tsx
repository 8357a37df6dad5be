import { api, call, useGet } from '@/api';
import { LANGUAGES, useLanguage, useT, type Language } from '@/i18n';
import { Menu, MenuItem, MenuSection } from '@/ui';
import { ChevronDown, LogOut, Monitor, Moon, Sun } from 'lucide-react';
import { Suspense, useEffect } from 'react';
import { signOut, useAccess, type Access } from './access';
import { applyPreferences } from './preferences';
import { signOutSlots, userMenuSlots } from './screens';
import { THEMES, useTheme, type Theme } from './theme';

const THEME_ICONS = { system: Monitor, light: Sun, dark: Moon };

/** Lets each feature finish its work or ask the user, and then signs out. */
export async function askToSignOut(access: Access) {
  for (const load of signOutSlots) {
    // A script that does not load must not keep the user signed in.
    const step = await load().catch(() => undefined);
    if (step && !(await step.default(access))) return;
  }
  await signOut();
}

export function UserMenu() {
  const [t, language, theme] = [useT(), useLanguage(), useTheme()];
  const access = useAccess();
  const { account, address } = access;
  const params = { path: { account } };
  const { data: stored } = useGet('/accounts/{account}/preferences', { params });
  useEffect(() => {
    // An account that follows the system leaves the choice to each browser.
    if (stored)
      void applyPreferences({ ...stored, theme: stored.theme === 'system' ? null : stored.theme });
  }, [stored]);
  const choose = async (body: { language?: Language; theme?: Theme }) => {
    await applyPreferences({ time_zone: stored?.time_zone, ...body });
    await call(api.PATCH('/accounts/{account}/preferences', { params, body }));
  };
  const name = address ?? account;
  const trigger = (
    <>
      <span className="avatar" data-initial={[...name][0]} aria-hidden />
      <span className="user-name">{name}</span>
      <ChevronDown aria-hidden />
    </>
  );
  return (
    <Menu className="button ghost user" label={t('user-menu', { name })} trigger={trigger}>
      <Suspense>
        {userMenuSlots.map((Items, index) => (
          <Items key={index} />
        ))}
      </Suspense>
      <MenuSection title={t('language')} selected={language}>
        {LANGUAGES.map(({ tag: code, name: label }) => (
          <MenuItem
            key={code}
            id={code}
            label={label}
            onAction={() => choose({ language: code })}
          />
        ))}
      </MenuSection>
      <MenuSection title={t('theme')} selected={theme}>
        {THEMES.map((id) => (
          <MenuItem
            key={id}
            id={id}
            icon={THEME_ICONS[id]}
            label={t(`theme-${id}`)}
            onAction={() => choose({ theme: id })}
          />
        ))}
      </MenuSection>
      <MenuSection>
        <MenuItem icon={LogOut} label={t('sign-out')} onAction={() => askToSignOut(access)} />
      </MenuSection>
    </Menu>
  );
}
