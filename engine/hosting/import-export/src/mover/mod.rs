//! Moves the accounts of migrating domains: copy, catch up, fence, copy the rest, compare, switch
//! (decision 118).
//!
//! A move keeps nothing but its phase. If a step is refused or its outcome is unknown, the task ends,
//! and the next one starts from the directory, exactly as after a failover.
//!
//! Invariants:
//! - An account is moved only by the run that has fenced it and has then found no difference.
//! - A switch has a time limit, and a new run ends an unfinished one before it waits for a place.
//! - A move or a collection connects to the old server only while it has a place there.

mod collect;
mod dav;
mod load;
mod standing;
mod waves;

pub(crate) use collect::{COLLECTIONS, collect_server};
pub use dav::{CollectionCopier, CollectionCopy};
pub(crate) use load::Load;
pub use standing::{Obstacle, Standing, standings};
pub(crate) use waves::start as start_waves;

use crate::importer::{POLL_INTERVAL, REPORT_INTERVAL, Work, end_of_turn, first_turn, summary};
use crate::pass::{Mode, Transfer};
use crate::{Error, Importer};
use estafette_directory::{
    Directory, DomainState, ImapProgress, ImapSource, MigrationChange, MigrationPhase, MoveChange, MoveStep,
    OldServerId, WavesPhase,
};
use estafette_model::Phrase;
use estafette_node::Error as StepError;
use estafette_types::AccountId;
use load::Purpose;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};
use zeroize::Zeroizing;

/// The most moves from an old server that have a task on one node. The others wait in the directory.
const TASKS_MAX: usize = 32;
/// The most passes before a switch.
const PASSES_MAX: usize = 4;
/// A copy has caught up when a pass takes no longer than this, or adds nothing.
const CAUGHT_UP: Duration = Duration::from_secs(5);
/// A switch may take this long, plus [`SWITCH_PASSES`] times the duration of the pass before it.
const SWITCH_BASE: Duration = Duration::from_secs(60);
const SWITCH_PASSES: u32 = 4;
/// The longest switch of any account.
const SWITCH_MAX: Duration = Duration::from_secs(900);
/// The most switches of a run, because each ends the user's sessions.
const SWITCHES_MAX: u32 = 3;
/// The wait after a temporary failure, and the most such failures in a row.
const RETRY_DELAY: Duration = Duration::from_secs(10);
const RETRIES_MAX: u32 = 30;
/// The most accounts of an old server that a repeated scan examines in a second.
const SCANNED_PER_SECOND: usize = 2000;

/// Takes a password that the old server has accepted for an account.
pub(crate) type Learner =
    Box<dyn Fn(AccountId, Zeroizing<String>) -> Pin<Box<dyn Future<Output = ()> + Send>> + Send + Sync>;

/// The reason why an attempt has not moved the account.
enum Setback {
    /// The old server or the store has failed.
    Error(Error),
    /// The copy has these differences, or folders with an error in the progress.
    Differs(Vec<Phrase>),
    /// The directory has not confirmed a step.
    Step(StepError),
}

/// One run of the move of an account.
struct Move<'a> {
    importer: &'a Importer,
    account: AccountId,
    run: u64,
    progress: Mutex<ImapProgress>,
}

fn switch_limit(pass: Duration) -> Duration {
    fail::fail_point!("migration::short-switch", |_| 2 * POLL_INTERVAL);
    SWITCH_BASE.saturating_add(pass.saturating_mul(SWITCH_PASSES)).min(SWITCH_MAX)
}

fn is_temporary(error: &Error) -> bool {
    match error {
        Error::Store(error) => error.is_transient(),
        Error::Collections { is_temporary, .. } => *is_temporary,
        _ => matches!(error, Error::Connect(_) | Error::Connection(_)),
    }
}

/// The old server from which an account migrates.
fn server_of(directory: &Directory, account: AccountId) -> Option<OldServerId> {
    directory.old_server_id(directory.account(account)?.domain?)
}

/// The interval between scans of so many accounts, which keeps the cost of each second constant.
fn scan_interval(accounts: usize) -> Duration {
    Duration::from_secs((accounts / SCANNED_PER_SECOND) as u64).max(POLL_INTERVAL)
}

/// The moves and collections that belong on this node. Earlier batches come first.
pub(crate) fn due(importer: &Importer) -> Vec<Work> {
    let mut due = Vec::new();
    let mut active: BTreeMap<OldServerId, Vec<_>> = BTreeMap::new();
    {
        let directory = importer.mail.directory().read();
        for (account, row) in directory.active_moves() {
            let Some(server) = server_of(&directory, account) else { continue };
            let is_queued = row.phase == MigrationPhase::Queued;
            if !is_queued || directory.waves(server).phase != WavesPhase::Paused {
                let urgency = (row.phase != MigrationPhase::Switching, is_queued);
                active.entry(server).or_default().push((urgency, row.batch, account));
            }
        }
        for (server, _) in directory.all_old_servers() {
            if directory.domains_of_old_server(server).any(|domain| domain.state == DomainState::Migrating) {
                due.push(Work::Collect(server));
            }
        }
    }
    for mut moves in active.into_values() {
        moves.sort_unstable();
        let own = moves.into_iter().filter(|(.., account)| importer.leads(*account));
        due.extend(own.take(TASKS_MAX).map(|(_, batch, account)| Work::Move(batch, account)));
    }
    due
}

/// Moves an account, until it has moved or failed, or another run has taken over.
pub(crate) async fn move_account(importer: Arc<Importer>, account: AccountId) {
    if let Err(error) = take_turns(&importer, account).await {
        tracing::debug!(account = account.0, %error, "the move of an account was interrupted");
    }
}

async fn take_turns(importer: &Importer, account: AccountId) -> Result<(), StepError> {
    let mut turn = first_turn();
    while let Some((phase, run)) = importer.active_move(account) {
        if phase != MigrationPhase::Queued {
            // The move has lost its place, or had one on the previous leader.
            let claimed = Move::claim(importer, account, run).await?;
            if phase == MigrationPhase::Switching {
                claimed.step(MoveStep::Resume).await?;
            }
            claimed.step(MoveStep::Wait).await?;
            continue;
        }
        let Some(server) = importer.unpaused_server(account) else { break };
        let _on_server = importer.load.acquire(server, Purpose::Copy).await;
        let place = importer.places.acquire(importer.mail.peers().claimant(account)).await;
        if importer.unpaused_server(account).is_none() {
            break;
        }
        let claimed = Move::claim(importer, account, run).await?;
        let making_way = async {
            tokio::select! {
                () = end_of_turn(&place, turn) => {}
                () = importer.paused(account) => {}
            }
            while matches!(importer.active_move(account), Some((MigrationPhase::Switching, _))) {
                sleep(POLL_INTERVAL).await;
            }
        };
        tokio::select! {
            ended = Box::pin(claimed.complete()) => return ended,
            () = claimed.report() => return Ok(()),
            () = making_way => {}
        }
        turn = turn.saturating_mul(2);
    }
    Ok(())
}

impl Importer {
    /// Shares the password of a transfer that has succeeded, unless it is a master user's.
    async fn learn(&self, transfer: Transfer<'_>) {
        if transfer.source.master.is_none() {
            (self.learner)(transfer.account, Zeroizing::new(transfer.password.to_owned())).await;
        }
    }

    /// The old server of an account, unless its copies are paused.
    fn unpaused_server(&self, account: AccountId) -> Option<OldServerId> {
        let directory = self.mail.directory().read();
        server_of(&directory, account).filter(|server| directory.waves(*server).phase != WavesPhase::Paused)
    }

    /// Waits until the copies from an account's old server are paused.
    async fn paused(&self, account: AccountId) {
        while self.unpaused_server(account).is_some() {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// The phase and the run of a move that has not ended.
    fn active_move(&self, account: AccountId) -> Option<(MigrationPhase, u64)> {
        let directory = self.mail.directory().read();
        directory
            .account_migration(account)
            .filter(|row| row.phase.is_active())
            .map(|row| (row.phase, row.run))
    }

    /// An account on the old server, and the password that opens it.
    fn old_account(&self, account: AccountId) -> Result<(ImapSource, Zeroizing<String>), Error> {
        let view = self.mail.directory();
        let directory = self.mail.directory().read();
        let (source, sealed) = directory.old_account(account).ok_or(Error::NoPassword)?;
        let password = view.data_key().open(sealed).map_err(|_| Error::NoPassword)?;
        Ok((source, Zeroizing::new(String::from_utf8_lossy(&password).into_owned())))
    }

    /// Fails if the account has been switched. A deposed leader would otherwise take the user's first changes
    /// for differences, and undo them.
    pub(crate) async fn require_unmoved(&self, account: AccountId) -> Result<(), Error> {
        self.mail.peers().directory_barrier().await.map_err(|error| Error::Store(error.into()))?;
        let has_moved = self.mail.directory().read().account_migration(account).is_some_and(|row| row.copied);
        if has_moved { Err(Error::Moved) } else { Ok(()) }
    }

    /// Commits a step, and waits until the local directory shows it.
    async fn move_step(&self, account: AccountId, run: u64, step: MoveStep) -> Result<(), StepError> {
        let change = MigrationChange::Account(account, MoveChange::Step { run, step });
        self.mail.peers().system_change(change.into()).await?;
        Ok(self.mail.peers().directory_barrier().await?)
    }
}

impl<'a> Move<'a> {
    /// Begins the run after `run`. From then on, the directory refuses the steps of all earlier ones.
    async fn claim(importer: &'a Importer, account: AccountId, run: u64) -> Result<Move<'a>, StepError> {
        importer.move_step(account, run, MoveStep::Claim).await?;
        let known =
            importer.mail.directory().read().account_migration(account).map(|row| row.progress.clone());
        let progress = Mutex::new(ImapProgress { error: None, ..known.unwrap_or_default() });
        Ok(Move { importer, account, run: run.saturating_add(1), progress })
    }

    async fn step(&self, step: MoveStep) -> Result<(), StepError> {
        self.importer.move_step(self.account, self.run, step).await
    }

    fn summary(&self) -> ImapProgress {
        summary(self.progress.lock().clone())
    }

    fn added(&self) -> u64 {
        self.progress.lock().added
    }

    /// Writes the progress to the directory, until this run is superseded.
    async fn report(&self) {
        let mut reported = self.summary();
        while self.importer.active_move(self.account).is_none_or(|(_, run)| run == self.run) {
            sleep(REPORT_INTERVAL).await;
            let now = self.summary();
            if now != reported && self.step(MoveStep::Report(now.clone())).await.is_ok() {
                reported = now;
            }
        }
    }

    /// Makes attempts until the account has moved or failed.
    async fn complete(&self) -> Result<(), StepError> {
        let mut failures = 0;
        let mut switches = 0;
        let (error, differences) = loop {
            let added = self.added();
            let error = match Box::pin(self.attempt(&mut switches)).await {
                Ok(()) => return self.step(MoveStep::Moved(self.summary())).await,
                Err(Setback::Step(error)) => return Err(error),
                Err(Setback::Differs(differences)) => break (None, differences),
                Err(Setback::Error(error)) => error,
            };
            failures = if self.added() > added { 1 } else { failures + 1 };
            let may_pass = is_temporary(&error) || matches!(error, Error::SwitchTimeout(_));
            if !may_pass || failures == RETRIES_MAX || switches == SWITCHES_MAX {
                break (Some(error.to_string()), Vec::new());
            }
            if matches!(self.importer.active_move(self.account), Some((MigrationPhase::Switching, _))) {
                self.step(MoveStep::Resume).await?;
            }
            self.progress.lock().error = Some(format!("{error}; trying again"));
            sleep(RETRY_DELAY).await;
            self.progress.lock().error = None;
        };
        tracing::warn!(
            account = self.account.0,
            error = error.as_deref(),
            "an account stays on the old server"
        );
        let mut progress = ImapProgress { error, ..self.summary() };
        progress.folders.retain(|folder| folder.error.is_some());
        self.step(MoveStep::Fail { progress, differences }).await
    }

    /// Succeeds if the account is fenced and its copy equals the old mailbox.
    async fn attempt(&self, switches: &mut u32) -> Result<(), Setback> {
        let (source, password) = self.importer.old_account(self.account).map_err(Setback::Error)?;
        let transfer =
            Transfer { importer: self.importer, account: self.account, source: &source, password: &password };
        let limit = switch_limit(self.catch_up(transfer).await?);
        self.importer.learn(transfer).await;
        let copied = self.importer.copy_collections(self.account, false).await.map_err(Setback::Error)?;
        if !copied.problems.is_empty() {
            self.progress.lock().folders.extend(copied.problems);
            return Err(Setback::Differs(Vec::new()));
        }
        *switches += 1;
        self.step(MoveStep::Switch).await.map_err(Setback::Step)?;
        let switch = async {
            self.importer.mail.peers().fence_old_server(self.account).await;
            match self.copy_rest(transfer).await {
                // The old server may have finished a command after its session had ended.
                Err(Setback::Differs(_)) => self.copy_rest(transfer).await,
                other => other,
            }
        };
        timeout(limit, switch).await.map_err(|_| Setback::Error(Error::SwitchTimeout(limit.as_secs())))??;
        self.progress.lock().notes.extend(copied.notes);
        Ok(())
    }

    /// Repeats the pass until little is left, and returns the duration of the last one. An account that
    /// cannot be copied whole fails here, without disturbing its user.
    async fn catch_up(&self, transfer: Transfer<'_>) -> Result<Duration, Setback> {
        let mut whole = None;
        for _ in 0..PASSES_MAX {
            let began = Instant::now();
            let added = self.added();
            if self.pass(transfer).await? {
                whole = Some(began.elapsed());
                if began.elapsed() <= CAUGHT_UP || self.added() == added {
                    break;
                }
            }
        }
        whole.ok_or(Setback::Differs(Vec::new()))
    }

    async fn copy_rest(&self, transfer: Transfer<'_>) -> Result<(), Setback> {
        let is_whole = self.pass(transfer).await?;
        let differences = Box::pin(transfer.compare()).await.map_err(Setback::Error)?;
        if is_whole && differences.is_empty() { Ok(()) } else { Err(Setback::Differs(differences)) }
    }

    /// Runs a pass, and returns whether no folder has an error.
    async fn pass(&self, transfer: Transfer<'_>) -> Result<bool, Setback> {
        Box::pin(transfer.pass(Mode::Mirror, &self.progress)).await.map_err(Setback::Error)?;
        Ok(self.progress.lock().folders.iter().all(|folder| folder.error.is_none()))
    }
}
