// An operator's waiver of the proof of a name.

import { ApiError } from '@/api';
import { translate } from '@/i18n';
import { confirm } from '@/ui';

/** The refusals that an operator can override. */
const WAIVABLE = ['mx-elsewhere', 'foreign-name'];

/** Makes a request that enters a name. If that is refused, an operator may repeat it with a waiver. */
export async function withWaiver<T>(isOperator: boolean, send: (waives: boolean) => Promise<T>) {
  try {
    return await send(false);
  } catch (error) {
    if (!isOperator || !(error instanceof ApiError) || !WAIVABLE.includes(error.code)) throw error;
    const action = translate('domains-proof-waive');
    const reason = translate(`error-${error.code}`, error.values);
    const body = `${reason} ${translate('domains-proof-waive-help', error.values)}`;
    if (!(await confirm({ title: action, action, body, danger: true }))) throw error;
    return send(true);
  }
}
