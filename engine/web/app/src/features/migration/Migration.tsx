import { api, call, useGet, type Schemas } from '@/api';
import { path, useAccess, useDomain } from '@/app';
import { changeDomain } from '@/features/domains/actions';
import { inDomain, useDomainDetails } from '@/features/domains/shared';
import { withWaiver } from '@/features/domains/waiver';
import { useT } from '@/i18n';
import { Alert, Button, Card, confirm, Grid, Loaded, Muted, Page, Row, Stack } from '@/ui';
import { Import } from 'lucide-react';
import { Counts } from './Counts';
import { DomainServer } from './DomainServer';
import { Moves } from './Moves';
import { PHASES, REFRESH, type PartProps } from './shared';

/** The proofs after which a customer may end the preparation itself. */
const PROOFS_BY_DNS = ['txt', 'mx', 'parent'];
/** The most accounts that a confirmation names. */
const NAMED_MAX = 10;

export default function Migration() {
  const [t, domain, { operator }] = [useT(), useDomain(), useAccess()];
  const query = useGet('/domains/{domain}/migration', inDomain(domain), REFRESH);
  const imports = (
    <Button icon={Import} to={path`/domains/${domain}/import`}>
      {t('mail-import-title')}
    </Button>
  );
  return (
    <Page title={t('migration-title')} help={t('migration-help')} actions={imports}>
      <Loaded query={query}>
        {(status) => {
          const part = { status, mayChange: operator || !status.reserved };
          return (
            <Stack>
              <Grid>
                <State {...part} />
                <DomainServer {...part} />
              </Grid>
              {status.state !== 'live' && <Moves {...part} />}
            </Stack>
          );
        }}
      </Loaded>
    </Page>
  );
}

function State({ status, mayChange }: PartProps) {
  const t = useT();
  const { operator, role } = useAccess();
  const { state, counts, finishing, uncollected } = status;
  const proof = useDomainDetails(status.domain).data?.domain.proof;
  const isClaim = proof !== undefined && !proof.method;
  const mayGoLive = role === 'reseller' || PROOFS_BY_DNS.includes(proof?.method ?? '');
  return (
    <Card title={t(`domains-state-${state}`)} description={t(`domains-state-${state}-help`)}>
      {state !== 'live' && <Counts counts={counts} />}
      {isClaim && <Alert>{t('migration-needs-proof')}</Alert>}
      {finishing && <Alert>{t('migration-finishing')}</Alert>}
      {uncollected > 0 && (
        <Alert tone="warning">{t('migration-uncollected', { count: uncollected })}</Alert>
      )}
      {operator ||
      (mayChange && (state === 'migrating' || (state === 'preparing' && mayGoLive))) ? (
        <Transitions status={status} />
      ) : (
        !isClaim && (
          <Muted>
            {t(state === 'migrating' ? 'migration-by-operator' : 'migration-operator-begins')}
          </Muted>
        )
      )}
    </Card>
  );
}

function Transitions({ status }: Pick<PartProps, 'status'>) {
  const [t, { operator }] = [useT(), useAccess()];
  const { domain, state, counts, server, finishing, uncollected } = status;
  const isComplete = PHASES.every((phase) => phase === 'moved' || counts[phase] === 0);
  const set = (state: Schemas['DomainState'], force = false) =>
    withWaiver(operator, (waive_proof) => changeDomain(domain, { state, force, waive_proof }));
  const ask = (action: string, body: string, danger = false) =>
    confirm({ title: t(action), action: t(action), body, danger });
  const begin = async () =>
    (await ask(
      'migration-begin',
      t(state === 'live' ? 'migration-begin-live-help' : 'migration-begin-help'),
    )) && set('migrating');
  const prepare = async () =>
    (await ask('migration-prepare', t('domains-state-preparing-help'), true)) && set('preparing');
  const goLive = async (action: string, force: boolean) => {
    const params = { path: { domain }, query: { awaits_password: true, limit: NAMED_MAX } };
    const { items, more } = await call(api.GET('/domains/{domain}/migration/accounts', { params }));
    const names = [...items.map((one) => one.address), ...(more ? ['…'] : [])].join(', ');
    const help = t(force ? 'migration-force-help' : 'migration-finish-help');
    const isConfirmed = await (names
      ? ask('migration-force', `${help} ${t('migration-lose-login', { names })}`, true)
      : ask(action, help, force));
    if (!isConfirmed) return;
    const finish = { path: { domain }, query: { without_passwords: names !== '' } };
    await (force
      ? set('live', true)
      : call(api.POST('/domains/{domain}/migration/finish', { params: finish })));
  };
  return (
    <Row>
      {operator && state !== 'migrating' && (
        <Button
          variant={state === 'live' ? 'secondary' : 'primary'}
          disabled={!server}
          onPress={begin}
        >
          {t('migration-begin')}
        </Button>
      )}
      {state !== 'live' && (
        <Button
          variant={state === 'migrating' ? 'primary' : 'secondary'}
          disabled={state === 'migrating' && (!isComplete || finishing)}
          onPress={() => goLive('migration-finish', state === 'preparing')}
        >
          {t('migration-finish')}
        </Button>
      )}
      {state === 'migrating' && (!isComplete || finishing || uncollected > 0) && (
        <Button onPress={() => goLive('migration-force', true)}>{t('migration-force')}</Button>
      )}
      {operator && state !== 'preparing' && counts.moved <= 1 && (
        <Button onPress={prepare}>{t('migration-prepare')}</Button>
      )}
    </Row>
  );
}
