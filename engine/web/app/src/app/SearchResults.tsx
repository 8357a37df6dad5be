// The results of the top bar's search: the screens, and what the API finds for those who manage.

import { api, call, type Schemas } from '@/api';
import { fold, errorText, translateOr, useT, type Translate } from '@/i18n';
import { Suggestions, useTyped, type Suggestion } from '@/ui/Suggestions';
import { AtSign, Building2, Globe, UserRound } from 'lucide-react';
import type { RefObject } from 'react';
import { useAccess, type Access } from './access';
import { ACCOUNT, CUSTOMER, DOMAIN, entriesOf, isStaff, mayOpen, OPERATOR } from './menu';
import type { Place } from './Navigation';
import { fill } from './screens';
import { path, useNavigate, useParams, type Params } from './url';

/** The most results of each kind. */
const KIND_MAX = 5;

export interface ResultsProps {
  input: RefObject<HTMLInputElement | null>;
  place: Place;
  text: string;
  onDone: () => void;
}

/**
 * The screens whose names have all the words, and then those whose message `search-words-TITLE` has.
 * Those of the present account, domain or customer come first.
 */
function findScreens(text: string, t: Translate, access: Access, params: Params, place: Place) {
  const domain = place.domain ?? access.domains[0]?.name;
  const customer = params.customer ?? access.customers[0];
  const isOthers = Boolean(params.account) && params.account !== access.account;
  const account = place.address ?? params.account;
  const sections: { prefix?: string; values: Params; note?: string; isShown: unknown }[] = [
    { prefix: ACCOUNT, values: { ...params, domain }, note: account, isShown: isOthers },
    { prefix: DOMAIN, values: { domain }, note: domain, isShown: domain },
    { prefix: CUSTOMER, values: { customer }, note: customer, isShown: customer },
    { values: {}, isShown: true },
    { prefix: OPERATOR, values: {}, note: t('nav-group-server'), isShown: true },
    { prefix: ACCOUNT, values: { account: access.account }, note: t('my-account'), isShown: true },
  ];
  const offered = sections
    .filter(({ isShown }) => isShown)
    .flatMap(({ prefix, values, note }) =>
      entriesOf(prefix, access, values)
        .flatMap(({ tabs }) => tabs)
        .map(({ path: pattern, title, nav }) => ({
          ...{ value: fill(pattern, values), label: t(title), note, icon: nav.icon },
          words: translateOr(`search-words-${title}`, ''),
        })),
    );
  const wanted = fold(text).split(/\s+/);
  const has = (own: string) => wanted.every((word) => fold(own).includes(word));
  const named = offered.filter(({ label }) => has(label));
  const described = offered.filter(({ label, words }) => has(`${label} ${words}`));
  return [...new Set([...named, ...described])].slice(0, KIND_MAX);
}

function objectsOf(found: Schemas['SearchResults'], t: Translate, access: Access): Suggestion[] {
  const note = (kind: string, detail: string) => [t(kind), detail].filter(Boolean).join(' · ');
  return [
    ...found.customers.items
      .filter(({ name }) => mayOpen(CUSTOMER, access, { customer: name }))
      .map(({ name }) => ({
        ...{ value: path`/customers/${name}`, label: name, icon: Building2 },
        note: t('customers-customer'),
      })),
    ...found.domains.items.map(({ name, description }) => ({
      ...{ value: path`/domains/${name}`, label: name, icon: Globe },
      note: note('domain', description),
    })),
    ...found.accounts.items.map(({ username, addresses, real_name, kind }) => ({
      value: path`/accounts/${username}`,
      label: addresses[0]?.address ?? username,
      icon: UserRound,
      note: note(kind === 'person' ? 'account' : `search-kind-${kind}`, real_name),
    })),
    ...found.aliases.items.map(({ address }) => ({
      value: path`/domains/${address.split('@').at(-1) ?? ''}/aliases?alias=${address}`,
      label: address,
      icon: AtSign,
      note: t('search-alias'),
    })),
  ];
}

export default function SearchResults({ input, place, text, onDone }: ResultsProps) {
  const [t, access, params, navigate] = [useT(), useAccess(), useParams(), useNavigate()];
  const { data, error, isFresh } = useTyped(['search'], isStaff(access) ? text : '', (search) =>
    call(api.GET('/search', { params: { query: { search, limit: KIND_MAX } } })),
  );
  if (!text) return null;
  const pages = findScreens(text, t, access, params, place);
  const items = [...pages, ...(data ? objectsOf(data, t, access) : [])];
  const hasMore = [data?.customers, data?.domains, data?.accounts, data?.aliases].some(
    (page) => page?.more,
  );
  const status = error
    ? errorText(error)
    : items.length === 0
      ? t(isFresh ? 'no-match' : 'loading')
      : hasMore && t('search-more');
  return (
    <Suggestions
      {...{ input, items, status }}
      typed={text}
      isFirstChosen={pages.length > 0 || isFresh}
      onClose={onDone}
      onPick={(to) => {
        onDone();
        input.current?.blur();
        void navigate(to);
      }}
    />
  );
}
