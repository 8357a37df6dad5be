// The side navigation: the starting points, and then one account, domain or customer, or the server.

import { useGet } from '@/api';
import { useT } from '@/i18n';
import { Dialog, Link, Loaded, Muted, SearchBox } from '@/ui';
import { ArrowLeft, Building2, ChevronsUpDown, Globe, UserRound } from 'lucide-react';
import { Fragment, useState, type ReactNode } from 'react';
import { isMember, isOwner, isReseller, soleCustomer, useAccess, type Access } from './access';
import { ACCOUNT, currentOf, CUSTOMER, DOMAIN, entriesOf, isStaff, OPERATOR } from './menu';
import { sectionOf, type Entry } from './menu';
import { fill, isWithin, type Screen } from './screens';
import { useParams, type Params } from './url';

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

/** The parameters of the screen, with the domain of its account. */
function useValues(place: Place): Params {
  const params = useParams();
  return place.domain ? { ...params, domain: place.domain } : params;
}

/** Where choosing another domain leads: to the same screen if the user may open it there. */
function destination(from: string | undefined, access: Access, domain: string) {
  const offered = entriesOf(DOMAIN, access, { domain }).flatMap(({ tabs }) => tabs);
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
  entries: Entry[];
  values?: Params;
  screen?: Screen;
  /** All entries that could be the present one, if some are shown elsewhere. */
  among?: Entry[];
  /** Leaves out the headings of the groups. */
  flat?: boolean;
  children?: ReactNode;
}) {
  const { head, entries, values = {}, children } = props;
  const [t, current] = [useT(), currentOf(props.among ?? entries, props.screen)];
  if (entries.length === 0 && !children) return null;
  return (
    <div className="nav-list">
      {head}
      {entries.map(({ title, group, tabs }, index) => {
        const [{ path, nav }] = tabs;
        const isFirst = group !== 'overview' && group !== entries[index - 1]?.group;
        return (
          <Fragment key={path}>
            {isFirst && !props.flat && <div className="nav-title">{t(`nav-group-${group}`)}</div>}
            <Link
              to={fill(path, values)}
              aria-current={current && tabs.includes(current) ? 'page' : undefined}
            >
              <nav.icon aria-hidden />
              <span>{t(title)}</span>
            </Link>
          </Fragment>
        );
      })}
      {children}
    </div>
  );
}

/** The name of what a section is about, below a link to the domain that it belongs to. */
function Subject({ name, kind, domain }: { name: string; kind?: string; domain?: string }) {
  const access = useAccess();
  return (
    <>
      {domain && (
        <Link to={destination(`${DOMAIN}/accounts`, access, domain)}>
          <ArrowLeft aria-hidden />
          <span>{domain}</span>
        </Link>
      )}
      <div className="nav-context">
        <span>{name}</span>
        {kind && <small className="muted">{kind}</small>}
      </div>
    </>
  );
}

function DomainSection({ domain, screen }: { domain: string; screen?: Screen }) {
  const [t, access, values] = [useT(), useAccess(), { domain }];
  const [switching, setSwitching] = useState(false);
  const head = (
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
  return (
    <>
      <Section {...{ head, values, screen }} entries={entriesOf(DOMAIN, access, values)} />
      {switching && <Switcher screen={screen} onClose={() => setSwitching(false)} />}
    </>
  );
}

export function Navigation({ screen, place }: { screen?: Screen; place: Place }) {
  const [t, access, values, section] = [useT(), useAccess(), useValues(place), sectionOf(screen)];
  const [manages, own] = [isStaff(access), { account: access.account }];
  const server = entriesOf(OPERATOR, access);
  const start = [...entriesOf(undefined, access), ...server.filter((e) => e.group === 'overview')];
  start.sort((a, b) => a.tabs[0].nav.order - b.tabs[0].nav.order);
  const list = (prefix: string, given: Params) => ({
    entries: entriesOf(prefix, access, given),
    values: given,
    screen,
  });
  if (!manages && !isMember(access, values)) {
    const entries = [...start, ...entriesOf(ACCOUNT, access, own)];
    return (
      <nav aria-label={t('navigation')}>
        <Section entries={entries} values={own} screen={screen} />
      </nav>
    );
  }
  const customer = soleCustomer(access);
  const below = () => {
    if (section === ACCOUNT) {
      const head = isOwner(access, values) ? (
        <Subject name={t('my-account')} />
      ) : (
        <Subject
          name={place.address ?? values.account}
          domain={manages ? place.domain : undefined}
        />
      );
      return <Section head={head} {...list(ACCOUNT, values)} />;
    }
    if (section === CUSTOMER) {
      // A customer is often named after its domain.
      const head = <Subject name={values.customer} kind={t('customers-customer')} />;
      return <Section flat head={head} {...list(CUSTOMER, values)} />;
    }
    const rest = server.filter((entry) => !start.includes(entry));
    // An administrator keeps its domain at hand. For a reseller, any one would be arbitrary.
    const isAtHand = rest.length === 0 && !isReseller(access);
    const domain = place.domain ?? (isAtHand ? access.domains[0]?.name : undefined);
    return domain ? (
      <DomainSection domain={domain} screen={screen} />
    ) : (
      <Section entries={rest} screen={screen} />
    );
  };
  return (
    <nav aria-label={t('navigation')}>
      <Section flat entries={start} among={[...start, ...server]} screen={screen}>
        {customer && section !== CUSTOMER && (
          <Link to={fill(CUSTOMER, { customer })}>
            <Building2 aria-hidden />
            <span>{t('my-organisation')}</span>
          </Link>
        )}
        {!isOwner(access, values) && (
          <Link to={fill(entriesOf(ACCOUNT, access, own)[0]?.tabs[0].path ?? ACCOUNT, own)}>
            <UserRound aria-hidden />
            <span>{t('my-account')}</span>
          </Link>
        )}
      </Section>
      {below()}
    </nav>
  );
}

/** The screens that share the present entry of the navigation. */
export function EntryTabs({ screen, place }: { screen?: Screen; place: Place }) {
  const [t, access, values] = [useT(), useAccess(), useValues(place)];
  const entries = entriesOf(sectionOf(screen), access, values);
  const entry = entries.find(({ tabs }) => tabs.some((tab) => tab === screen));
  if (!entry || entry.tabs.length < 2) return null;
  return (
    <nav className="entry-tabs" aria-label={t('nav-tabs')}>
      {entry.tabs.map((tab) => (
        <Link
          key={tab.path}
          to={fill(tab.path, values)}
          aria-current={tab === screen ? 'page' : undefined}
        >
          {t(tab.title)}
        </Link>
      ))}
    </nav>
  );
}
