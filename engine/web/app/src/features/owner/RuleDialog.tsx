import type { Schemas } from '@/api';
import { useT } from '@/i18n';
import {
  AddressField,
  Alert,
  Button,
  Checkbox,
  Dialog,
  Fieldset,
  Form,
  Grid,
  IconButton,
  ListField,
  Row,
  Select,
  SizeField,
  TextField,
  useForm,
  type FormState,
} from '@/ui';
import { Eye, Plus, X } from 'lucide-react';
import { useState } from 'react';
import './owner.css';
import { RuleRunDialog } from './RuleRun';
import { useFolderOptions, useMay } from './shared';

type Rule = Schemas['Rule'];
type Condition = Required<Schemas['RuleCondition']>;

const FIELDS = ['sender', 'recipient', 'subject', 'text', 'header', 'size'] as const;
const NEW_CONDITION: Condition = {
  field: 'sender',
  header: '',
  comparison: 'contains',
  value: '',
  bytes: null,
};

function comparisonsOf(field: Condition['field']): Condition['comparison'][] {
  if (field === 'size') return ['over', 'under'];
  if (field === 'text') return ['contains', 'not-contains'];
  return ['contains', 'not-contains', 'is', 'is-not', 'starts-with', 'ends-with'];
}

interface Values {
  name: string;
  match: 'all' | 'any';
  conditions: Condition[];
  /** `stay`, `new`, `discard`, or `/` and the name of a folder. */
  place: string;
  move_to: string;
  labels: string[];
  forward_to: string[];
  flag: boolean;
  mark_read: boolean;
  stop: boolean;
  run: boolean;
  /** The controls of conditions, which have names only so that errors can stand beside them. */
  [control: `${'value' | 'header'}-${number}`]: undefined;
}

function valuesOf(rule?: Rule, sender = ''): Values {
  const {
    move_to,
    discard,
    labels = [],
    forward_to = [],
    flag = false,
    mark_read = false,
    stop = true,
  } = rule?.actions ?? {};
  return {
    name: rule?.name ?? sender,
    match: rule?.any ? 'any' : 'all',
    conditions: rule?.conditions.map((one) => ({ ...NEW_CONDITION, ...one })) ?? [
      { ...NEW_CONDITION, value: sender },
    ],
    place: move_to ? `/${move_to}` : discard ? 'discard' : 'stay',
    move_to: '',
    ...{ labels, forward_to, flag, mark_read, stop, run: false },
  };
}

function ruleOf(values: Values, enabled = true): Rule {
  const { name, conditions, place, labels, forward_to, flag, mark_read, stop } = values;
  const move_to =
    place === 'new' ? values.move_to.trim() : place.startsWith('/') ? place.slice(1) : null;
  return {
    ...{ name, enabled, any: values.match === 'any' },
    conditions: conditions.map((one) => ({ ...one, value: one.value.trim() || one.value })),
    actions: { move_to, discard: place === 'discard', labels, forward_to, flag, mark_read, stop },
  };
}

export function RuleDialog(props: {
  stored?: Rule;
  /** The address that a new rule begins with. */
  sender?: string;
  /** The index of the rule in the list that is saved. */
  place: number;
  /** Whether the stored rule was changed or deleted elsewhere. */
  isGone: boolean;
  save: (rule: Rule) => Promise<unknown>;
  onRun: (rule: Rule) => void;
  onClose: () => void;
}) {
  const { stored, onClose } = props;
  const [t, may] = [useT(), useMay()];
  // Mail that a rule puts among the snoozed has no time to return.
  const folders = useFolderOptions().filter(({ value }) => value !== 'Snoozed');
  const [previewed, setPreviewed] = useState<Rule>();
  const fields: Record<string, keyof Values> = {
    'forward-outside': 'forward_to',
    'unknown-recipient': 'forward_to',
  };
  const form = useForm<Values, Rule>({
    initial: valuesOf(stored, props.sender),
    async submit(values) {
      values.conditions.forEach((_, index) => {
        fields[`rules.${props.place}.conditions.${index}.value`] = `value-${index}`;
        fields[`rules.${props.place}.conditions.${index}.header`] = `header-${index}`;
      });
      const rule = ruleOf(values, stored?.enabled);
      await props.save(rule);
      return rule;
    },
    success: t('saved'),
    onDone(rule) {
      onClose();
      if (form.values.run) props.onRun(rule);
    },
    fields,
  });
  const { conditions, place, match } = form.values;
  const places = folders.map(({ value, label }) => ({
    value: `/${value}`,
    label: t('own-does-move', { folder: label }),
  }));
  const missing = stored?.actions.move_to;
  if (missing && !folders.some(({ value }) => value === missing))
    places.push({ value: `/${missing}`, label: t('own-does-move', { folder: missing }) });
  // A preview needs only the conditions.
  const preview = () =>
    setPreviewed({ ...ruleOf(form.values), name: t('own-preview'), actions: { stop: true } });
  return (
    <Dialog wide title={t(stored ? 'own-rule-edit' : 'own-rule-new')} onClose={onClose}>
      <Form
        form={form}
        submit={t('save')}
        onCancel={onClose}
        actions={
          <Button icon={Eye} onPress={preview}>
            {t('own-preview')}
          </Button>
        }
      >
        {props.isGone && !form.busy && <Alert tone="warning">{t('own-rule-gone')}</Alert>}
        <TextField
          {...form.field('name')}
          label={t('name')}
          placeholder={t('own-rule-example')}
          required
          autoFocus
        />
        <Fieldset
          legend={t('own-rule-if')}
          help={conditions.length === 0 && t('own-rule-no-conditions')}
        >
          {conditions.length > 1 && (
            <Select
              {...form.field('match')}
              value={match}
              hideLabel
              label={t('own-rule-match')}
              options={[
                { value: 'all', label: t('own-rule-all') },
                { value: 'any', label: t('own-rule-any') },
              ]}
            />
          )}
          {conditions.map((_, index) => (
            <ConditionRow key={index} form={form} index={index} />
          ))}
          <Row>
            <Button
              small
              icon={Plus}
              onPress={() => form.set('conditions', [...conditions, NEW_CONDITION])}
            >
              {t('own-condition-add')}
            </Button>
          </Row>
        </Fieldset>
        <Fieldset legend={t('own-rule-then')}>
          <Grid columns={2}>
            <Select
              {...form.field('place')}
              label={t('own-action-place')}
              options={[
                { value: 'stay', label: t('own-action-stay') },
                ...places,
                { value: 'new', label: t('own-action-new') },
                { value: 'discard', label: t('own-action-discard') },
              ]}
            />
            {place === 'new' && (
              <TextField {...form.field('move_to')} label={t('own-action-new-name')} required />
            )}
          </Grid>
          {place === 'discard' && <Alert tone="warning">{t('own-action-discard-help')}</Alert>}
          <Grid columns={2}>
            <Checkbox {...form.field('mark_read')} label={t('own-action-read')} />
            <Checkbox {...form.field('flag')} label={t('own-action-flag')} />
            <ListField
              {...form.field('labels')}
              offer="none"
              label={t('own-action-labels')}
              help={t('own-action-labels-help')}
            />
            {may.passMailOn && (
              <ListField
                {...form.field('forward_to')}
                label={t('own-action-forward')}
                help={!may.forwardOutside && t('own-forward-inside-only')}
              />
            )}
          </Grid>
          <Checkbox
            {...form.field('stop')}
            label={t('own-action-stop')}
            help={t('own-action-stop-help')}
          />
        </Fieldset>
        <Checkbox {...form.field('run')} label={t('own-rule-run')} />
      </Form>
      {previewed && (
        <RuleRunDialog rule={previewed} previewOnly onClose={() => setPreviewed(undefined)} />
      )}
    </Dialog>
  );
}

function ConditionRow({ form, index }: { form: FormState<Values>; index: number }) {
  const t = useT();
  const { conditions } = form.values;
  const { field, header, comparison, value, bytes } = conditions[index];
  const [valueName, headerName] = [`value-${index}`, `header-${index}`] as const;
  const change = (edit: Partial<Condition>) => {
    form.set(
      'conditions',
      conditions.map((one, at) => (at === index ? { ...one, ...edit } : one)),
    );
    for (const name of [valueName, headerName]) form.set(name, undefined);
  };
  const setField = (chosen: Condition['field']) => {
    const offered = comparisonsOf(chosen);
    change({ field: chosen, comparison: offered.includes(comparison) ? comparison : offered[0] });
  };
  const number = index + 1;
  const entry = {
    ...form.field(valueName),
    label: t('own-condition-value', { number }),
    hideLabel: true,
    required: true,
  };
  return (
    <div className="own-condition">
      <Select
        hideLabel
        label={t('own-condition-field', { number })}
        value={field}
        onChange={setField}
        options={FIELDS.map((name) => ({ value: name, label: t(`own-field-${name}`) }))}
      />
      {field === 'header' && (
        <TextField
          {...form.field(headerName)}
          hideLabel
          required
          label={t('own-condition-header', { number })}
          placeholder="List-Id"
          value={header}
          onChange={(text) => change({ header: text })}
        />
      )}
      <Select
        hideLabel
        label={t('own-condition-comparison', { number })}
        value={comparison}
        onChange={(chosen) => change({ comparison: chosen })}
        options={comparisonsOf(field).map((name) => ({
          value: name,
          label: t(`own-compare-${name}`),
        }))}
      />
      {field === 'size' ? (
        <SizeField
          {...entry}
          small
          value={bytes ?? null}
          onChange={(size) => change({ bytes: size })}
        />
      ) : field === 'sender' || field === 'recipient' ? (
        <AddressField
          {...entry}
          asTyped
          value={value}
          onChange={(text) => change({ value: text })}
        />
      ) : (
        <TextField {...entry} value={value} onChange={(text) => change({ value: text })} />
      )}
      <IconButton
        icon={X}
        label={t('own-condition-remove', { number })}
        onPress={() =>
          form.set(
            'conditions',
            conditions.filter((_, at) => at !== index),
          )
        }
      />
    </div>
  );
}
