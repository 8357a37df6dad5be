// The retention rules of the customer, domain or account in the path.

import { api, call, type Schemas } from '@/api';
import { useParams } from '@/app';
import type { Translate } from '@/i18n';

export type Rule = Schemas['RetentionRule'];

export interface Level {
  kind: 'customer' | 'domain' | 'account';
  name: string;
  show: () => Promise<Schemas['RetentionRules']>;
  preview: (rules: Rule[]) => Promise<Schemas['RetentionPreview']>;
  save: (rules: Rule[]) => Promise<unknown>;
}

export function useLevel(): Level {
  const { customer, domain, account } = useParams();
  const kind = account ? 'account' : domain ? 'domain' : 'customer';
  const name = account ?? domain ?? customer;
  // The operations of the three levels differ only in their paths.
  const path = `/${kind}s/{${kind}}/retention` as '/domains/{domain}/retention';
  const params = { path: { [kind]: name } as { domain: string } };
  return {
    kind,
    name,
    show: () => call(api.GET(path, { params })),
    preview: (rules) =>
      call(api.POST(`${path}/preview`, { params, body: { rules } }), { refresh: false }),
    save: (rules) => call(api.PUT(path, { params, body: { rules } })),
  };
}

export const keyOf = ({ folder, name }: Rule) => `${folder}/${name ?? ''}`;

export const folderOf = (t: Translate, rule: Rule) =>
  rule.name ?? t(`retention-folder-${rule.folder}`);
