import { api, call, useGet } from '@/api';
import { useT } from '@/i18n';
import { Card, Loaded } from '@/ui';
import { Permissions } from './permissions';

const PATH = '/domains/{domain}/permissions';

/** What the owners in a domain may do, unless their accounts say otherwise. */
export default function DefaultPermissionsPanel({ domain }: { domain: string }) {
  const t = useT();
  const params = { path: { domain } };
  const query = useGet(PATH, { params });
  return (
    <Card title={t('permissions-default-title')} description={t('permissions-default-help')}>
      <Loaded query={query}>
        {(settings) => (
          <Permissions
            settings={settings}
            save={(body) => call(api.PATCH(PATH, { params, body }))}
          />
        )}
      </Loaded>
    </Card>
  );
}
