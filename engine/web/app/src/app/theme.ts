import { createStore, recall, remember } from '@/store';

export const THEMES = ['system', 'light', 'dark'] as const;
export type Theme = (typeof THEMES)[number];

const system = matchMedia('(prefers-color-scheme: dark)');
const theme = createStore<Theme>('system');
const dark = createStore(false);

function apply() {
  const isDark = theme.get() === 'system' ? system.matches : theme.get() === 'dark';
  document.documentElement.dataset.theme = isDark ? 'dark' : 'light';
  dark.set(isDark);
}

export function setTheme(choice: string | null) {
  theme.set(THEMES.find((known) => known === choice) ?? 'system');
  remember('theme', theme.get());
  apply();
}

/** Applies the theme last chosen in this browser, and follows the system from now on. */
export function startTheme() {
  system.addEventListener('change', apply);
  setTheme(recall('theme'));
}

export const useTheme = theme.use;
export const useDark = dark.use;
