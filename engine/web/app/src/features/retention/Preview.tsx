// Shows what a list of rules would delete, and only then lets the user save it.

import type { Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, Button, Form, Muted, Table, useForm } from '@/ui';
import type { Level, Rule } from './level';

export interface Proposal {
  rules: Rule[];
  preview: Schemas['RetentionPreview'];
}

interface Props {
  level: Level;
  proposal: Proposal;
  onBack?: () => void;
  onClose: () => void;
}

function Largest({ rows }: { rows: Schemas['AccountRetentionPreview'][] }) {
  const t = useT();
  const f = useFormat();
  return (
    <Table
      label={t('retention-largest')}
      rows={rows}
      rowKey={({ account }) => account}
      columns={[
        { id: 'account', header: t('retention-largest'), cell: ({ account }) => account },
        {
          id: 'messages',
          header: t('retention-messages'),
          align: 'end',
          cell: ({ messages }) => f.number(messages),
        },
        {
          id: 'size',
          header: t('retention-size'),
          align: 'end',
          cell: ({ bytes }) => f.size(bytes),
        },
      ]}
    />
  );
}

export function Preview({ level, proposal: { rules, preview }, onBack, onClose }: Props) {
  const t = useT();
  const f = useFormat();
  const form = useForm({
    initial: {},
    submit: () => level.save(rules),
    success: t('saved'),
    onDone: onClose,
  });
  const deletes = preview.messages > 0;
  const isIncomplete = preview.unexamined_accounts > 0;
  return (
    <Form
      form={form}
      submit={t(deletes ? 'retention-save-and-delete' : 'save')}
      danger={deletes}
      disabled={isIncomplete}
      onCancel={onClose}
      actions={onBack && <Button onPress={onBack}>{t('back')}</Button>}
    >
      {isIncomplete && (
        <Alert tone="danger">
          {t('retention-unexamined', { count: preview.unexamined_accounts })}
        </Alert>
      )}
      {deletes && (
        <Alert tone="warning">
          {t('retention-deletes', {
            count: preview.messages,
            size: f.size(preview.bytes),
            accounts: preview.affected_accounts,
          })}
        </Alert>
      )}
      {!deletes && !isIncomplete && <Alert>{t('retention-deletes-nothing')}</Alert>}
      {deletes && level.kind !== 'account' && <Largest rows={preview.largest} />}
      {preview.held_accounts > 0 && (
        <Alert>{t('retention-held', { count: preview.held_accounts })}</Alert>
      )}
      <Muted>{t('retention-history')}</Muted>
    </Form>
  );
}
