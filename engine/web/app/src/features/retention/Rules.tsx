// The retention rules of a customer, a domain or an account.

import type { Schemas } from '@/api';
import { useT } from '@/i18n';
import { Alert, Button, Card, Dialog, Empty, Loaded, Page, Table } from '@/ui';
import type { Column } from '@/ui';
import { useQuery } from '@tanstack/react-query';
import { CalendarClock, Pencil, Plus, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { folderOf, keyOf, useLevel, type Level, type Rule } from './level';
import { Preview } from './Preview';
import { RuleDialog } from './RuleDialog';

type Editing = { action: 'add' } | { action: 'edit' | 'remove'; rule: Rule };

function useColumns(): Column<Rule>[] {
  const t = useT();
  return [
    { id: 'folder', header: t('retention-folder'), cell: (rule) => folderOf(t, rule) },
    {
      id: 'subfolders',
      header: t('retention-subfolders'),
      cell: ({ subfolders }) => t(subfolders ? 'yes' : 'no'),
    },
    {
      id: 'days',
      header: t('retention-deleted'),
      cell: ({ days }) => (days > 0 ? t('retention-after', { count: days }) : t('retention-never')),
    },
  ];
}

/** Without the rule, a wider one may cover its folder, so a removal has a preview too. */
function RemoveDialog(props: { level: Level; remaining: Rule[]; onClose: () => void }) {
  const t = useT();
  const { level, remaining: rules, onClose } = props;
  const query = useQuery({
    queryKey: ['retention-preview', level.kind, level.name, rules],
    queryFn: () => level.preview(rules),
    staleTime: 'static',
    gcTime: 0,
  });
  return (
    <Dialog title={t('retention-remove')} onClose={onClose}>
      <Loaded query={query}>
        {(preview) => <Preview {...{ level, onClose }} proposal={{ rules, preview }} />}
      </Loaded>
    </Dialog>
  );
}

function Inherited({ inherited }: Pick<Schemas['RetentionRules'], 'inherited'>) {
  const t = useT();
  const columns = useColumns();
  const rows = inherited.map(({ source, rule }) => ({ ...rule, source }));
  return (
    <Card title={t('retention-inherited')} description={t('retention-inherited-help')} flush>
      <Table
        label={t('retention-inherited')}
        rows={rows}
        rowKey={(row) => `${row.source}/${keyOf(row)}`}
        columns={[
          ...columns,
          {
            id: 'source',
            header: t('retention-source'),
            cell: ({ source }) => t(`retention-source-${source}`),
          },
        ]}
      />
    </Card>
  );
}

function Overview({ level, all }: { level: Level; all: Schemas['RetentionRules'] }) {
  const t = useT();
  const columns = useColumns();
  const [editing, setEditing] = useState<Editing>();
  // The list is read again before a dialog closes, which must still see the rules that it began with.
  const [rules, setRules] = useState(all.rules);
  const open = (next: Editing) => {
    setRules(all.rules);
    setEditing(next);
  };
  const onClose = () => setEditing(undefined);
  const add = all.in_plan && (
    <Button variant="primary" icon={Plus} onPress={() => open({ action: 'add' })}>
      {t('retention-add')}
    </Button>
  );
  return (
    <>
      {!all.in_plan && <Alert>{t('retention-not-in-plan')}</Alert>}
      {all.held_accounts > 0 && <Alert>{t('retention-held', { count: all.held_accounts })}</Alert>}
      <Card title={t(`retention-own-${level.kind}`)} actions={add} flush>
        {all.rules.length === 0 ? (
          <Empty icon={CalendarClock} title={t('retention-none')}>
            {t('retention-junk')}
          </Empty>
        ) : (
          <Table
            label={t(`retention-own-${level.kind}`)}
            rows={all.rules}
            rowKey={keyOf}
            rowName={(rule) => folderOf(t, rule)}
            columns={columns}
            rowActions={(rule) => [
              {
                label: t('edit'),
                icon: Pencil,
                hidden: !all.in_plan,
                onAction: () => open({ action: 'edit', rule }),
              },
              {
                label: t('remove'),
                icon: Trash2,
                danger: true,
                onAction: () => open({ action: 'remove', rule }),
              },
            ]}
          />
        )}
      </Card>
      {all.inherited.length > 0 && <Inherited inherited={all.inherited} />}
      {editing?.action === 'add' && <RuleDialog {...{ level, rules, onClose }} />}
      {editing?.action === 'edit' && (
        <RuleDialog {...{ level, rules, onClose }} edited={editing.rule} />
      )}
      {editing?.action === 'remove' && (
        <RemoveDialog
          {...{ level, onClose }}
          remaining={rules.filter((rule) => rule !== editing.rule)}
        />
      )}
    </>
  );
}

export default function RulesScreen() {
  const t = useT();
  const level = useLevel();
  const query = useQuery({ queryKey: ['retention', level.kind, level.name], queryFn: level.show });
  return (
    <Page title={t('retention-title')} help={t('retention-help')}>
      <Loaded query={query}>{(all) => <Overview {...{ level, all }} />}</Loaded>
    </Page>
  );
}
