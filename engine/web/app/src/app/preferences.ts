import { closestLanguage, setLanguage, setTimeZone } from '@/i18n';
import { setTheme } from './theme';

export interface Preferences {
  language?: string | null;
  time_zone?: string | null;
  theme?: string | null;
}

/** Applies an account's preferences. Where it has none, the browser's remain. */
export async function applyPreferences({ language, time_zone, theme }: Preferences) {
  setTimeZone(time_zone);
  if (theme) setTheme(theme);
  const offered = closestLanguage(language);
  if (offered) await setLanguage(offered);
}
