// Narrows the list of a folder to the unread messages, the flagged ones, or those with files.

import { useT } from '@/i18n';
import { Button, Menu, MenuItem, MenuSection } from '@/ui';
import { ListFilter } from 'lucide-react';
import { FILTER_NAMES, filterNamed } from './filters';
import { useView } from './view';

export function FilterMenu() {
  const [t, { params, go }] = [useT(), useView()];
  return (
    <Menu
      className="button ghost icon-only"
      label={t('wm-filter')}
      trigger={<ListFilter aria-hidden />}
    >
      <MenuSection selected={filterNamed(params.show) ?? 'all'}>
        <MenuItem id="all" label={t('wm-show-all')} onAction={() => go({ show: '' })} />
        {FILTER_NAMES.map((show) => (
          <MenuItem
            key={show}
            id={show}
            label={t(`wm-show-${show}`)}
            onAction={() => go({ show })}
          />
        ))}
      </MenuSection>
    </Menu>
  );
}

/** Keeps a filtered list from being taken for the whole folder. */
export function FilterNotice() {
  const [t, { params, go }] = [useT(), useView()];
  return (
    <div className="wm-filtered">
      <ListFilter aria-hidden />
      <span>{t(`wm-show-${params.show}`)}</span>
      <Button small variant="ghost" onPress={() => go({ show: '' })}>
        {t('show-all')}
      </Button>
    </div>
  );
}
