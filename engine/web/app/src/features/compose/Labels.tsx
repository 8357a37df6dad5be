// The labels: keywords of emails, to which the settings give a name and a colour.

import { fold, useT } from '@/i18n';
import { randomId } from '@/random';
import { Button, Card, Dialog, Form, IconButton, TextField, toast, useForm } from '@/ui';
import { Pencil, Plus, Tag, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { getMailSettings, LABEL_COLORS, saveMailSettings, type Label } from './settings';

const NAME_MAX = 40;

/** A keyword that other mail programs can show. It stays when the label is renamed. */
function keywordFor(name: string, labels: Label[]) {
  const word = fold(name)
    .replace(/[^a-z\d]+/g, '_')
    .replace(/^_|_$/g, '');
  const isFree = word && !labels.some(({ keyword }) => keyword === word);
  return isFree ? word : `${word || 'label'}_${randomId().slice(0, 6)}`;
}

function LabelDialog(props: { label?: Label; labels: Label[]; onClose: () => void }) {
  const { label, labels, onClose } = props;
  const t = useT();
  const others = labels.filter(({ keyword }) => keyword !== label?.keyword);
  const [initial] = useState({
    name: label?.name ?? '',
    color: label?.color ?? LABEL_COLORS[labels.length % LABEL_COLORS.length],
  });
  const form = useForm({
    initial,
    validate: ({ name }) => ({
      name: name.trim()
        ? others.some((other) => other.name === name.trim()) && t('mail-settings-label-taken')
        : t('required'),
    }),
    submit: ({ name, color }) => {
      const next = {
        keyword: label?.keyword ?? keywordFor(name, labels),
        name: name.trim(),
        color,
      };
      const changed = labels.map((one) => (one.keyword === next.keyword ? next : one));
      return saveMailSettings({ labels: label ? changed : [...labels, next] });
    },
    onDone: onClose,
  });
  const title = label
    ? t('mail-settings-edit', { name: label.name })
    : t('mail-settings-add-label');
  return (
    <Dialog title={title} onClose={onClose}>
      <Form form={form} submit={t('save')} onCancel={onClose}>
        <TextField
          {...form.field('name')}
          label={t('mail-settings-label-name')}
          maxLength={NAME_MAX}
          autoFocus
        />
        <fieldset className="field">
          <legend>{t('mail-settings-color')}</legend>
          <div className="row swatches">
            {LABEL_COLORS.map((color) => (
              <input
                key={color}
                type="radio"
                name="color"
                aria-label={t(`mail-settings-color-${color}`)}
                title={t(`mail-settings-color-${color}`)}
                style={{ color: `var(--label-${color})` }}
                checked={form.values.color === color}
                onChange={() => form.set('color', color)}
              />
            ))}
          </div>
        </fieldset>
      </Form>
    </Dialog>
  );
}

export function Labels({ labels }: { labels: Label[] }) {
  const t = useT();
  const [edited, setEdited] = useState<{ label?: Label }>();
  const remove = async (label: Label) => {
    await saveMailSettings({ labels: labels.filter((other) => other !== label) });
    const undo = async () =>
      saveMailSettings({ labels: [...(await getMailSettings()).labels, label] });
    toast(t('mail-settings-label-deleted', { name: label.name }), { undo });
  };
  return (
    <Card
      title={t('mail-settings-labels')}
      description={t('mail-settings-labels-help')}
      actions={
        <Button small icon={Plus} onPress={() => setEdited({})}>
          {t('mail-settings-add-label')}
        </Button>
      }
    >
      {labels.length === 0 && <p className="muted">{t('mail-settings-no-labels')}</p>}
      {labels.length > 0 && (
        <ul className="setting-rows">
          {labels.map((label) => (
            <li key={label.keyword}>
              <Tag style={{ color: `var(--label-${label.color})` }} aria-hidden />
              <div>{label.name}</div>
              <IconButton
                icon={Trash2}
                label={t('remove-entry', { name: label.name })}
                onPress={() => remove(label)}
              />
              <IconButton
                icon={Pencil}
                label={t('mail-settings-edit', { name: label.name })}
                onPress={() => setEdited({ label })}
              />
            </li>
          ))}
        </ul>
      )}
      {edited && <LabelDialog {...edited} labels={labels} onClose={() => setEdited(undefined)} />}
    </Card>
  );
}
