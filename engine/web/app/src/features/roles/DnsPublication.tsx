// Publishes the records of a domain at the provider's name server.

import { api, call, type Schemas } from '@/api';
import { useT } from '@/i18n';
import {
  Alert,
  Badge,
  Button,
  Checkbox,
  Code,
  Dialog,
  Form,
  Muted,
  Stack,
  Table,
  toast,
  useForm,
  type Column,
} from '@/ui';
import { CloudUpload } from 'lucide-react';
import { useState } from 'react';

type Published = Schemas['PublishedRecord'];
type Purpose = Published['purpose'];

const isSettled = ({ state }: Published) => state === 'unchanged' || state === 'published';

function Outcomes({ records }: { records: Published[] }) {
  const t = useT();
  const columns: Column<Published>[] = [
    { id: 'name', header: t('name'), cell: (row) => `${row.name} ${row.type}` },
    {
      id: 'state',
      header: t('state'),
      cell: ({ state }) => (
        <Badge tone={state === 'failed' ? 'danger' : 'neutral'}>
          {t(`dns-publish-state-${state}`)}
        </Badge>
      ),
    },
    {
      id: 'reason',
      header: t('dns-result'),
      cell: ({ message }) => (
        <span lang="en">
          <Muted>{message}</Muted>
        </span>
      ),
    },
  ];
  if (records.length === 0) return null;
  return (
    <Table
      label={t('dns-publish')}
      rows={records}
      rowKey={(row) => `${row.purpose} ${row.name} ${row.type}`}
      columns={columns}
    />
  );
}

interface DialogProps {
  records: Published[];
  publish: (replace: Purpose[]) => Promise<void>;
  onClose: () => void;
}

/** Shows what was left out. A record of somebody else is replaced only if its box is ticked. */
function ResultDialog({ records, publish, onClose }: DialogProps) {
  const t = useT();
  const conflicts = records.filter(({ state }) => state === 'conflict');
  const purposes = [...new Set(conflicts.map(({ purpose }) => purpose))];
  const form = useForm({
    initial: { replace: [] as Purpose[] },
    submit: ({ replace }) => publish(replace),
    reset: true,
  });
  const { replace } = form.values;
  const choose = (purpose: Purpose, isChosen: boolean) =>
    form.set(
      'replace',
      isChosen ? [...replace, purpose] : replace.filter((one) => one !== purpose),
    );
  const found = (purpose: Purpose) => (
    <Stack gap="s">
      {conflicts
        .filter((record) => record.purpose === purpose)
        .flatMap((record) => record.found.map((value) => `${record.name} ${value}`))
        .map((line) => (
          <div key={line}>
            <Code>{line}</Code>
          </div>
        ))}
      {purpose === 'mx' && <Alert tone="warning">{t('dns-publish-mx')}</Alert>}
    </Stack>
  );
  return (
    <Dialog wide title={t('dns-publish-incomplete')} onClose={onClose}>
      <Outcomes records={records.filter((one) => !isSettled(one) && !conflicts.includes(one))} />
      {purposes.length > 0 && (
        <Form
          form={form}
          danger
          submit={t('dns-publish-replace')}
          disabled={replace.length === 0}
          onCancel={onClose}
        >
          <p>{t('dns-publish-conflicts')}</p>
          {purposes.map((purpose) => (
            <Checkbox
              key={purpose}
              label={t('dns-publish-replace-one', { purpose: t(`dns-purpose-${purpose}`) })}
              help={found(purpose)}
              value={replace.includes(purpose)}
              onChange={(isChosen) => choose(purpose, isChosen)}
            />
          ))}
        </Form>
      )}
    </Dialog>
  );
}

export function DnsPublication({ domain, onDone }: { domain: string; onDone: () => unknown }) {
  const t = useT();
  const [records, setRecords] = useState<Published[]>();
  const publish = async (replace: Purpose[]) => {
    const request = { params: { path: { domain } }, body: { replace } };
    const result = await call(api.POST('/domains/{domain}/dns/publication', request));
    const isComplete = result.records.every(isSettled);
    if (result.zone == null) toast(t('dns-publish-no-zone'), { tone: 'warning' });
    else if (isComplete) toast(t('dns-publish-done'));
    setRecords(isComplete ? undefined : result.records);
    onDone();
  };
  const action = (
    <Button small icon={CloudUpload} onPress={() => publish([])}>
      {t('dns-publish')}
    </Button>
  );
  return (
    <>
      <Alert action={action}>{t('dns-publish-help')}</Alert>
      {records && (
        <ResultDialog records={records} publish={publish} onClose={() => setRecords(undefined)} />
      )}
    </>
  );
}
