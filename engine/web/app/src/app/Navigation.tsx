// The side navigation: what concerns the whole server, then one domain or one account.

import { useGet } from '@/api';
import { useT } from '@/i18n';
import { Dialog, Link, Loaded, Muted, SearchBox } from '@/ui';
import { ArrowLeft, ChevronsUpDown, Globe, UserRound } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import { isOwner, useAccess, type Access } from './access';
import { fill, isWithin, screens, type Screen } from './screens';
import { useParams, type Params } from './url';

const [OPERATOR, DOMAIN, ACCOUNT] = ['/operator', '/domains/$domain', '/accounts/$account'];
const MATCHES_SHOWN = 8;

/** The domain and the account that the screen is about. */
export interface Place {
  domain?: string;
  address?: string;
}

export function usePlace(): Place {
  const { domain, account } = useParams();
  const { data } = useGet(
    '/accounts/{account}',
    { params: { path: { account } } },
    { enabled: Boolean(account) },
  );
  return { domain: domain ?? data?.domain ?? undefined, address: data?.addresses[0]?.address };
}

const sectionOf = (screen?: Screen) =>
  [OPERATOR, DOMAIN, ACCOUNT].find((prefix) => isWithin(screen?.path ?? '', prefix));

function entries(section: string | undefined, access: Access, params: Params) {
  return screens
    .filter((screen) => screen.nav && sectionOf(screen) === section)
    .filter(({ allow, nav }) => [allow, nav?.show].every((test) => test?.(access, params) ?? true))
    .sort((a, b) => (a.nav?.order ?? 0) - (b.nav?.order ?? 0));
}

/** Where choosing another domain leads: to the same screen if the user may open it there. */
function destination(from: string | undefined, access: Access, domain: string) {
  const offered = entries(DOMAIN, access, { domain });
  const same = offered.findLast((entry) => isWithin(from ?? '', entry.path));
  return fill((same ?? offered[0])?.path ?? DOMAIN, { domain });
}

function Switcher({ screen, onClose }: { screen?: Screen; onClose: () => void }) {
  const [t, access] = [useT(), useAccess()];
  const [search, setSearch] = useState('');
  const query = useGet('/domains', {
    params: { query: { search: search || undefined, limit: MATCHES_SHOWN } },
  });
  return (
    <Dialog title={t('switch-domain')} onClose={onClose}>
      <SearchBox label={t('search')} value={search} onChange={setSearch} autoFocus />
      <Loaded query={query}>
        {({ items }) => (
          <div className="nav-list">
            {items.map(({ name }) => (
              <Link key={name} to={destination(screen?.path, access, name)} onClick={onClose}>
                <Globe aria-hidden />
                <span>{name}</span>
              </Link>
            ))}
            {items.length === 0 && <Muted>{t('no-match')}</Muted>}
          </div>
        )}
      </Loaded>
    </Dialog>
  );
}

function Section(props: {
  head?: ReactNode;
  items: Screen[];
  params: Params;
  screen?: Screen;
  children?: ReactNode;
}) {
  const { head, items, params, screen, children } = props;
  const t = useT();
  const holds = (item: Screen) =>
    sectionOf(item) === sectionOf(screen) && isWithin(screen?.path ?? '', item.path);
  const [current] = items.filter(holds).sort((a, b) => b.path.length - a.path.length);
  if (items.length === 0 && !children) return null;
  return (
    <div className="nav-list">
      {typeof head === 'string' ? <div className="nav-title">{head}</div> : head}
      {items.map((item) => (
        <Link
          key={item.path}
          to={fill(item.path, params)}
          aria-current={item === current ? 'page' : undefined}
        >
          {item.nav && <item.nav.icon aria-hidden />}
          <span>{t(item.title)}</span>
        </Link>
      ))}
      {children}
    </div>
  );
}

export function Navigation({ screen, place }: { screen?: Screen; place: Place }) {
  const [t, access, params] = [useT(), useAccess(), useParams()];
  const [switching, setSwitching] = useState(false);
  const section = sectionOf(screen);
  const manages = access.operator || access.domains.length > 0;
  const own = isOwner(access, params);
  const account = section === ACCOUNT ? params.account : manages ? undefined : access.account;
  const domain =
    params.domain ?? (account || access.operator ? undefined : access.domains[0]?.name);
  const list = (prefix: string | undefined, values: Params = {}) => ({
    items: entries(prefix, access, values),
    params: values,
    screen,
  });
  const domainHead = (
    <button
      type="button"
      className="nav-context"
      title={t('switch-domain')}
      onClick={() => setSwitching(true)}
    >
      <span>{domain}</span>
      <ChevronsUpDown aria-hidden />
    </button>
  );
  const accountHead = (
    <>
      {place.domain && (
        <Link to={destination(`${DOMAIN}/accounts`, access, place.domain)}>
          <ArrowLeft aria-hidden />
          <span>{place.domain}</span>
        </Link>
      )}
      <div className="nav-context">
        <span>{place.address ?? account}</span>
      </div>
    </>
  );
  const general = (
    <Section {...list(undefined)}>
      {manages && !own && (
        <Link
          to={fill(entries(ACCOUNT, access, { account: access.account })[0]?.path ?? ACCOUNT, {
            account: access.account,
          })}
        >
          <UserRound aria-hidden />
          <span>{t('my-account')}</span>
        </Link>
      )}
    </Section>
  );
  return (
    <nav aria-label={t('navigation')}>
      {manages && general}
      {domain && <Section head={domainHead} {...list(DOMAIN, { domain })} />}
      {account && (
        <Section
          head={own || !manages ? t('my-account') : accountHead}
          {...list(ACCOUNT, { account })}
        />
      )}
      <Section head={t('nav-server')} {...list(OPERATOR)} />
      {!manages && general}
      {switching && <Switcher screen={screen} onClose={() => setSwitching(false)} />}
    </nav>
  );
}
