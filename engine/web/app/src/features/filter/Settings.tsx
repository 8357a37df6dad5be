// The settings of a policy. Each can be inherited, and then shows its value and its source.

import type { Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  Card,
  confirm,
  Fieldset,
  Form,
  NumberField,
  Select,
  TextArea,
  TextField,
  useForm,
} from '@/ui';
import { changePolicy, useIsFrozen, type Policy, type Scope, type Update } from './scope';

type Setting = keyof Policy['inherited']['sources'];
type NumberSetting = 'threshold' | 'reject_threshold' | 'junk_days' | 'quota_warning_percent';
type Mode = Schemas['SpamAction'] | '';
type TextChoice = '' | 'own' | 'none';
type Choice = '' | 'on' | 'off';

const choiceOf = (text: string | null): TextChoice => (text === null ? '' : text ? 'own' : 'none');
const textOf = (choice: TextChoice, text: string) => ({ '': null, own: text, none: '' })[choice];
const switchOf = (on: boolean | null | undefined): Choice => (on == null ? '' : on ? 'on' : 'off');
const stateOf = (choice: Choice) => (choice ? choice === 'on' : null);

const valuesOf = (policy: Policy) => ({
  mode: (policy.mode ?? '') as Mode,
  threshold: policy.threshold,
  reject_dmarc: switchOf(policy.reject_dmarc),
  reject_threshold: policy.reject_threshold,
  bayes_sensitivity: `${policy.bayes_sensitivity ?? ''}`,
  tag: choiceOf(policy.subject_tag),
  subject_tag: policy.subject_tag || policy.inherited.subject_tag,
  warning: choiceOf(policy.warning_text),
  warning_text: policy.warning_text || policy.inherited.warning_text,
  junk_days: policy.junk_days,
  quota_warning_percent: policy.quota_warning_percent,
  challenge: switchOf(policy.stages.challenge),
  allowlist_on_release: switchOf(policy.allowlist_on_release),
  quarantine_digest: switchOf(policy.quarantine_digest),
  auto_allowlist: switchOf(policy.stages.auto_allowlist),
});

const updateOf = (values: ReturnType<typeof valuesOf>): Update => ({
  mode: values.mode || null,
  threshold: values.threshold,
  reject_dmarc: stateOf(values.reject_dmarc),
  reject_threshold: values.reject_threshold,
  bayes_sensitivity: Number(values.bayes_sensitivity) || null,
  subject_tag: textOf(values.tag, values.subject_tag),
  warning_text: textOf(values.warning, values.warning_text),
  junk_days: values.junk_days,
  quota_warning_percent: values.quota_warning_percent,
  allowlist_on_release: stateOf(values.allowlist_on_release),
  quarantine_digest: stateOf(values.quarantine_digest),
  stages: { challenge: stateOf(values.challenge), auto_allowlist: stateOf(values.auto_allowlist) },
});

export function Settings({ scope, policy }: { scope: Scope; policy: Policy }) {
  const [t, f, disabled] = [useT(), useFormat(), useIsFrozen()];
  const { inherited } = policy;
  const whole = (value: number | null) =>
    value !== null && !Number.isInteger(value) && t('filter-whole-number');
  const form = useForm({
    initial: valuesOf(policy),
    validate: (values) => ({
      junk_days: whole(values.junk_days),
      quota_warning_percent: whole(values.quota_warning_percent),
    }),
    submit: (values) => changePolicy(scope, updateOf(values)),
    success: t('saved'),
  });
  const from = (value: string, source: string) => t('filter-inherited', { value, source });
  const inherit = (name: Setting, value: string) => ({
    value: '' as const,
    label: from(value, inherited.sources[name]),
  });
  const number = (name: NumberSetting, help: string) => ({
    ...form.field(name),
    disabled,
    placeholder: f.number(inherited[name]),
    help: `${help} ${t('filter-if-empty', { value: inherit(name, f.number(inherited[name])).label })}`,
  });
  const onOff = (on: boolean, source: string) => [
    { value: '' as const, label: from(t(on ? 'on' : 'off'), source) },
    { value: 'on' as const, label: t('on') },
    { value: 'off' as const, label: t('off') },
  ];
  const check = (name: string) => policy.checks.find((one) => one.name === name);
  const stage = (name: string) =>
    onOff(check(name)?.inherited_enabled ?? true, check(name)?.inherited_source ?? 'default');
  const texts = (name: 'subject_tag' | 'warning_text', shown: string) => [
    inherit(name, inherited[name] ? shown : t('none')),
    { value: 'own' as const, label: t('filter-own-text') },
    { value: 'none' as const, label: t('none') },
  ];
  const modes: Schemas['SpamAction'][] = [
    'junk',
    'quarantine',
    'tag',
    ...(scope.account ? (['delete'] as const) : []),
  ];
  const chooseMode = async (mode: Mode) => {
    const warning = {
      title: t('filter-delete-title'),
      body: t('filter-delete-body'),
      action: t('filter-delete-action'),
      danger: true,
    };
    if (mode !== 'delete' || (await confirm(warning))) form.set('mode', mode);
  };
  const level = (value: number) => t('filter-level-value', { level: value });
  const { values } = form;
  return (
    <Card>
      <Form form={form} submit={t('save')} disabled={disabled}>
        <Fieldset legend={t('filter-handling')}>
          <Select
            {...form.field('mode')}
            onChange={chooseMode}
            disabled={disabled}
            label={t('filter-mode')}
            help={t(`filter-mode-${values.mode || inherited.mode}-help`)}
            options={[
              inherit('mode', t(`filter-mode-${inherited.mode}`)),
              ...modes.map((value) => ({ value, label: t(`filter-mode-${value}`) })),
            ]}
          />
          <NumberField
            {...number('threshold', t('filter-threshold-help'))}
            label={t('filter-threshold')}
            min={1}
            max={100}
            step={0.1}
          />
          <Select
            {...form.field('bayes_sensitivity')}
            disabled={disabled}
            label={t('filter-level')}
            help={t('filter-level-help')}
            options={[
              inherit('bayes_sensitivity', level(inherited.bayes_sensitivity)),
              ...[1, 2, 3, 4, 5, 6, 7].map((n) => ({ value: `${n}`, label: level(n) })),
            ]}
          />
          <NumberField
            {...number('junk_days', t('filter-junk-days-help'))}
            label={t('filter-junk-days')}
            min={0}
            max={3650}
          />
          <Select
            {...form.field('quarantine_digest')}
            disabled={disabled}
            label={t('filter-digest')}
            help={t('filter-digest-help')}
            options={onOff(inherited.quarantine_digest, inherited.sources.quarantine_digest)}
          />
        </Fieldset>
        <Fieldset legend={t('filter-rejecting')} help={t('filter-rejecting-help')}>
          <Select
            {...form.field('reject_dmarc')}
            disabled={disabled}
            label={t('filter-reject-dmarc')}
            help={t('filter-reject-dmarc-help')}
            options={onOff(inherited.reject_dmarc, inherited.sources.reject_dmarc)}
          />
          <NumberField
            {...number('reject_threshold', t('filter-reject-score-help'))}
            label={t('filter-reject-score')}
            min={0}
            max={100}
            step={0.1}
          />
        </Fieldset>
        <Fieldset legend={t('filter-marking')} help={t('filter-marking-help')}>
          <Select
            {...form.field('tag')}
            disabled={disabled}
            label={t('filter-tag')}
            options={texts('subject_tag', inherited.subject_tag)}
          />
          {values.tag === 'own' && (
            <TextField
              {...form.field('subject_tag')}
              disabled={disabled}
              required
              label={t('filter-tag-text')}
            />
          )}
          <Select
            {...form.field('warning')}
            disabled={disabled}
            label={t('filter-warning')}
            help={!values.warning && inherited.warning_text}
            options={texts('warning_text', t('filter-standard-text'))}
          />
          {values.warning === 'own' && (
            <TextArea
              {...form.field('warning_text')}
              disabled={disabled}
              required
              rows={3}
              label={t('filter-warning-text')}
            />
          )}
        </Fieldset>
        <Fieldset legend={t('filter-known-senders')}>
          <Select
            {...form.field('auto_allowlist')}
            disabled={disabled}
            label={t('check-auto-allowlist')}
            help={t('check-auto-allowlist-help')}
            options={stage('auto_allowlist')}
          />
          <Select
            {...form.field('challenge')}
            disabled={disabled}
            label={t('check-challenge')}
            options={stage('challenge')}
            help={`${t('check-challenge-help')} ${check('challenge')?.available ? '' : t('filter-challenge-unavailable')}`}
          />
          <Select
            {...form.field('allowlist_on_release')}
            disabled={disabled}
            label={t('filter-allow-on-release')}
            help={t('filter-allow-on-release-help')}
            options={onOff(inherited.allowlist_on_release, inherited.sources.allowlist_on_release)}
          />
        </Fieldset>
        <Fieldset legend={t('filter-mailbox')}>
          <NumberField
            {...number('quota_warning_percent', t('filter-quota-warning-help'))}
            label={t('filter-quota-warning')}
            min={0}
            max={100}
            suffix="%"
          />
        </Fieldset>
      </Form>
    </Card>
  );
}
