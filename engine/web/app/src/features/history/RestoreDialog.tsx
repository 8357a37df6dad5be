import { api, batch, call, type Schemas } from '@/api';
import { useAccount } from '@/app';
import { useT } from '@/i18n';
import { Checkbox, Dialog, Form, Muted, RadioGroup, TextField, toast, useForm } from '@/ui';
import { useState } from 'react';

/** The messages to restore. */
export type Choice = Pick<Schemas['HistoryRestore'], 'at_ms' | 'mailbox' | 'drafts' | 'messages'>;

export function RestoreDialog({ choice, onClose }: { choice: Choice; onClose: () => void }) {
  const [t, account] = [useT(), useAccount()];
  const [restored, setRestored] = useState(0);
  const isWhole = Boolean(choice.at_ms) && !choice.messages;
  const form = useForm({
    initial: { place: 'original', into: t('past-into-default'), moved: false, flags: false },
    guard: false,
    fields: { 'invalid-mailbox-name': 'into' },
    async submit({ place, into, moved, flags }) {
      const options =
        place === 'original' ? { only_deleted: isWhole && !moved, reset_flags: flags } : { into };
      let count = 0;
      await batch(async () => {
        let after: string | null | undefined;
        do {
          const request = { params: { path: { account } }, body: { ...choice, ...options, after } };
          const part: Schemas['HistoryRestored'] = await call(
            api.POST('/accounts/{account}/mail-history/restore', request),
          );
          count += part.restored;
          setRestored(count);
          after = part.next;
        } while (after);
      });
      return count;
    },
    onDone(count) {
      toast(t('past-restored', { count }));
      onClose();
    },
  });
  const isInPlace = form.values.place === 'original';
  const title = choice.messages
    ? t('past-restore-title', { count: choice.messages.length })
    : t(choice.mailbox ? 'past-restore-folder' : 'past-restore-all');
  return (
    <Dialog title={title} onClose={onClose}>
      <Form form={form} submit={t('past-restore')} onCancel={onClose}>
        <Muted>{t('past-restore-help')}</Muted>
        <RadioGroup
          {...form.field('place')}
          label={t('past-place')}
          options={[
            { value: 'original', label: t('past-place-original') },
            { value: 'new', label: t('past-place-new') },
          ]}
        />
        {!isInPlace && <TextField {...form.field('into')} label={t('past-into')} required />}
        {isInPlace && isWhole && <Checkbox {...form.field('moved')} label={t('past-moved')} />}
        {isInPlace && choice.at_ms && <Checkbox {...form.field('flags')} label={t('past-reset')} />}
        {restored > 0 && <p role="status">{t('past-restored', { count: restored })}</p>}
      </Form>
    </Dialog>
  );
}
