import { useGet, type Schemas } from '@/api';
import { useFormat, useT } from '@/i18n';
import { Alert, DataTable, Empty, Loaded, Interactive, Select, Stack, type Column } from '@/ui';
import { Send } from 'lucide-react';
import { useState } from 'react';
import { REFRESH_MS } from './actions';

type Rate = Schemas['SendingRate'];

const GROUPINGS = ['customer', 'provider', 'domain', 'account'] as const;

export function Rates() {
  const [t, f] = [useT(), useFormat()];
  const [by, setBy] = useState<(typeof GROUPINGS)[number]>('customer');
  const rates = useGet(
    '/sending/rates',
    { params: { query: { by } } },
    { refetchInterval: REFRESH_MS },
  );
  const name = (row: Rate) => row.name || t('queue-rates-others');
  const figure = (id: string, value: (row: Rate) => number): Column<Rate> => ({
    id,
    header: t(`queue-rates-${id}`),
    align: 'end',
    value,
    cell: (row) => f.number(value(row), 2),
  });
  return (
    <Stack>
      <Interactive>
        <Select
          label={t('queue-rates-by')}
          help={t('queue-rates-help')}
          value={by}
          onChange={(value) => setBy(value)}
          options={GROUPINGS.map((value) => ({ value, label: t(`queue-rates-${value}`) }))}
        />
      </Interactive>
      <Loaded query={rates}>
        {({ items, more }) => (
          <>
            {more && <Alert>{t('queue-rates-more')}</Alert>}
            <DataTable
              label={t('queue-rates')}
              prefix="rates-"
              rows={items}
              rowKey={name}
              columns={[
                { id: 'name', header: t(`queue-rates-${by}`), value: name, cell: name },
                figure('recipients', (row) => row.recipients),
                figure('bounces', (row) => row.bounces),
                figure('bounce-percent', (row) => row.bounce_percent),
                figure('complaints', (row) => row.complaints),
                figure('complaint-percent', (row) => row.complaint_percent),
              ]}
              empty={
                <Empty icon={Send} title={t('queue-rates-none')}>
                  {t('queue-no-senders-help')}
                </Empty>
              }
            />
          </>
        )}
      </Loaded>
    </Stack>
  );
}
