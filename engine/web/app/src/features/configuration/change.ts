// Sends changes of the settings.

import { api, ApiError, call, refresh, type Schemas } from '@/api';
import { translate } from '@/i18n';
import { toast } from '@/ui';
import { useEffect, useRef } from 'react';
import type { Values } from './values';

/** Says what has become of a change, and does not call it effective on a node that is silent. */
export function announce({ changes, pending }: Schemas['SettingsResult']) {
  if (pending.length > 0) {
    const values = { count: pending.length, nodes: pending.join(', ') };
    toast(translate('configuration-saved-pending', values), { tone: 'warning', stays: true });
  } else {
    toast(translate(changes.length > 0 ? 'configuration-saved' : 'configuration-unchanged'));
  }
}

/**
 * Returns a function that saves values. The server refuses them if the settings have changed since
 * the user began to edit. The screen then shows the new ones, and a second attempt is based on those.
 */
export function useSave(version: number, isEditing: () => boolean) {
  const basis = useRef<number>(undefined);
  useEffect(() => {
    if (!isEditing()) basis.current = version;
  });
  return async (values: Values) => {
    const body = { values, version: basis.current ?? version };
    try {
      announce(await call(api.PATCH('/settings', { body })));
      basis.current = undefined;
    } catch (error) {
      if (error instanceof ApiError && error.code === 'settings-changed') {
        basis.current = undefined;
        await refresh();
      }
      throw error;
    }
  };
}
