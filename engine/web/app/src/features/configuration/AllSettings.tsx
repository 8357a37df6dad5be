import { useGet } from '@/api';
import { useSearchParams } from '@/app';
import { fold, useT } from '@/i18n';
import {
  Badge,
  Button,
  Card,
  Empty,
  FilterControl,
  Loaded,
  Muted,
  Page,
  Row,
  SearchBox,
  Stack,
  Table,
  type Column,
} from '@/ui';
import { SearchX } from 'lucide-react';
import { useState } from 'react';
import { Comparison, lockOf, Origin, ServerText, Value } from './display';
import { EditDialog } from './EditDialog';
import { isSame, RECOVERY_KEYS, sectionOf, type Setting, type Settings } from './values';

const FILTERS: Record<string, (setting: Setting) => boolean> = {
  set: ({ origin }) => origin !== 'default',
  shared: ({ shared }) => shared,
  node: ({ shared }) => !shared,
};

function matches({ key, description }: Setting, search: string) {
  const text = fold(`${key} ${description}`);
  const words = fold(search).split(/\s+/);
  return words.every((word) => text.includes(word));
}

interface SectionProps {
  settings: Settings;
  name: string;
  rows: Setting[];
  isOpen: boolean;
  onEdit: (key: string) => void;
}

function Section({ settings, name, rows, isOpen, onEdit }: SectionProps) {
  const t = useT();
  const setCount = rows.filter(FILTERS.set).length;
  const columns: Column<Setting>[] = [
    {
      id: 'key',
      header: t('configuration-setting'),
      cell: ({ key, description }) => (
        <div>
          <strong>{key}</strong>
          <p className="muted">
            <ServerText text={description} />
          </p>
        </div>
      ),
    },
    {
      id: 'value',
      header: t('configuration-value'),
      cell: (row) => (
        <Stack gap="s">
          <div>
            <Value value={row.value} />
          </div>
          {!isSame(row.value, row.default) && (
            <div className="muted">
              {t('configuration-default-is')} <Value value={row.default} />
            </div>
          )}
        </Stack>
      ),
    },
    {
      id: 'origin',
      header: t('configuration-origin'),
      cell(row) {
        const lock = lockOf(row, settings);
        return (
          <Stack gap="s">
            <div>
              <Origin setting={row} node={settings.node} />
            </div>
            {lock && <Muted>{t(lock)}</Muted>}
          </Stack>
        );
      },
    },
  ];
  const editButton = ({ key, writable }: Setting) => {
    // Only the page of the backups has the operator keep these values elsewhere.
    const action = RECOVERY_KEYS.includes(key)
      ? { to: '/operator/configuration/backup' }
      : { onPress: () => onEdit(key) };
    return (
      writable && (
        <Button small label={t('configuration-edit-key', { key })} {...action}>
          {t('edit')}
        </Button>
      )
    );
  };
  return (
    <details className="settings-section" open={isOpen}>
      <summary>
        <strong>{name}</strong> <Muted>{t('configuration-count', { count: rows.length })}</Muted>{' '}
        {setCount > 0 && (
          <Badge tone="info">{t('configuration-count-set', { count: setCount })}</Badge>
        )}
      </summary>
      <Table
        label={name}
        rows={rows}
        rowKey={({ key }) => key}
        columns={columns}
        rowButton={editButton}
      />
    </details>
  );
}

function Sections({ settings }: { settings: Settings }) {
  const t = useT();
  const [{ q: search = '', show = '' }, change] = useSearchParams();
  const [editedKey, setEditedKey] = useState<string>();
  const edited = settings.items.find(({ key }) => key === editedKey);
  const isShown = Object.hasOwn(FILTERS, show) ? FILTERS[show] : () => true;
  const found = settings.items.filter((setting) => isShown(setting) && matches(setting, search));
  const names = [...new Set(found.map(({ key }) => sectionOf(key)))];
  const options = Object.keys(FILTERS).map((value) => ({
    value,
    label: t(`configuration-show-${value}`),
  }));
  return (
    <>
      <Comparison settings={settings} />
      <Row>
        <SearchBox
          label={t('configuration-search')}
          value={search}
          onChange={(q) => change({ q }, true)}
        />
        <FilterControl
          filter={{ id: 'show', label: t('configuration-show'), options }}
          value={show}
          onChange={(value) => change({ show: value })}
        />
      </Row>
      <Card flush>
        {names.map((name) => (
          <Section
            key={name}
            settings={settings}
            name={name}
            rows={found.filter(({ key }) => sectionOf(key) === name)}
            isOpen={search !== '' || show === 'set'}
            onEdit={setEditedKey}
          />
        ))}
        {names.length === 0 && <Empty icon={SearchX} title={t('configuration-none')} />}
      </Card>
      {edited && (
        <EditDialog settings={settings} setting={edited} onClose={() => setEditedKey(undefined)} />
      )}
    </>
  );
}

export default function AllSettings() {
  const t = useT();
  const query = useGet('/settings');
  return (
    <Page title={t('configuration-title')} help={t('configuration-help')}>
      <Loaded query={query}>{(settings) => <Sections settings={settings} />}</Loaded>
    </Page>
  );
}
