import { holdRequests, isSignOutDue, pause, queryClient } from '@/api';
import { loadAllMessages, loadManagerMessages, preferredLanguage, setLanguage } from '@/i18n';
import { beginEarlyReads, endEarlyReads } from '@/jmap/early';
import { Loaded, Skeleton } from '@/ui';
import { ReadOnly } from '@/ui/readOnly';
import {
  createRootRoute,
  createRoute,
  createRouter,
  Outlet,
  useMatches,
  useRouter,
} from '@tanstack/react-router';
import { lazy, Suspense, useEffect, useLayoutEffect } from 'react';
import { ACCESS_QUERY, hasWebmail, home, useAccess, useAccessQuery } from './access';
import { Bare } from './Bare';
import { Crashed, Forbidden, NotFound } from './errors';
import { preloadable } from './preloadable';
import { backgroundSlots, screens, type Screen } from './screens';
import { isReadOnly, SUPPORT_LIMITS } from './support';
import { useNavigate, useParams } from './url';

declare module '@tanstack/react-router' {
  interface StaticDataRouteOption {
    screen?: Screen;
  }
}

const Layout = lazy(() => import('./Layout'));
const WebmailLayout = preloadable(() => import('./WebmailLayout'));
const OverlayHost = lazy(() => import('@/ui/OverlayHost'));

function Redirect({ to }: { to: string }) {
  const navigate = useNavigate();
  useEffect(() => void navigate(to, { replace: true }), []);
  return null;
}

function SignedIn({ screen }: { screen?: Screen }) {
  const query = useAccessQuery();
  const { href } = useRouter().history.location;
  if (query.data === null) {
    return (
      <Redirect to={href === '/' ? '/sign-in' : `/sign-in?next=${encodeURIComponent(href)}`} />
    );
  }
  if (query.data) {
    return (
      <>
        {screen?.webmail ? <WebmailLayout screen={screen} /> : <Layout screen={screen} />}
        <Suspense>
          {hasWebmail(query.data) && backgroundSlots.map((Host, index) => <Host key={index} />)}
        </Suspense>
      </>
    );
  }
  return (
    query.error && (
      <Bare>
        <Loaded query={query}>{() => null}</Loaded>
      </Bare>
    )
  );
}

function Root() {
  const screen = useMatches().at(-1)?.staticData.screen;
  useLayoutEffect(() => void (screen?.prepare && holdRequests()), []);
  return (
    <>
      <Suspense>
        {screen?.public ? (
          <Bare>
            <Outlet />
          </Bare>
        ) : (
          <SignedIn screen={screen} />
        )}
      </Suspense>
      <Suspense>
        <OverlayHost />
      </Suspense>
    </>
  );
}

const preloads = new Map<Screen, () => Promise<unknown>>();

async function loadMessages(screen: Screen) {
  if (screen.public || (screen.light && screen.webmail)) return;
  await (screen.light ? loadManagerMessages() : loadAllMessages());
}

function component(screen: Screen) {
  const Content = preloadable(async () => {
    return (await Promise.all([screen.load(), loadMessages(screen)]))[0];
  });
  preloads.set(screen, Content.preload);
  function Guarded() {
    const [access, params] = [useAccess(), useParams()];
    if (screen.allow && !screen.allow(access, params)) return <Forbidden />;
    // The key keeps input for one domain or account from showing in another.
    return (
      <ReadOnly value={isReadOnly(screen.path, access, params) ? SUPPORT_LIMITS : null}>
        <Content key={JSON.stringify(params)} />
      </ReadOnly>
    );
  }
  return () => (
    <Suspense fallback={<Skeleton />}>{screen.public ? <Content /> : <Guarded />}</Suspense>
  );
}

const root = createRootRoute({ component: Root });
const getParentRoute = () => root;
const Home = () => <Redirect to={home(useAccess())} />;

export const router = createRouter({
  routeTree: root.addChildren([
    createRoute({ getParentRoute, path: '/', component: Home }),
    createRoute({ getParentRoute, path: '$', component: NotFound }),
    ...screens.map((screen) =>
      createRoute({
        getParentRoute,
        path: screen.path,
        component: component(screen),
        staticData: { screen },
      }),
    ),
  ]),
  defaultErrorComponent: Crashed,
  pathParamsAllowedCharacters: ['@'],
  // Every value in a query is a string; by default the router would read it as JSON.
  parseSearch: (text) => Object.fromEntries(new URLSearchParams(text)),
  stringifySearch: (search) => `?${new URLSearchParams(search)}`.replace(/^\?$/, ''),
});

/** After this time, the first render no longer waits for the screen's data. */
const DATA_MAX_MS = 700;

/** Loads script and data side by side, so that the webmail is rendered once, and complete. */
async function preloadWebmail() {
  const screenAt = (path: string) => screens.find((one) => one.webmail && one.path === path);
  const isHome = location.pathname === '/';
  if (isSignOutDue() || (!isHome && !screenAt(location.pathname))) return;
  const reading = queryClient.fetchQuery(ACCESS_QUERY);
  const user = isHome && (await reading);
  const screen = screenAt(user ? home(user) : location.pathname);
  if (!screen) return;
  if (isHome) router.history.replace(screen.path);
  const scripts = [WebmailLayout.preload(), preloads.get(screen)?.()];
  // A query could hold the words of a search, which the browser must not keep.
  if (screen.prepare && !location.search) beginEarlyReads();
  const [access] = await Promise.all([reading, router.load(), ...scripts]);
  if (!access || screen.allow?.(access, {}) === false) return;
  await Promise.race([screen.prepare?.(), pause(DATA_MAX_MS)]);
}

/** Loads the messages, and the webmail if the user starts there. */
export async function preloadFirstScreen() {
  // The screen tries again what the preload has failed at, and reports the error.
  await Promise.all([preloadWebmail().catch(() => undefined), setLanguage(preferredLanguage())]);
  endEarlyReads();
}
