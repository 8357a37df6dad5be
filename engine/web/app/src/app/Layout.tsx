// The frame of the screens that need a sign-in.

import { useT } from '@/i18n';
import { IconButton, Link, useAria } from '@/ui';
import { Outlet, useLocation } from '@tanstack/react-router';
import { ChevronRight, Menu, X } from 'lucide-react';
import { Suspense, useEffect, useRef, useState } from 'react';
import { isOwner, useAccess } from './access';
import { Bare, Brand } from './Bare';
import { HelpLink } from './HelpLink';
import { EntryTabs, Navigation, usePlace, type Place } from './Navigation';
import { LinkNotice } from './LinkNotice';
import { OldServerNotice } from './OldServerNotice';
import { bannerSlots, fill, isWithin, screens, type Screen } from './screens';
import { Search } from './Search';
import { SessionEnded } from './SessionEnded';
import { useParams } from './url';
import { UserMenu } from './UserMenu';

function Breadcrumbs({ screen, place }: { screen?: Screen; place: Place }) {
  const [t, access, params] = [useT(), useAccess(), useParams()];
  const inOthersAccount = Boolean(params.account) && !params.domain && !isOwner(access, params);
  const above = inOthersAccount && place.domain ? '/domains/$domain/accounts' : '';
  const values = { ...params, domain: place.domain ?? '' };
  const trail = [above, screen?.path ?? ''].flatMap((leaf) =>
    screens
      .filter((other) => isWithin(leaf, other.path) && (other.allow?.(access, values) ?? true))
      .filter((other) => other === screen || (other.nav?.show?.(access, values) ?? true))
      .sort((a, b) => a.path.length - b.path.length),
  );
  const label = ({ path: pattern, crumb, title }: Screen) => {
    if (pattern === '/domains/$domain') return place.domain;
    if (pattern === '/accounts/$account') return place.address ?? params.account;
    return crumb?.(values) ?? t(title);
  };
  return (
    <nav className="crumbs" aria-label={t('breadcrumbs')}>
      <ol>
        {trail.map((step, index) => (
          <li key={step.path}>
            {index > 0 && <ChevronRight aria-hidden />}
            {step === screen ? (
              <span aria-current="page">{label(step)}</span>
            ) : (
              <Link to={fill(step.path, values)}>{label(step)}</Link>
            )}
          </li>
        ))}
      </ol>
    </nav>
  );
}

export default function Layout({ screen }: { screen?: Screen }) {
  const t = useT();
  const { pathname } = useLocation();
  const place = usePlace();
  const [drawer, setDrawer] = useState(false);
  const Aria = useAria(drawer);
  const main = useRef<HTMLElement>(null);
  const shown = useRef(pathname);
  useEffect(() => {
    setDrawer(false);
    // As after loading a page, the keyboard and screen readers start at the new content.
    if (shown.current !== pathname && !main.current?.contains(document.activeElement)) {
      main.current?.focus({ preventScroll: true });
    }
    shown.current = pathname;
  }, [pathname]);
  if (screen?.bare) {
    return (
      <Bare>
        <Outlet />
        <SessionEnded />
      </Bare>
    );
  }
  return (
    <div className="app">
      <a
        className="skip button primary"
        href="#content"
        onClick={(event) => (event.preventDefault(), main.current?.focus())}
      >
        {t('skip-to-content')}
      </a>
      <aside className="sidebar">
        <Link to="/">
          <Brand />
        </Link>
        <Navigation screen={screen} place={place} />
      </aside>
      {Aria && (
        <Aria.ModalOverlay
          className="backdrop left"
          isOpen={drawer}
          onOpenChange={setDrawer}
          isDismissable
        >
          <Aria.Modal>
            <Aria.Dialog className="sidebar drawer" aria-label={t('navigation')}>
              <div className="row between">
                <Brand />
                <IconButton icon={X} label={t('close')} onPress={() => setDrawer(false)} />
              </div>
              <Navigation screen={screen} place={place} />
            </Aria.Dialog>
          </Aria.Modal>
        </Aria.ModalOverlay>
      )}
      <header className="topbar">
        <span className="drawer-button">
          <IconButton
            icon={Menu}
            small={false}
            label={t('navigation')}
            onPress={() => setDrawer(true)}
          />
        </span>
        <Breadcrumbs screen={screen} place={place} />
        <Search place={place} />
        <HelpLink />
        <UserMenu />
      </header>
      <main id="content" ref={main} tabIndex={-1}>
        <Suspense>
          {bannerSlots.map((Banner, index) => (
            <Banner key={index} />
          ))}
        </Suspense>
        <LinkNotice />
        <OldServerNotice />
        <EntryTabs screen={screen} place={place} />
        <Outlet />
      </main>
      <SessionEnded />
    </div>
  );
}
