// The form of an auto-reply: short for the out-of-office reply, or with every field.

import { api, call, useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import {
  AddressField,
  Button,
  Checkbox,
  CheckboxGroup,
  DateField,
  Details,
  Dialog,
  Fieldset,
  Form,
  Grid,
  Muted,
  NumberField,
  Pre,
  Switch,
  TextArea,
  TextField,
  useForm,
  type FormState,
} from '@/ui';
import { Eye } from 'lucide-react';
import { useState } from 'react';
import { dayOf, endOf, lastDayOf, startOf } from './days';
import { useMay, useParamsOfAccount, VACATION } from './shared';

export type Reply = Schemas['AutoReply'];

const MINUTE_MS = 60000;

export const saveReply = (account: string, { name, ...body }: Reply) =>
  call(
    api.PUT('/accounts/{account}/auto-replies/{name}', {
      params: { path: { account, name } },
      body,
    }),
  );

function valuesOf(reply: Reply | undefined, zone?: string) {
  return {
    name: reply?.name ?? '',
    enabled: reply?.enabled ?? true,
    first: dayOf(reply?.from_ms, zone),
    last: lastDayOf(reply?.until_ms, zone),
    subject: reply?.subject ?? '',
    text: reply?.text ?? '',
    html: reply?.html ?? false,
    words: reply?.words.join('\n') ?? '',
    reply_to: reply?.reply_to ?? '',
    forward_to: reply?.forward_to ?? '',
    files: reply?.files ?? [],
    per_day: (reply?.per_day ?? 10) as number | null,
    interval: (reply ? reply.interval_ms / MINUTE_MS : 10) as number | null,
    max_tracked: (reply?.max_tracked ?? 1000) as number | null,
  };
}

type Values = ReturnType<typeof valuesOf>;

/** A day that was not edited keeps its time, which the API may have set to the minute. */
function replyOf(values: Values, stored: Reply | undefined, zone?: string): Reply {
  const before = valuesOf(stored, zone);
  return {
    name: values.name.trim(),
    enabled: values.enabled,
    from_ms: stored && values.first === before.first ? stored.from_ms : startOf(values.first, zone),
    until_ms: stored && values.last === before.last ? stored.until_ms : endOf(values.last, zone),
    subject: values.subject.trim() || null,
    text: values.text,
    html: values.html,
    words: values.words
      .split('\n')
      .map((word) => word.trim())
      .filter(Boolean),
    reply_to: values.reply_to.trim() || null,
    forward_to: values.forward_to.trim() || null,
    files: values.files,
    per_day: Math.round(values.per_day ?? 10),
    interval_ms: Math.round((values.interval ?? 10) * MINUTE_MS),
    max_tracked: Math.round(values.max_tracked ?? 1000),
  };
}

export function ReplyForm(props: {
  stored?: Reply;
  short?: boolean;
  taken?: string[];
  onClose?: () => void;
}) {
  const { stored, short, onClose } = props;
  const [t, { timeZone }, params] = [useT(), useFormat(), useParamsOfAccount()];
  const [preview, setPreview] = useState<Schemas['AutoReplyPreview']>();
  // One answer a day is enough for an absence.
  const vacation = { name: VACATION, enabled: false, per_day: 1 };
  const form = useForm<Values>({
    initial: { ...valuesOf(stored, timeZone), ...(short && !stored ? vacation : {}) },
    validate: ({ name, enabled, first, last, text }) => ({
      name: !stored && props.taken?.includes(name.trim()) && t('own-reply-name-taken'),
      text: enabled && !text.trim() && t('required'),
      last:
        (first && last && last < first && t('error-invalid-period')) ||
        (enabled && last && last < dayOf(Date.now(), timeZone) && t('own-reply-past')),
    }),
    submit: (values) => saveReply(params.path.account, replyOf(values, stored, timeZone)),
    success: t('saved'),
    onDone: onClose,
    fields: {
      until_ms: 'last',
      'unknown-destination': 'forward_to',
      'forward-outside': 'forward_to',
    },
  });
  const show = async () => {
    const { name: _, ...body } = replyOf(form.values, stored, timeZone);
    setPreview(
      await call(api.POST('/accounts/{account}/auto-reply-preview', { params, body }), {
        refresh: false,
      }),
    );
  };
  const setText = (text: string) => {
    // Someone who writes a first out-of-office text expects it to be sent.
    if (!stored && !form.values.text) form.set('enabled', true);
    form.set('text', text);
  };
  const zone = timeZone ?? Intl.DateTimeFormat().resolvedOptions().timeZone;
  return (
    <Form
      form={form}
      submit={t('save')}
      onCancel={onClose}
      actions={
        <Button icon={Eye} onPress={show}>
          {t('own-preview')}
        </Button>
      }
    >
      {!short && !stored && (
        <TextField
          {...form.field('name')}
          label={t('name')}
          help={t('own-reply-name-help')}
          required
          autoFocus
        />
      )}
      <Switch
        {...form.field('enabled')}
        label={t(short ? 'own-vacation-enabled' : 'own-reply-enabled')}
        help={t('own-reply-enabled-help')}
      />
      <Grid columns={2}>
        <DateField
          {...form.field('first')}
          label={t('own-reply-first')}
          help={t('own-reply-first-help')}
          max="9999-12-30"
        />
        <DateField
          {...form.field('last')}
          label={t('own-reply-last')}
          help={t('own-reply-last-help', { zone })}
          max="9999-12-30"
        />
      </Grid>
      <TextField
        {...form.field('subject')}
        label={t('own-field-subject')}
        help={t('own-reply-subject-help')}
      />
      <TextArea
        {...form.field('text')}
        onChange={setText}
        label={t('own-reply-text')}
        mono={form.values.html}
        placeholder={short ? t('own-vacation-example') : undefined}
      />
      {!short && <MoreFields form={form} />}
      {preview && (
        <Preview preview={preview} html={form.values.html} onClose={() => setPreview(undefined)} />
      )}
    </Form>
  );
}

function MoreFields({ form }: { form: FormState<Values> }) {
  const [t, may] = [useT(), useMay()];
  const files = useGet('/accounts/{account}/files', { params: useParamsOfAccount() });
  const names = new Set([
    ...(files.data?.items.map(({ name }) => name) ?? []),
    ...form.values.files,
  ]);
  return (
    <>
      <Checkbox {...form.field('html')} label={t('own-reply-html')} />
      <CheckboxGroup
        {...form.field('files')}
        label={t('own-files')}
        help={names.size === 0 && t('own-reply-files-none')}
        options={[...names].map((value) => ({ value, label: value }))}
      />
      <TextArea
        {...form.field('words')}
        rows={2}
        label={t('own-reply-words')}
        help={t('own-reply-words-help')}
      />
      {may.passMailOn && (
        <Grid columns={2}>
          <AddressField
            {...form.field('reply_to')}
            label={t('own-reply-to')}
            help={t('own-reply-to-help')}
          />
          <AddressField
            {...form.field('forward_to')}
            label={t('own-reply-forward')}
            help={t('own-reply-forward-help')}
          />
        </Grid>
      )}
      <Fieldset legend={t('own-reply-limits')} help={t('own-reply-limits-help')}>
        <Grid columns={3}>
          <NumberField
            {...form.field('per_day')}
            label={t('own-reply-per-day')}
            min={1}
            max={100}
            required
          />
          <NumberField
            {...form.field('interval')}
            label={t('own-reply-interval')}
            min={0}
            max={525600}
            required
          />
          <NumberField
            {...form.field('max_tracked')}
            label={t('own-reply-tracked')}
            min={1}
            max={1000}
            required
          />
        </Grid>
      </Fieldset>
    </>
  );
}

/** HTML is never rendered here. The server converts it to text. */
function Preview({
  preview,
  html,
  onClose,
}: {
  preview: Schemas['AutoReplyPreview'];
  html: boolean;
  onClose: () => void;
}) {
  const [t, f] = [useT(), useFormat()];
  return (
    <Dialog title={t('own-reply-preview')} onClose={onClose}>
      <div className="stack">
        <Details
          items={[
            [t('own-field-sender'), preview.from],
            preview.reply_to ? [t('own-reply-to'), preview.reply_to] : null,
            [t('own-field-subject'), preview.subject],
            preview.files.length > 0 && [t('own-files'), f.list(preview.files)],
          ]}
        />
        <Pre>{preview.text}</Pre>
        {html && <Muted>{t('own-reply-preview-html')}</Muted>}
      </div>
    </Dialog>
  );
}
