// The frame of mail, contacts, calendar and their settings: a top bar above the whole window.

import { deviceOwner } from '@/api';
import { useT } from '@/i18n';
import '@/styles/webmail.css';
import { Link } from '@/ui';
import { Outlet } from '@tanstack/react-router';
import { CalendarDays, Mail, Settings, UserRoundCog, UsersRound } from 'lucide-react';
import { lazy, Suspense, useRef } from 'react';
import { hasWebmail, managerHome, useAccess } from './access';
import { Brand } from './Bare';
import { HelpLink } from './HelpLink';
import { bannerSlots, isWithin, screens, webmailSlots, type Screen } from './screens';
import { SessionEnded } from './SessionEnded';
import { UserMenu } from './UserMenu';

const SECTIONS = [
  ['/webmail', Mail],
  ['/contacts', UsersRound],
  ['/calendar', CalendarDays],
  ['/webmail/settings', Settings],
] as const;

/** The links between the parts of the application. `at` is the path of the screen. */
export function Sections({ at }: { at: string }) {
  const [t, access] = [useT(), useAccess()];
  const current = SECTIONS.findLast(([path]) => isWithin(at, path))?.[0];
  const manages = access.operator || access.domains.length > 0;
  return (
    <nav aria-label={t('navigation')}>
      {SECTIONS.map(([path, Icon]) => {
        const title = hasWebmail(access) && screens.find((other) => other.path === path)?.title;
        return (
          title && (
            <Link key={path} to={path} aria-current={path === current ? 'page' : undefined}>
              <Icon aria-hidden />
              <span>{t(title)}</span>
            </Link>
          )
        );
      })}
      {access.permissions.manager && (
        <Link to={managerHome(access)}>
          <UserRoundCog aria-hidden />
          <span>{t(manages ? 'wm-manager' : 'my-account')}</span>
        </Link>
      )}
    </nav>
  );
}

const Offline = lazy(() => import('@/features/offline/Offline'));

export default function WebmailLayout({ screen }: { screen: Screen }) {
  const [t, access] = [useT(), useAccess()];
  const isOwnDevice = deviceOwner.use() === access.account;
  const main = useRef<HTMLElement>(null);
  return (
    <div className="app webmail">
      <a
        className="skip button primary"
        href="#content"
        onClick={(event) => (event.preventDefault(), main.current?.focus())}
      >
        {t('skip-to-content')}
      </a>
      <header className="webmail-bar">
        <Brand />
        <Sections at={screen.path} />
        <HelpLink />
        <UserMenu />
      </header>
      <main id="content" ref={main} tabIndex={-1}>
        <Suspense>
          {isOwnDevice && <Offline />}
          {bannerSlots.map((Banner, index) => (
            <Banner key={index} />
          ))}
        </Suspense>
        <Outlet />
      </main>
      <Suspense>
        {hasWebmail(access) && webmailSlots.map((Host, index) => <Host key={index} />)}
      </Suspense>
      <SessionEnded />
    </div>
  );
}
