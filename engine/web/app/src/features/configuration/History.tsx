import { api, call, useGet, type Schemas } from '@/api';
import { useT } from '@/i18n';
import { Button, confirm, DataTable, Empty, Loaded, Page, Stack, Time, type Column } from '@/ui';
import { History as HistoryIcon } from 'lucide-react';
import { announce } from './change';
import { Value } from './display';
import { RECOVERY_KEYS } from './values';

type Revision = Schemas['SettingsRevision'];

/** The messages for the authors that are not accounts. */
const ACTORS = new Map([
  ['console', 'audit-console'],
  ['system', 'audit-system'],
  ['files', 'configuration-origin-files'],
]);

function Changes({ changes }: { changes: Revision['changes'] }) {
  const t = useT();
  const unset = t('configuration-origin-default');
  return (
    <Stack gap="s">
      {changes.map(({ key, before, after }) => (
        <div key={key} className="setting-change">
          <strong>{key}</strong> <Value value={before} unset={unset} /> →{' '}
          <Value value={after} unset={unset} />
        </div>
      ))}
    </Stack>
  );
}

export default function History() {
  const t = useT();
  const query = useGet('/settings/history');
  const revert = async ({ version, changes }: Revision) => {
    const reversed = changes.map(({ key, before, after }) => ({
      key,
      before: after,
      after: before,
    }));
    const body = (
      <Stack>
        <Changes changes={reversed} />
        {changes.some(({ key }) => RECOVERY_KEYS.includes(key)) && t('configuration-revert-backup')}
      </Stack>
    );
    const title = t('configuration-revert-title', { version });
    if (!(await confirm({ title, body, action: t('configuration-revert') }))) return;
    const params = { path: { version } };
    announce(await call(api.POST('/settings/history/{version}/revert', { params })));
  };
  const author = ({ actor }: Revision) => {
    const message = ACTORS.get(actor);
    return message ? t(message) : actor;
  };
  const columns: Column<Revision>[] = [
    { id: 'version', header: t('configuration-version'), cell: (row) => row.version },
    { id: 'time', header: t('date'), cell: (row) => <Time value={new Date(row.time_ms)} /> },
    { id: 'actor', header: t('audit-actor'), cell: author, value: author },
    {
      id: 'changes',
      header: t('configuration-changes'),
      brief: true,
      cell: ({ changes }) => <Changes changes={changes} />,
      value: ({ changes }) => changes.map(({ key }) => key).join(' '),
    },
  ];
  // What the files have set is changed in the files.
  const revertButton = (row: Revision) =>
    row.actor !== 'files' && (
      <Button
        small
        label={t('configuration-revert-version', { version: row.version })}
        onPress={() => revert(row)}
      >
        {t('configuration-revert')}
      </Button>
    );
  return (
    <Page title={t('configuration-history')} help={t('configuration-history-help')}>
      <Loaded query={query}>
        {({ items }) => (
          <DataTable
            label={t('configuration-history')}
            rows={items.filter(({ changes }) => changes.length > 0)}
            rowKey={(row) => row.version}
            columns={columns}
            rowButton={revertButton}
            empty={<Empty icon={HistoryIcon} title={t('configuration-history-empty')} />}
          />
        )}
      </Loaded>
    </Page>
  );
}
