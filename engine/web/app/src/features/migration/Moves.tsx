import { api, call, type Schemas } from '@/api';
import { Phrase } from '@/features/phrases/phrase';
import { useFormat, useT } from '@/i18n';
import { Badge, Button, DataTable, Muted, Stack, type Column } from '@/ui';
import { Play } from 'lucide-react';
import { useState } from 'react';
import { Batch } from './Batch';
import { markAction, MoveDetails, ofMove } from './MoveDetails';
import { PHASES, REFRESH, TONES, type PartProps } from './shared';

type Move = Schemas['AccountMigration'];

const isResting = ({ phase }: Move) => phase === 'unmoved' || phase === 'failed';
const isActive = (move: Move) => !isResting(move) && move.phase !== 'moved';
const cancel = (move: Move) => call(api.DELETE('/accounts/{account}/migration', ofMove(move)));

function useColumns(): Column<Move>[] {
  const [t, f] = [useT(), useFormat()];
  return [
    {
      id: 'account',
      header: t('account'),
      cell: ({ address, login }) => (
        <Stack gap="s">
          <strong>{address}</strong>
          {login !== address && <Muted>{login}</Muted>}
        </Stack>
      ),
    },
    { id: 'phase', header: t('migration-phase'), cell: (move) => <Phase move={move} /> },
    {
      id: 'batch',
      header: t('migration-batch'),
      cell: ({ batch }) => batch > 0 && f.number(batch),
    },
    {
      id: 'copied',
      header: t('mail-import-copied'),
      cell: ({ phase, copied, done, total }) =>
        phase === 'moved' && !copied ? (
          <Muted>{t('migration-not-copied')}</Muted>
        ) : (
          (copied || total > 0) && t('used-of', { used: f.number(done), total: f.number(total) })
        ),
    },
  ];
}

function Phase({ move }: { move: Move }) {
  const t = useT();
  const problem = move.error ?? move.differences.at(0) ?? move.folders.at(0)?.error;
  const lacksPassword = isResting(move) && !move.has_password;
  return (
    <div>
      <Badge tone={TONES[move.phase]}>{t(`migration-phase-${move.phase}`)}</Badge>
      {problem && (
        <p>
          <Phrase of={problem} />
        </p>
      )}
      {move.notes.map((note, index) => (
        <p key={index} className="muted">
          <Phrase of={note} />
        </p>
      ))}
      {move.awaits_password && <p className="muted">{t('migration-awaits-login')}</p>}
      {lacksPassword && <p className="muted">{t('migration-no-password')}</p>}
    </div>
  );
}

export function Moves({ status: { domain, state, server }, mayChange }: PartProps) {
  const [t, columns] = [useT(), useColumns()];
  const [chosen, setChosen] = useState<Move[]>();
  const [shown, setShown] = useState<Move>();
  const hidden = !mayChange || state !== 'migrating' || !server;
  const options = PHASES.map((value) => ({ value, label: t(`migration-phase-${value}`) }));
  return (
    <>
      <DataTable
        id="migration"
        label={t('accounts-title')}
        deps={[domain]}
        {...REFRESH}
        columns={columns}
        load={({ search, after, limit }, filters) => {
          const phase = PHASES.find((phase) => phase === filters.phase);
          const query = { search, after, limit, phase, problems: filters.phase === 'problems' };
          return call(
            api.GET('/domains/{domain}/migration/accounts', {
              params: { path: { domain }, query },
            }),
          );
        }}
        rowKey={(move) => move.username}
        rowName={(move) => move.address}
        filters={[
          {
            id: 'phase',
            label: t('migration-phase'),
            options: [...options, { value: 'problems', label: t('migration-problems') }],
          },
        ]}
        toolbar={
          !hidden && (
            <Button variant="primary" icon={Play} onPress={() => setChosen([])}>
              {t('migration-batch-new')}
            </Button>
          )
        }
        bulk={[
          { label: t('migration-move'), hidden, all: setChosen },
          { label: t('migration-cancel'), hidden, each: cancel },
        ]}
        rowActions={(move) => [
          {
            label: t('migration-details'),
            hidden: !isActive(move) && move.phase !== 'failed',
            onAction: () => setShown(move),
          },
          {
            label: t('migration-move'),
            hidden: hidden || !isResting(move),
            onAction: () => setChosen([move]),
          },
          {
            label: t('migration-cancel'),
            hidden: hidden || !isActive(move),
            onAction: () => cancel(move),
          },
          {
            ...markAction(t, move, true),
            hidden: !(isResting(move) || move.generated) || (!mayChange && move.batch > 0),
          },
          {
            ...markAction(t, move, false),
            hidden: !mayChange || move.phase !== 'moved' || move.copied,
          },
        ]}
      />
      {chosen && (
        <Batch
          domain={domain}
          chosen={chosen.map((move) => move.address)}
          onClose={() => setChosen(undefined)}
        />
      )}
      {shown && <MoveDetails move={shown} onClose={() => setShown(undefined)} />}
    </>
  );
}
