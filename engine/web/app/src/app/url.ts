// The URL as the state of a screen.

import * as Router from '@tanstack/react-router';

export type Params = Record<string, string>;

/** Keeps `@`, so that an address in a URL stays readable. */
export const encode = (value: string | number) => encodeURIComponent(value).replaceAll('%40', '@');

/** A template tag that encodes its values: path`/domains/${name}`. */
export const path = (parts: TemplateStringsArray, ...values: (string | number)[]) =>
  String.raw({ raw: parts }, ...values.map(encode));

export const useParams = () => Router.useParams({ strict: false }) as Params;
export const useDomain = () => useParams().domain;
export const useAccount = () => useParams().account;

export function useNavigate() {
  const router = Router.useRouter();
  return (to: string, options: { replace?: boolean } = {}) =>
    router.navigate({ href: to, ...options });
}

/** The query of the URL, and a function that changes some of it. An empty value is removed. */
export function useSearchParams() {
  const router = Router.useRouter();
  const params = Router.useSearch({ strict: false }) as Partial<Params>;
  const change = (changes: Params, replace = false) => {
    const { pathname, search } = router.history.location;
    const query = new URLSearchParams(search);
    for (const [name, value] of Object.entries(changes)) {
      if (value) query.set(name, value);
      else query.delete(name);
    }
    const href = query.size > 0 ? `${pathname}?${query}` : pathname;
    void router.navigate({ href, replace, resetScroll: false });
  };
  return [params, change] as const;
}

export function useSearchParam(name: string): [string, (value: string) => void] {
  const [params, change] = useSearchParams();
  return [params[name] ?? '', (value) => change({ [name]: value })];
}
