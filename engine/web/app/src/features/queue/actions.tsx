import { api, ApiError, batch, call, type Schemas } from '@/api';
import { useT } from '@/i18n';
import { confirm, Empty, runBulk, type BulkAction, type MenuAction } from '@/ui';
import { CircleCheck, RefreshCw, Trash2, Undo2 } from 'lucide-react';

type Selection = Pick<Schemas['QueueAction'], 'id' | 'sender' | 'destination'>;

export const REFRESH_MS = 10000;
/** The server works for two seconds on each request, and then says where to continue. */
const REQUESTS_MAX = 1000;

function act(action: Schemas['QueueActionKind'], selection: Selection) {
  return batch(async () => {
    let after: string | undefined;
    let incomplete = false;
    for (let count = 0; count < REQUESTS_MAX; count++) {
      const result = await call(
        api.POST('/queue/actions', { body: { action, ...selection, after } }),
      );
      incomplete ||= result.missing_shards.length > 0;
      after = result.next ?? undefined;
      if (!after) break;
    }
    if (incomplete || after) throw new ApiError(0, { code: 'queue-incomplete' });
  });
}

/** Retrying and cancelling, for one row and for a selection. */
export function useQueueActions<R>(
  name: (row: R) => string,
  select: (row: R) => Selection,
  messages: (row: R) => number,
) {
  const t = useT();
  const question = (kind: 'bounce' | 'delete') => (rows: R[]) => ({
    title: t('queue-cancel-title', { count: rows.reduce((sum, row) => sum + messages(row), 0) }),
    body: t(`queue-${kind}-body`),
    action: t(`queue-${kind}`),
    cancel: t('queue-keep'),
    danger: true,
  });
  const bulk = [
    {
      label: t('queue-retry'),
      icon: RefreshCw,
      each: (row: R) => act('retry', select(row)),
      confirm: undefined,
    },
    {
      label: t('queue-bounce'),
      icon: Undo2,
      danger: true,
      confirm: question('bounce'),
      each: (row: R) => act('bounce', select(row)),
    },
    {
      label: t('queue-delete'),
      icon: Trash2,
      danger: true,
      confirm: question('delete'),
      each: (row: R) => act('delete', select(row)),
    },
  ] satisfies BulkAction<R>[];
  const rowActions = (row: R): MenuAction[] =>
    bulk.map(({ confirm: ask, each, ...look }) => ({
      ...look,
      onAction: async () => (!ask || (await confirm(ask([row])))) && runBulk([row], name, each),
    }));
  return { bulk, rowActions, rowName: name };
}

export function EmptyQueue() {
  const t = useT();
  return (
    <Empty icon={CircleCheck} title={t('queue-empty')}>
      {t('queue-empty-help')}
    </Empty>
  );
}
