// What can be done with a quarantined message.

import { api, call, type Schemas } from '@/api';
import { mayInMailbox, mayInDomain, useAccess, useParams } from '@/app';
import { useT } from '@/i18n';
import { confirm, toast, type ConfirmOptions } from '@/ui';
import { Ban, Inbox, Trash2, UserCheck } from 'lucide-react';
import { useCheckName, useIsFrozen } from './scope';

export type Held = Schemas['QuarantinedMessage'];

const DAY_MS = 86_400_000;
export const daysLeft = (row: Held) =>
  Math.max(0, Math.ceil((row.expires_ms - Date.now()) / DAY_MS));

/** Returns the function that names the checks which weighed most against a message. */
export function useCauses() {
  const nameOf = useCheckName();
  return (row: Held) =>
    row.reason === 'spam' || row.reason === 'virus'
      ? row.checks.slice(0, 2).map(nameOf).join(', ')
      : '';
}

/** Whether the user may change the allowed and blocked senders of the accounts on this screen. */
function useMayList() {
  const [access, params, frozen] = [useAccess(), useParams(), useIsFrozen()];
  const may = params.domain ? mayInDomain : mayInMailbox;
  return !frozen && (may('filter')(access, params) || may('accounts')(access, params));
}

export function useActions() {
  const [t, mayList] = [useT(), useMayList()];
  const path = ({ account, id }: Held) => ({ account, id });
  const release = (allow: boolean) => (row: Held) =>
    call(
      api.POST('/accounts/{account}/quarantine/{id}/release', {
        params: { path: path(row), query: { allow } },
      }),
    );
  const virus = (rows: Held[]) =>
    rows.some((row) => row.reason === 'virus')
      ? {
          title: t('quarantine-virus-title'),
          body: t('quarantine-virus-body'),
          action: t('quarantine-release'),
          danger: true,
        }
      : undefined;
  const actions = [
    { id: 'release', icon: Inbox, run: release(false), ask: virus },
    { id: 'allow', icon: UserCheck, run: release(true), ask: virus, lists: true },
    {
      id: 'block',
      icon: Ban,
      lists: true,
      run: (row: Held) =>
        call(
          api.POST('/accounts/{account}/quarantine/{id}/block', { params: { path: path(row) } }),
        ),
      // Blocking also takes the sender off the allowlist, so this asks instead of offering Undo.
      ask: (rows: Held[]) => ({
        title: t('quarantine-block-title', { count: rows.length }),
        body: t('quarantine-block-body', {
          senders: [...new Set(rows.map((row) => row.sender))].filter(Boolean).join(', '),
        }),
        action: t('filter-block'),
      }),
    },
    {
      id: 'delete',
      icon: Trash2,
      danger: true,
      run: (row: Held) =>
        call(api.DELETE('/accounts/{account}/quarantine/{id}', { params: { path: path(row) } })),
      ask: (rows: Held[]) => ({
        title: t('quarantine-delete-title', { count: rows.length }),
        body: t('quarantine-delete-body', {
          count: rows.length,
          subject: rows[0].subject || t('mail-no-subject'),
        }),
        action: t('delete'),
        danger: true,
      }),
    },
  ];
  return actions
    .filter((action) => mayList || !action.lists)
    .map((action) => {
      const agrees = async (rows: Held[]) => {
        const question: ConfirmOptions | undefined = action.ask(rows);
        return !question || confirm(question);
      };
      return {
        ...action,
        agrees,
        label: t(`quarantine-${action.id}`),
        /** Acts on one message. `before` runs once the user has agreed. */
        async one(row: Held, before?: () => void) {
          if (!(await agrees([row]))) return;
          before?.();
          await action.run(row);
          toast(t(`quarantine-${action.id}-done`, { sender: row.sender ?? '' }));
        },
      };
    });
}
