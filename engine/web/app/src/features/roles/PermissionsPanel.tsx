import { api, call, useGet } from '@/api';
import { useT } from '@/i18n';
import { Card, Loaded } from '@/ui';
import { Permissions } from './permissions';

const PATH = '/accounts/{account}/permissions';

/** What the owner of an account may do. */
export default function PermissionsPanel({ account }: { account: string }) {
  const t = useT();
  const params = { path: { account } };
  const query = useGet(PATH, { params });
  return (
    <Card title={t('permissions-title')} description={t('permissions-help')}>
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
