import { api, ApiError, call, refresh, useGet, type Schemas } from '@/api';
import { useSearchParam } from '@/app';
import { useFormat, useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Card,
  confirm,
  DataTable,
  Empty,
  Form,
  Loaded,
  Muted,
  Page,
  Pre,
  Row,
  Stack,
  Tabs,
  TextArea,
  toast,
  useForm,
} from '@/ui';
import {
  ArrowDown,
  ArrowUp,
  ListFilter,
  Pencil,
  Play,
  Plus,
  Power,
  PowerOff,
  Trash2,
} from 'lucide-react';
import { useState } from 'react';
import { RuleDialog } from './RuleDialog';
import { RuleRunDialog } from './RuleRun';
import { OtherScripts, RulesUnused } from './Scripts';
import { PausedForwards } from './PausedForwards';
import { DeadDestinations, folderName, useParamsOfAccount } from './shared';

type Rule = Schemas['Rule'];
type Stored = Schemas['Rules'];

const isConflict = (error: unknown) => error instanceof ApiError && error.code === 'rules-changed';

export default function Rules() {
  const t = useT();
  const rules = useGet('/accounts/{account}/rules', { params: useParamsOfAccount() });
  return (
    <Page title={t('own-rules')} help={t('own-rules-help')}>
      <DeadDestinations />
      <PausedForwards />
      {rules.data && <RulesUnused stored={rules.data} />}
      <Loaded query={rules}>
        {(stored) => (
          <Tabs
            label={t('own-rules')}
            tabs={[
              {
                id: 'list',
                label: t('own-rules'),
                content: stored.rules ? (
                  <List revision={stored.revision} rules={stored.rules} />
                ) : (
                  <HandWritten stored={stored} />
                ),
              },
              { id: 'script', label: t('own-script'), content: <Script stored={stored} /> },
            ]}
          />
        )}
      </Loaded>
    </Page>
  );
}

function List({ revision, rules }: { revision: number; rules: Rule[] }) {
  const [t, params] = [useT(), useParamsOfAccount()];
  // The webmail leads here to make a rule for a sender.
  const [sender] = useSearchParam('sender');
  const [editing, setEditing] = useState<{ rule?: Rule; sender?: string } | undefined>(
    sender ? { sender } : undefined,
  );
  const [running, setRunning] = useState<Rule>();
  const put = (body: Schemas['RulesUpdate']) =>
    call(api.PUT('/accounts/{account}/rules', { params, body })).catch(async (error: unknown) => {
      if (isConflict(error)) await refresh();
      throw error;
    });
  const change = async (list: Rule[], text = t('saved')) => {
    const saved = await put({ revision, rules: list });
    toast(text, { undo: () => put({ revision: saved.revision, rules }) });
  };
  const spliced = (index: number, count: number, ...added: Rule[]) => [
    ...rules.slice(0, index),
    ...added,
    ...rules.slice(index + count),
  ];
  const swap = (index: number) => change(spliced(index, 2, rules[index + 1], rules[index]));
  const has = (rows: { rule: Rule }[], rule: Rule) => rows.some((row) => row.rule === rule);
  const enable = (rows: { rule: Rule }[], enabled: boolean) =>
    change(rules.map((rule) => (has(rows, rule) ? { ...rule, enabled } : rule)));
  // The list may have been read again since the dialog opened, so the rule is found by its content.
  const original = editing?.rule;
  const found =
    original && rules.includes(original)
      ? rules.indexOf(original)
      : rules.findIndex((rule) => JSON.stringify(rule) === JSON.stringify(original));
  const place = found < 0 ? rules.length : found;
  const add = (
    <Button variant="primary" icon={Plus} onPress={() => setEditing({})}>
      {t('own-rule-new')}
    </Button>
  );
  return (
    <>
      <Card
        flush
        description={rules.length > 0 && t('own-rules-order')}
        actions={rules.length > 0 && add}
      >
        {rules.length === 0 ? (
          <Empty icon={ListFilter} title={t('own-rules-none')} action={add}>
            {t('own-rules-none-help')}
          </Empty>
        ) : (
          <DataTable
            label={t('own-rules')}
            rows={rules.map((rule, index) => ({ rule, index }))}
            // After a change the positions mean other rules, so the selection must not survive it.
            rowKey={({ index }) => `${revision} ${index}`}
            bulk={[
              { label: t('own-switch-on'), icon: Power, all: (rows) => enable(rows, true) },
              { label: t('own-switch-off'), icon: PowerOff, all: (rows) => enable(rows, false) },
              {
                label: t('delete'),
                icon: Trash2,
                danger: true,
                all: (rows) =>
                  change(
                    rules.filter((rule) => !has(rows, rule)),
                    t('deleted'),
                  ),
              },
            ]}
            rowName={({ rule }) => rule.name}
            columns={[
              {
                id: 'name',
                header: t('name'),
                cell: ({ rule, index }) => (
                  <Row>
                    <span>
                      {index + 1}. {rule.name}
                    </span>
                    {!rule.enabled && <Badge>{t('off')}</Badge>}
                  </Row>
                ),
              },
              {
                id: 'if',
                header: t('own-rule-if'),
                // The order of the rules is their meaning, so the list is searched but never sorted.
                sortable: false,
                value: ({ rule }) => rule.conditions.map(({ value }) => value).join(' '),
                cell: ({ rule }) => <Conditions rule={rule} />,
              },
              {
                id: 'then',
                header: t('own-rule-then'),
                sortable: false,
                value: ({ rule: { actions } }) =>
                  [folderName(actions.move_to ?? ''), actions.labels, actions.forward_to].join(' '),
                cell: ({ rule }) => <Actions actions={rule.actions} />,
              },
            ]}
            rowActions={({ rule, index }) => [
              { label: t('edit'), icon: Pencil, onAction: () => setEditing({ rule }) },
              { label: t('own-run'), icon: Play, onAction: () => setRunning(rule) },
              {
                label: t('own-rule-up'),
                icon: ArrowUp,
                hidden: index === 0,
                onAction: () => swap(index - 1),
              },
              {
                label: t('own-rule-down'),
                icon: ArrowDown,
                hidden: index === rules.length - 1,
                onAction: () => swap(index),
              },
              {
                label: t(rule.enabled ? 'own-switch-off' : 'own-switch-on'),
                icon: rule.enabled ? PowerOff : Power,
                onAction: () => change(spliced(index, 1, { ...rule, enabled: !rule.enabled })),
              },
              {
                label: t('delete'),
                icon: Trash2,
                danger: true,
                onAction: () => change(spliced(index, 1), t('deleted')),
              },
            ]}
          />
        )}
      </Card>
      {editing && (
        <RuleDialog
          sender={editing.sender}
          stored={original}
          place={place}
          isGone={Boolean(original) && found < 0}
          save={(rule) => put({ revision, rules: spliced(place, 1, rule) })}
          onRun={setRunning}
          onClose={() => setEditing(undefined)}
        />
      )}
      {running && <RuleRunDialog rule={running} onClose={() => setRunning(undefined)} />}
    </>
  );
}

function Conditions({ rule: { conditions, any } }: { rule: Rule }) {
  const [t, f] = [useT(), useFormat()];
  if (conditions.length === 0) return t('own-every-message');
  return (
    <div>
      {conditions.map(({ field, header, comparison, value, bytes }, index) => (
        <div key={index}>
          {index > 0 && <Muted>{t(any ? 'own-or' : 'own-and')} </Muted>}
          {field === 'header' ? header : t(`own-field-${field}`)} {t(`own-compare-${comparison}`)}{' '}
          <strong>{field === 'size' ? f.size(bytes ?? 0) : value}</strong>
        </div>
      ))}
    </div>
  );
}

function Actions({ actions }: { actions: Rule['actions'] }) {
  const [t, f] = [useT(), useFormat()];
  const { move_to, labels = [], forward_to = [] } = actions;
  const lines = [
    move_to && t('own-does-move', { folder: folderName(move_to) }),
    actions.discard && t('own-action-discard'),
    actions.mark_read && t('own-action-read'),
    actions.flag && t('own-action-flag'),
    labels.length > 0 && t('own-does-label', { labels: f.list(labels) }),
    forward_to.length > 0 && t('own-does-forward', { to: f.list(forward_to) }),
    actions.stop && <Muted>{t('own-action-stop')}</Muted>,
  ];
  return <div>{lines.map((line, index) => line && <div key={index}>{line}</div>)}</div>;
}

function useSaveScript() {
  const params = useParamsOfAccount();
  return (body: Schemas['RulesScriptUpdate']) =>
    call(api.PUT('/accounts/{account}/rules/script', { params, body }));
}

function HandWritten({ stored: { revision } }: { stored: Stored }) {
  const [t, save, [, setTab]] = [useT(), useSaveScript(), useSearchParam('tab')];
  const startOver = async () => {
    const title = t('own-start-over');
    if (await confirm({ title, body: t('own-start-over-help'), action: title }))
      await save({ revision, script: '' });
  };
  return (
    <Card>
      <Empty
        icon={ListFilter}
        title={t('own-hand-written')}
        action={
          <>
            <Button variant="primary" onPress={() => setTab('script')}>
              {t('own-script-edit')}
            </Button>
            <Button onPress={startOver}>{t('own-start-over')}</Button>
          </>
        }
      >
        {t('own-hand-written-help')}
      </Empty>
    </Card>
  );
}

function Script({ stored }: { stored: Stored }) {
  const [t, save] = [useT(), useSaveScript()];
  const [conflict, setConflict] = useState(false);
  const form = useForm({
    initial: { script: stored.script ?? '', revision: stored.revision },
    async submit({ script, revision }) {
      try {
        // A user who has been told of the other change may replace it.
        await save({ script, revision: conflict ? stored.revision : revision });
        setConflict(false);
      } catch (error) {
        if (isConflict(error)) await refresh().then(() => setConflict(true));
        if (error instanceof ApiError && error.code === 'invalid-sieve') pointAt(script, error);
        throw error;
      }
    },
    success: t('saved'),
  });
  const edit = (script: string) => {
    // From the first keystroke on, the revision no longer follows the server.
    form.set('revision', form.values.revision);
    form.set('script', script);
  };
  const pointAt = (script: string, { values }: ApiError) => {
    const lines = script.split('\n').slice(0, Number(values.line) - 1);
    const offset = lines.reduce((sum, line) => sum + line.length + 1, Number(values.column) - 1);
    form.element.current?.querySelector('textarea')?.setSelectionRange(offset, offset + 1);
  };
  const { previous } = stored;
  return (
    <Stack gap="l">
      <Card description={t('own-script-help')}>
        <Form form={form} submit={t('save')}>
          <TextArea
            {...form.field('script')}
            onChange={edit}
            label={t('own-script-source')}
            rows={16}
            mono
          />
          {conflict && (
            <Alert tone="warning" title={t('own-script-conflict')}>
              <Pre>{stored.script}</Pre>
            </Alert>
          )}
        </Form>
      </Card>
      <OtherScripts stored={stored} />
      {previous !== null && (
        <Card
          title={t('own-script-previous')}
          description={t('own-script-previous-help')}
          actions={<Button onPress={() => edit(previous)}>{t('own-script-restore')}</Button>}
        >
          <Pre>{previous}</Pre>
        </Card>
      )}
    </Stack>
  );
}
