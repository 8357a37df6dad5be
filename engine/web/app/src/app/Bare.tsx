import { LANGUAGES, setLanguage, useLanguage, useT, type Language } from '@/i18n';
import logo from '@/styles/logo.svg';
import { Languages } from 'lucide-react';
import type { ReactNode } from 'react';

export const Brand = () => (
  <span className="brand">
    <img src={logo} alt="" width={24} height={24} />
    Estafette
  </span>
);

/** The frame of a screen without navigation. */
export function Bare({ children }: { children: ReactNode }) {
  const [t, language] = [useT(), useLanguage()];
  return (
    <div className="bare">
      <header>
        <Brand />
      </header>
      <main>{children}</main>
      <footer>
        <div className="input quiet">
          <Languages aria-hidden />
          <select
            aria-label={t('language')}
            value={language}
            onChange={({ target }) => void setLanguage(target.value as Language)}
          >
            {Object.entries(LANGUAGES).map(([code, name]) => (
              <option key={code} value={code} lang={code}>
                {name}
              </option>
            ))}
          </select>
        </div>
      </footer>
    </div>
  );
}
