import { api, call } from '@/api';
import { useParams, useSearchParams } from '@/app';
import { useT } from '@/i18n';
import { Button, Card, DataTable, download, Empty, Page } from '@/ui';
import { Download, History } from 'lucide-react';
import { useEntryColumns, type Entry } from './entries';

const GROUPS = [
  'account',
  'account.password',
  'account.open',
  'alias',
  'domain',
  'filter',
  'delegate',
  'administrator',
  'legal-hold',
];
const OPERATOR_GROUPS = [
  'customer',
  'plan',
  'operator',
  'reseller',
  'support',
  'certificate',
  'cluster',
  'settings',
];

/** The beginning of the day that follows a date by `days`, in milliseconds. */
export function dayStart(date: string | undefined, days = 0) {
  const day = new Date(`${date}T00:00`);
  return Number.isNaN(day.getTime()) ? undefined : Math.max(0, day.setDate(day.getDate() + days));
}

/** The audit log of a domain or, for the operator, of everything. */
export default function Audit() {
  const t = useT();
  const { domain } = useParams();
  const [params] = useSearchParams();
  const { time, actor, action, object, fields } = useEntryColumns();
  const conditions = (chosen: Record<string, string | undefined>) => ({
    domain,
    search: chosen.search,
    actor: chosen.actor,
    object: chosen.object,
    action: chosen.action,
    from_ms: dayStart(chosen.from),
    before_ms: dayStart(chosen.until, 1),
  });
  const exportCsv = async () => {
    const query = conditions(params);
    const csv = await call(api.GET('/audit/export', { params: { query }, parseAs: 'blob' }));
    download(`audit-${domain ?? 'all'}.csv`, csv);
  };
  const groups = [...GROUPS, ...(domain ? [] : OPERATOR_GROUPS)];
  const home = { id: 'domain', header: t('domain'), cell: (entry: Entry) => entry.domain };
  return (
    <Page
      title={t('audit-title')}
      help={t(domain ? 'audit-help' : 'audit-help-operator')}
      actions={
        <Button reads icon={Download} onPress={exportCsv}>
          {t('audit-export')}
        </Button>
      }
    >
      <Card flush>
        <DataTable
          id="audit"
          label={t('audit-title')}
          deps={[domain]}
          load={({ search, after, limit }, chosen) =>
            call(
              api.GET('/audit', {
                params: { query: { ...conditions({ ...chosen, search }), after, limit } },
              }),
            )
          }
          rowKey={(entry) => entry.sequence}
          columns={[
            time,
            actor,
            { ...action, brief: true },
            { ...object, brief: true },
            ...(domain ? [] : [home]),
            fields,
          ]}
          filters={[
            {
              id: 'action',
              label: t('audit-action'),
              options: groups.map((value) => ({
                value,
                label: t(`audit-group-${value.replace('.', '-')}`),
              })),
            },
            { id: 'actor', label: t('audit-actor'), type: 'text' },
            { id: 'object', label: t('audit-object'), type: 'text' },
            { id: 'from', label: t('audit-from'), type: 'date' },
            { id: 'until', label: t('audit-until'), type: 'date' },
          ]}
          empty={
            <Empty icon={History} title={t('audit-empty')}>
              {t('audit-empty-help')}
            </Empty>
          }
        />
      </Card>
    </Page>
  );
}
