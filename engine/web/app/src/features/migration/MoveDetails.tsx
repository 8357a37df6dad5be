// What the lists of a domain and of an old server both offer for one account.

import { api, call, useGet } from '@/api';
import { FolderTable } from '@/features/import/MailImport';
import { Phrase } from '@/features/phrases/phrase';
import { useT, type Translate } from '@/i18n';
import { Alert, Badge, confirm, Dialog, Loaded, Stack } from '@/ui';
import { REFRESH, TONES } from './shared';

interface Move {
  username: string;
  address: string;
}

export const ofMove = (move: Move) => ({ params: { path: { account: move.username } } });

/** The item of a menu that switches an account without a copy, or takes that back. */
export function markAction(t: Translate, move: Move, moved: boolean) {
  const id = moved ? 'migration-mark' : 'migration-unmark';
  const onAction = async () =>
    (await confirm({ title: move.address, body: t(`${id}-help`), action: t(id) })) &&
    call(api.PATCH('/accounts/{account}/migration', { ...ofMove(move), body: { moved } }));
  return { label: t(id), onAction };
}

export function MoveDetails({ move, onClose }: { move: Move; onClose: () => void }) {
  const t = useT();
  const query = useGet('/accounts/{account}/migration', ofMove(move), REFRESH);
  return (
    <Dialog wide title={move.address} onClose={onClose}>
      <Loaded query={query}>
        {({ phase, error, differences, folders }) => (
          <Stack>
            <p>
              <Badge tone={TONES[phase]}>{t(`migration-phase-${phase}`)}</Badge>{' '}
              {phase === 'failed' && t('migration-failed-help')}
            </p>
            {error && <Alert tone="danger">{error}</Alert>}
            {differences.length > 0 && (
              <Alert tone="warning" title={t('migration-differences')}>
                {differences.map((difference, index) => (
                  <p key={index}>
                    <Phrase of={difference} />
                  </p>
                ))}
              </Alert>
            )}
            {folders.length > 0 && <FolderTable folders={folders} />}
          </Stack>
        )}
      </Loaded>
    </Dialog>
  );
}
