// Says after how many days the open folder deletes its messages.

import { api, call, isOffline } from '@/api';
import { useAccess } from '@/app';
import { useT } from '@/i18n';
import { bareId } from '@/jmap';
import { useQuery } from '@tanstack/react-query';
import { CalendarClock } from 'lucide-react';
import { addressOf } from './folders';
import { useView } from './view';

const FRESH_MS = 5 * 60_000;

export function RetentionNote() {
  const t = useT();
  const access = useAccess();
  const { account: shared, folder, folders } = useView();
  const account = shared ? addressOf(shared).toLowerCase() : access.account;
  const offline = isOffline.use();
  // A folder that is created, moved or renamed may come under another rule.
  const tree = folders.map(({ id, parentId, name, role }) => [id, parentId, name, role]).join();
  const { data } = useQuery({
    queryKey: ['retained-folders', account, tree],
    queryFn: () =>
      call(api.GET('/accounts/{account}/retention/folders', { params: { path: { account } } })),
    enabled: !offline && (!shared || (access.teams ?? []).includes(account)),
    staleTime: FRESH_MS,
  });
  const days = data?.folders.find(({ id }) => id === bareId(folder?.id ?? ''))?.days;
  if (!days) return null;
  return (
    <p className="wm-owner wm-retention">
      <CalendarClock aria-hidden />
      <span>{t('wm-retention', { count: days })}</span>
    </p>
  );
}
