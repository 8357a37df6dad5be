//! The job that queues the accounts of an old server, wave after wave (decision 173).
//!
//! A round goes through the domains in the order of their creation. Its position is only in memory: a new
//! leader begins at the first domain, and finds no account there that is still due.
//!
//! Invariants:
//! - A wave begins when the queue runs low, so a large mailbox does not hold up the next wave.
//! - An account is tried once for each request to move. Its failure stops no other account.

use super::standing::standings;
use estafette_directory::{
    Directory, DomainState, MigrationChange, MigrationPhase, MoveChange, OldServerId, ServerChange, Waves,
    WavesChange, WavesPhase,
};
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_node::{Error, Peers};
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The interval of the job, and that while an old server is being moved.
const INTERVAL: Duration = Duration::from_secs(1);
const MOVING_INTERVAL: Duration = Duration::from_millis(250);
/// A wave takes whole domains until it has this many accounts for each place on the old server. A domain
/// is divided if the wave would be more than twice as large.
const ACCOUNTS_PER_PLACE: usize = 5;

/// The position of a round through the domains of an old server.
struct Round {
    /// The [`Waves::started_ms`] of the request that the round serves.
    started_ms: u64,
    /// The first domain and account that have not been examined; `None` at the end of the round.
    next: Option<(DomainId, AccountId)>,
    /// The number of accounts that were examined.
    examined: usize,
    /// Whether the round has met an account that may become due.
    has_work: bool,
    /// The time before which the round does not begin.
    begins: Instant,
}

impl Round {
    fn new(started_ms: u64, delay: Duration) -> Round {
        let next = Some((DomainId(0), AccountId(0)));
        Round { started_ms, next, examined: 0, has_work: false, begins: Instant::now() + delay }
    }

    /// Adds the due accounts of one domain to `wave`, as far as that has room.
    fn examine(&mut self, directory: &Directory, waves: Waves, id: DomainId, wave: &mut Wave) {
        let first = self.next.filter(|(domain, _)| *domain == id).map_or(AccountId(0), |(_, first)| first);
        self.next = Some((DomainId(id.0.saturating_add(1)), AccountId(0)));
        let Some(domain) = directory.domain(id).filter(|domain| domain.state == DomainState::Migrating)
        else {
            return;
        };
        for standing in standings(directory, waves, domain, first) {
            if wave.accounts.len() >= 2 * wave.size {
                self.next = Some((id, standing.account));
                return;
            }
            self.examined += 1;
            self.has_work |= standing.obstacle.is_some_and(|obstacle| obstacle.may_pass());
            if standing.is_due {
                wave.accounts.push(standing.account);
            }
        }
    }

    /// The accounts of the next wave. There are none at the end of the round.
    async fn select(&mut self, peers: &Peers, server: OldServerId, waves: Waves) -> Vec<AccountId> {
        let size = usize::try_from(waves.parallel()).unwrap_or(1) * ACCOUNTS_PER_PLACE;
        let mut wave = Wave { size, accounts: Vec::new() };
        let Some((first, _)) = self.next else { return Vec::new() };
        let domains: Vec<DomainId> = {
            let directory = peers.directory().read();
            directory
                .domains_of_old_server(server)
                .map(|domain| domain.id)
                .filter(|id| *id >= first)
                .collect()
        };
        for domain in domains {
            self.examine(&peers.directory().read(), waves, domain, &mut wave);
            if wave.accounts.len() >= size {
                return wave.accounts;
            }
            tokio::task::yield_now().await;
        }
        self.next = None;
        wave.accounts
    }
}

/// The accounts that are queued together.
struct Wave {
    size: usize,
    accounts: Vec<AccountId>,
}

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    let job = Job::every("migration-waves", INTERVAL).on_control_leader();
    jobs.add_with_state(job, peers, |peers, rounds| Box::pin(run(peers, rounds)));
}

async fn run(peers: Arc<Peers>, rounds: &mut BTreeMap<OldServerId, Round>) -> JobResult {
    let moving: BTreeMap<OldServerId, Waves> =
        peers.directory().read().all_waves().filter(|(_, waves)| waves.phase == WavesPhase::Moving).collect();
    rounds
        .retain(|server, round| moving.get(server).is_some_and(|waves| waves.started_ms == round.started_ms));
    for (&server, &waves) in &moving {
        // A round that has failed is dropped, because it has passed accounts that it did not queue.
        let mut round =
            rounds.remove(&server).unwrap_or_else(|| Round::new(waves.started_ms, Duration::ZERO));
        match advance(&peers, server, waves, &mut round).await {
            Ok(()) => drop(rounds.insert(server, round)),
            // An operator has paused or restarted the waves meanwhile.
            Err(Error::Refused(_)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(if moving.is_empty() { Done } else { Pause(MOVING_INTERVAL) })
}

/// The phases of the moves from an old server that have not ended.
fn active_phases(directory: &Directory, server: OldServerId) -> Vec<MigrationPhase> {
    let own = directory.active_moves().filter(|(id, _)| super::server_of(directory, *id) == Some(server));
    own.map(|(_, row)| row.phase).collect()
}

/// Queues the next wave if it is time, or ends the waves.
async fn advance(peers: &Peers, server: OldServerId, waves: Waves, round: &mut Round) -> Result<(), Error> {
    let active = active_phases(&peers.directory().read(), server);
    let queued = active.iter().filter(|phase| **phase == MigrationPhase::Queued).count();
    if u32::try_from(queued).unwrap_or(u32::MAX) >= waves.parallel() || Instant::now() < round.begins {
        return Ok(());
    }
    if round.next.is_some() {
        peers.directory_barrier().await?;
        let accounts = round.select(peers, server, waves).await;
        if accounts.is_empty() {
            return Ok(());
        }
        return queue(peers, server, waves, &accounts).await;
    }
    if round.has_work {
        *round = Round::new(waves.started_ms, super::scan_interval(round.examined));
    } else if active.is_empty() {
        let end = WavesChange::End { started_ms: waves.started_ms };
        peers.system_change(ServerChange::Waves(server, end).into()).await?;
    }
    Ok(())
}

async fn queue(
    peers: &Peers,
    server: OldServerId,
    waves: Waves,
    accounts: &[AccountId],
) -> Result<(), Error> {
    let next = WavesChange::Next { started_ms: waves.started_ms };
    peers.system_change(ServerChange::Waves(server, next).into()).await?;
    let batch = waves.wave.saturating_add(1);
    tracing::info!(wave = batch, accounts = accounts.len(), "a wave of accounts is queued for its move");
    for &account in accounts {
        change_move(peers, account, MoveChange::Queue { login: None, password: None, batch }).await?;
        // An operator who has cancelled the waves just now has not seen this account in the queue.
        peers.directory_barrier().await?;
        if peers.directory().read().waves(server).phase == WavesPhase::Idle {
            return change_move(peers, account, MoveChange::Cancel).await;
        }
    }
    Ok(())
}

/// Proposes a change. A refusal concerns one account, whose standing then tells the reason.
async fn change_move(peers: &Peers, account: AccountId, change: MoveChange) -> Result<(), Error> {
    match peers.system_change(MigrationChange::Account(account, change).into()).await {
        Ok(_) => Ok(()),
        Err(Error::Refused(refusal)) => {
            tracing::warn!(account = account.0, %refusal, "a wave leaves an account on the old server");
            Ok(())
        }
        Err(error) => Err(error),
    }
}
