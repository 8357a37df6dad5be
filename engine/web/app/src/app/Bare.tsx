import { useBranding } from '@/branding';
import { LANGUAGES, setLanguage, useLanguage, useT } from '@/i18n';
import logo from '@/styles/logo.svg';
import { Languages } from 'lucide-react';
import type { ReactNode } from 'react';
import { HelpLink } from './HelpLink';

export function Brand() {
  const brand = useBranding();
  return (
    <span className="brand">
      <img src={brand.logo ?? logo} alt="" width={24} height={24} />
      <span>{brand.name}</span>
    </span>
  );
}

/** The frame of a screen without navigation. */
export function Bare({ children }: { children: ReactNode }) {
  const [t, language, { name, help_url }] = [useT(), useLanguage(), useBranding()];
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
            onChange={({ target }) => void setLanguage(target.value)}
          >
            {LANGUAGES.map(({ tag: code, name: label }) => (
              <option key={code} value={code} lang={code}>
                {label}
              </option>
            ))}
          </select>
        </div>
        <HelpLink withText />
        {help_url && (
          <a href={help_url} target="_blank" rel="noreferrer">
            {t('branding-help', { name })}
          </a>
        )}
      </footer>
    </div>
  );
}
