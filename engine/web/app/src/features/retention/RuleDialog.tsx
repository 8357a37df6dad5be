// Adds or changes one retention rule.

import { useT } from '@/i18n';
import { Checkbox, Dialog, Form, NumberField, Select, TextField, useForm } from '@/ui';
import { useState } from 'react';
import { keyOf, type Level, type Rule } from './level';
import { Preview, type Proposal } from './Preview';

const FOLDERS = ['trash', 'junk', 'inbox', 'sent', 'drafts', 'archive', 'named', 'all'] as const;
const DAYS_MAX = 36_500;

interface Props {
  level: Level;
  rules: Rule[];
  /** The rule to change. Without it, the dialog adds one. */
  edited?: Rule;
  onClose: () => void;
}

interface Values {
  folder: Rule['folder'];
  name: string;
  subfolders: boolean;
  days: number | null;
}

const ruleOf = ({ folder, name, subfolders, days }: Values): Rule => ({
  folder,
  name: folder === 'named' ? name.trim() : null,
  subfolders,
  days: days ?? 0,
});

export function RuleDialog({ level, rules, edited, onClose }: Props) {
  const t = useT();
  const [proposal, setProposal] = useState<Proposal>();
  const others = rules.filter((rule) => !edited || keyOf(rule) !== keyOf(edited));
  const form = useForm<Values, Proposal>({
    initial: {
      folder: edited?.folder ?? 'trash',
      name: edited?.name ?? '',
      subfolders: edited?.subfolders ?? true,
      days: edited?.days ?? null,
    },
    validate: (values) => ({
      folder: others.map(keyOf).includes(keyOf(ruleOf(values))) && t('retention-duplicate'),
      days: !Number.isInteger(values.days ?? 0) && t('field-invalid'),
    }),
    submit: async (values) => {
      const proposed = [...others, ruleOf(values)];
      return { rules: proposed, preview: await level.preview(proposed) };
    },
    onDone: setProposal,
  });
  const { folder } = form.values;
  return (
    <Dialog title={t(edited ? 'retention-edit' : 'retention-add')} onClose={onClose}>
      {proposal ? (
        <Preview {...{ level, proposal, onClose }} onBack={() => setProposal(undefined)} />
      ) : (
        <Form form={form} submit={t('retention-preview')} onCancel={onClose}>
          <Select
            {...form.field('folder')}
            label={t('retention-folder')}
            options={FOLDERS.map((value) => ({ value, label: t(`retention-folder-${value}`) }))}
            autoFocus
          />
          {folder === 'named' && (
            <TextField
              {...form.field('name')}
              label={t('retention-name')}
              help={t('retention-name-help')}
              required
            />
          )}
          {folder !== 'all' && (
            <Checkbox {...form.field('subfolders')} label={t('retention-with-subfolders')} />
          )}
          <NumberField
            {...form.field('days')}
            label={t('retention-days')}
            help={t('retention-days-help')}
            min={0}
            max={DAYS_MAX}
            required
          />
        </Form>
      )}
    </Dialog>
  );
}
