// What former delegates and resellers have set in some domains. It shows nothing if there is none.

import { allPages, api, batch, call, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Card, DataTable, Muted, toast, useReadOnly } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { ShieldOff } from 'lucide-react';
import { useState } from 'react';

type Setting = Schemas['FormerStaffSetting'] & { domain: string };

/** The most settings that the API revokes in one request. */
const IDS_MAX = 100;

async function read(domains: string[]) {
  // The list of a domain includes its subdomains, which may be among `domains` too.
  const all = new Map<string, Setting>();
  for (const domain of domains) {
    const found = await allPages((after) => {
      const params = { path: { domain }, query: { after } };
      return call(api.GET('/domains/{domain}/former-staff/settings', { params }));
    });
    for (const one of found) all.set(one.id, { ...one, domain });
  }
  return [...all.values()];
}

async function revoke(settings: Setting[]) {
  const total: Schemas['RevokedSettings'] = { revoked: [], refused: [] };
  await batch(async () => {
    for (const domain of new Set(settings.map((one) => one.domain))) {
      const ids = settings.filter((one) => one.domain === domain).map(({ id }) => id);
      for (let start = 0; start < ids.length; start += IDS_MAX) {
        const request = {
          params: { path: { domain } },
          body: { ids: ids.slice(start, start + IDS_MAX) },
        };
        const part = await call(
          api.POST('/domains/{domain}/former-staff/settings/revoke', request),
        );
        total.revoked.push(...part.revoked);
        total.refused.push(...part.refused);
      }
    }
  });
  return total;
}

export function FormerStaff({ domains }: { domains: string[] }) {
  const t = useT();
  const f = useFormat();
  const isReadOnly = useReadOnly();
  const [refused, setRefused] = useState<string[]>([]);
  const { data: rows = [] } = useQuery({
    queryKey: ['former-staff', domains],
    queryFn: () => read(domains),
    enabled: !isReadOnly,
  });
  if (rows.length === 0) return null;
  const kindOf = (one: Schemas['FormerStaffSetting']) => t(`former-staff-kind-${one.kind}`);
  const nameOf = (one: Schemas['FormerStaffSetting']) =>
    `${one.address} (${[kindOf(one), one.value].filter(Boolean).join(' ')})`;
  const authorOf = (one: Setting) => one.author ?? t('former-staff-purged');
  const revokeAll = async (chosen: Setting[]) => {
    const result = await revoke(chosen);
    setRefused(result.refused.map(({ setting }) => nameOf(setting)));
    toast(t('former-staff-revoked', { count: result.revoked.length }));
  };
  return (
    <Card flush title={t('former-staff')} description={t('former-staff-help')}>
      {refused.length > 0 && (
        <Alert tone="danger">{t('former-staff-refused', { list: f.list(refused) })}</Alert>
      )}
      <DataTable
        label={t('former-staff')}
        prefix="left"
        rows={rows}
        rowKey={(one) => one.id}
        rowName={nameOf}
        columns={[
          {
            id: 'address',
            header: t('address'),
            sortable: true,
            value: (one) => one.address,
            cell: (one) => one.address,
          },
          {
            id: 'setting',
            header: t('former-staff-setting'),
            sortable: true,
            value: kindOf,
            cell: (one) => (
              <>
                <div>{kindOf(one)}</div>
                {one.value && <Muted>{one.value}</Muted>}
              </>
            ),
          },
          {
            id: 'author',
            header: t('former-staff-author'),
            sortable: true,
            value: authorOf,
            cell: authorOf,
          },
        ]}
        bulk={[
          {
            label: t('former-staff-revoke'),
            icon: ShieldOff,
            danger: true,
            confirm: () => ({
              title: t('former-staff-revoke-title'),
              body: t('former-staff-revoke-body'),
              action: t('former-staff-revoke'),
              danger: true,
            }),
            all: revokeAll,
          },
        ]}
      />
    </Card>
  );
}
