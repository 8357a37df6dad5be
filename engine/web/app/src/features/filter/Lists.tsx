// The allow and block lists. The server's also hold networks and the hashes of attachments.

import { useT } from '@/i18n';
import {
  Badge,
  Button,
  Card,
  Code,
  DataTable,
  Dialog,
  Empty,
  FileField,
  Form,
  IconButton,
  ListField,
  Muted,
  Switch,
  toast,
  useForm,
} from '@/ui';
import { Ban, Check, ListChecks, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { changePolicy, useIsFrozen, type Policy, type Scope } from './scope';

type Kind = 'senders' | 'networks' | 'files';
type Entry = Policy['inherited_entries'][number];
interface Props {
  kind: Kind;
  scope: Scope;
  policy: Policy;
}

const FILE = 'sha256:';
const EXAMPLES = { senders: 'ann@example.org, *.example.net', networks: '192.0.2.0/24', files: '' };

function kindOf(entry: string): Kind {
  if (entry.startsWith(FILE)) return 'files';
  return /^(\d+(\.\d+){3}|[\da-f.]*:[\da-f:.]*)(\/\d+)?$/i.test(entry) ? 'networks' : 'senders';
}

async function hashOf(file: File) {
  const digest = await crypto.subtle.digest('SHA-256', await file.arrayBuffer());
  return [...new Uint8Array(digest)].map((byte) => byte.toString(16).padStart(2, '0')).join('');
}

function AddDialog({
  kind,
  scope,
  allows,
  onClose,
}: Props & { allows: boolean; onClose: () => void }) {
  const t = useT();
  const stored = (entry: string) =>
    kind === 'files' && !entry.startsWith(FILE) ? FILE + entry : entry;
  const fits = (entry: string) =>
    kindOf(entry) === kind && (kind === 'files' ? /^sha256:[\da-f]{64}$/i : /[.*:]/).test(entry);
  const form = useForm({
    initial: { entries: [] as string[], file: null as File | null },
    fields: { allow: 'entries', deny: 'entries' },
    validate({ entries, file }) {
      const entry = entries.find((one) => !fits(stored(one)));
      return {
        entries: entry
          ? t(`filter-bad-${kind}`, { entry })
          : entries.length === 0 && !file && t('required'),
      };
    },
    async submit({ entries, file }) {
      const all = [...entries, ...(file ? [await hashOf(file)] : [])].map(stored);
      await changePolicy(scope, { unlist: all, [allows ? 'allow' : 'deny']: all });
    },
    success: t('saved'),
    onDone: onClose,
  });
  const action = t(allows ? 'filter-allow' : 'filter-block');
  return (
    <Dialog title={t(allows ? 'filter-allow-title' : 'filter-block-title')} onClose={onClose}>
      <Form form={form} submit={action} onCancel={onClose}>
        <ListField
          {...form.field('entries')}
          offer={kind === 'senders' ? undefined : 'none'}
          autoFocus
          label={t(`filter-entries-${kind}`)}
          help={t(`filter-entries-${kind}-help`)}
          placeholder={EXAMPLES[kind]}
        />
        {kind === 'files' && (
          <FileField
            {...form.field('file')}
            label={t('filter-hash-file')}
            help={t('filter-hash-file-help')}
          />
        )}
      </Form>
    </Dialog>
  );
}

export function List(props: Props) {
  const { kind, scope, policy } = props;
  const [t, frozen] = [useT(), useIsFrozen()];
  const [adding, setAdding] = useState<boolean>();
  const own = (entries: string[], allows: boolean): Entry[] =>
    entries.map((entry) => ({ entry, allows, source: scope.level, ignored: false }));
  const rows = [
    ...own(policy.allow, true),
    ...own(policy.deny, false),
    ...policy.inherited_entries,
  ].filter(({ entry }) => scope.level !== 'cluster' || kindOf(entry) === kind);
  const isOwn = (row: Entry) => row.source === scope.level;
  const remove = (row: Entry) => {
    if (!isOwn(row)) throw new Error(t('filter-entry-inherited'));
    return changePolicy(scope, { unlist: [row.entry] });
  };
  const restore = (row: Entry) =>
    changePolicy(scope, { [row.allows ? 'allow' : 'deny']: [row.entry] });
  const removeOne = async (row: Entry) => {
    await remove(row);
    toast(t('filter-entry-removed', { entry: row.entry }), { undo: () => restore(row) });
  };
  const ignore = async (on: boolean) => {
    await changePolicy(scope, { ignore_inherited_allowlists: on });
    toast(t('saved'), { undo: () => changePolicy(scope, { ignore_inherited_allowlists: !on }) });
  };
  const effect = (row: Entry) =>
    t(row.ignored ? 'filter-ignored' : row.allows ? 'filter-allowed' : 'filter-blocked');
  const source = (row: Entry) =>
    isOwn(row) ? t('filter-source-own') : t('filter-source', { source: row.source });
  const buttons = (
    <>
      {kind !== 'files' && (
        <Button icon={Check} disabled={frozen} onPress={() => setAdding(true)}>
          {t('filter-allow')}
        </Button>
      )}
      <Button icon={Ban} disabled={frozen} onPress={() => setAdding(false)}>
        {t('filter-block')}
      </Button>
    </>
  );
  return (
    <>
      <Muted>
        {t(
          kind === 'senders' && scope.account
            ? 'filter-list-account-help'
            : `filter-list-${kind}-help`,
        )}
      </Muted>
      <DataTable<Entry>
        label={t(`filter-tab-${kind}`)}
        prefix={kind[0]}
        rows={rows}
        toolbar={buttons}
        rowKey={(row) => `${row.source} ${row.allows} ${row.entry}`}
        rowName={(row) => row.entry}
        columns={[
          {
            id: 'entry',
            header: t(`filter-entries-${kind}`),
            value: (row) => row.entry,
            cell: (row) => (
              <div className="mail-summary">
                <Code>{row.entry}</Code>
              </div>
            ),
          },
          {
            id: 'effect',
            header: t('filter-effect'),
            value: effect,
            cell: (row) => (
              <Badge tone={row.ignored ? 'neutral' : row.allows ? 'success' : 'danger'}>
                {effect(row)}
              </Badge>
            ),
          },
          { id: 'source', header: t('filter-set-by'), value: source, cell: source },
          {
            id: 'remove',
            header: t('actions'),
            align: 'end',
            cell: (row) =>
              isOwn(row) && !frozen ? (
                <IconButton
                  icon={Trash2}
                  label={t('remove-entry', { name: row.entry })}
                  onPress={() => removeOne(row)}
                />
              ) : (
                <Muted>{t('filter-read-only')}</Muted>
              ),
          },
        ]}
        bulk={[{ label: t('remove'), icon: Trash2, hidden: frozen, each: remove, undo: restore }]}
        empty={
          <Empty icon={ListChecks} title={t('filter-list-empty')}>
            {t(`filter-list-${kind}-empty`)}
          </Empty>
        }
      />
      {scope.level !== 'cluster' && (
        <Card>
          <Switch
            label={t('filter-ignore')}
            help={t('filter-ignore-help')}
            disabled={frozen}
            value={policy.ignore_inherited_allowlists}
            onChange={ignore}
          />
        </Card>
      )}
      {adding !== undefined && (
        <AddDialog {...props} allows={adding} onClose={() => setAdding(undefined)} />
      )}
    </>
  );
}
