//! Collects the mail that reaches the old mailbox of an account after its move.
//!
//! Invariants:
//! - A collection only adds mail. One that finds none writes nothing, unless its error has changed or the
//!   domain waits for it.
//! - A collection counts as the last one only if it began after the request to go live.

use super::load::{Place, Purpose};
use super::{is_temporary, scan_interval};
use crate::pass::{Mode, Transfer};
use crate::{Error, Importer};
use estafette_directory::{AccountMigration, Directory, DomainState, ImapProgress, MoveStep, OldServerId};
use estafette_node::admission::{Permit, Shares};
use estafette_storage::now_ms;
use estafette_types::{AccountId, DomainId};
use parking_lot::Mutex;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// The most collections that one node runs at once. They do not wait behind long copies.
pub(crate) const COLLECTIONS: Shares = Shares::new(16, 6);
/// The bounds of the interval between the collections of an account.
const INTERVAL_MIN: Duration = Duration::from_secs(3);
const INTERVAL_MAX: Duration = Duration::from_secs(60);
/// The interval after a rejected login, which the old server may count against the account or this node.
const REJECTED_INTERVAL: Duration = Duration::from_secs(900);
/// The longest collection. The next one continues its work.
const COLLECTION_TIMEOUT: Duration = Duration::from_secs(300);
/// The attempts at a last collection, whose failure would void those of all other accounts.
const LAST_ATTEMPTS: u32 = 3;
/// The time between the request to go live and the last collection, in which the old server delivers the
/// mail that the nodes have just passed to it.
const LAST_DELAY: Duration = Duration::from_secs(5);

/// The latest collection of an account on this node.
#[derive(Clone, Copy)]
enum Latest {
    Running,
    Ended(Instant),
    /// The login was rejected. A later change of the record, such as a new password, ends the wait.
    Rejected {
        at: Instant,
        updated_ms: u64,
    },
}

/// How much of its interval an account has waited, in percent. The interval is half the time since the move
/// or the latest late arrival, so these accounts keep their lead when the node cannot keep up.
fn urgency(row: &AccountMigration, latest: Option<Latest>, now_ms: u64) -> u128 {
    let quiet = Duration::from_millis(now_ms.saturating_sub(row.updated_ms));
    let interval = (quiet / 2).clamp(INTERVAL_MIN, INTERVAL_MAX);
    let (waited, interval) = match latest {
        None => (quiet, interval),
        Some(Latest::Running) => return 0,
        Some(Latest::Rejected { at, updated_ms }) if updated_ms == row.updated_ms => {
            (at.elapsed(), REJECTED_INTERVAL)
        }
        Some(Latest::Ended(at) | Latest::Rejected { at, .. }) => (at.elapsed(), interval),
    };
    100 * waited.as_millis() / interval.as_millis()
}

/// The accounts of an old server whose collection is due.
#[derive(Default)]
struct Ranking {
    due: Vec<(Reverse<u128>, AccountId)>,
    /// The number of accounts that were examined.
    examined: usize,
}

impl Ranking {
    /// Ranks the accounts, the most urgent first. It locks the directory for one domain at a time.
    async fn of(importer: &Importer, server: OldServerId, latest: &BTreeMap<AccountId, Latest>) -> Ranking {
        let view = importer.mail.directory();
        let domains: Vec<DomainId> = {
            let directory = view.read();
            let all = directory.domains_of_old_server(server);
            all.filter(|domain| domain.state == DomainState::Migrating).map(|domain| domain.id).collect()
        };
        let mut ranking = Ranking::default();
        for domain in domains {
            ranking.add(&view.read(), domain, latest);
            tokio::task::coop::consume_budget().await;
        }
        ranking.due.sort_unstable();
        ranking
    }

    fn add(&mut self, directory: &Directory, domain: DomainId, latest: &BTreeMap<AccountId, Latest>) {
        let now_ms = now_ms();
        let finishing_ms = directory.finishing_ms(domain);
        for (account, row) in directory.migrations_of(domain) {
            self.examined += 1;
            let latest = latest.get(&account).copied();
            let is_last = Some(row.collected_ms) < finishing_ms && !matches!(latest, Some(Latest::Running));
            let urgency = if is_last { u128::MAX } else { urgency(row, latest, now_ms) };
            if row.copied && urgency >= 100 {
                self.due.push((Reverse(urgency), account));
            }
        }
    }
}

/// Collects for the moved accounts of an old server whose shards this node leads, until the task is aborted.
pub(crate) async fn collect_server(importer: Arc<Importer>, server: OldServerId) {
    let mut tasks = JoinSet::new();
    let mut latest = BTreeMap::new();
    loop {
        let ranking = Ranking::of(&importer, server, &latest).await;
        let next_ranking = Instant::now() + scan_interval(ranking.examined);
        for (_, account) in ranking.due {
            if Instant::now() >= next_ranking {
                break;
            }
            if importer.leads(account) {
                let on_server = importer.load.acquire(server, Purpose::Collection).await;
                let place = importer.collections.acquire(importer.mail.peers().claimant(account)).await;
                latest.insert(account, Latest::Running);
                tasks.spawn(collect(Arc::clone(&importer), account, (on_server, place)));
            } else {
                latest.insert(account, Latest::Ended(Instant::now()));
            }
        }
        sleep_until(next_ranking).await;
        while let Some(ended) = tasks.try_join_next() {
            match ended.map_err(tokio::task::JoinError::try_into_panic) {
                Ok(one) => latest.extend([one]),
                // The job reports the panic, and starts this task again.
                Err(Ok(panic)) => std::panic::resume_unwind(panic),
                Err(Err(_)) => return,
            }
        }
    }
}

async fn collect(
    importer: Arc<Importer>,
    account: AccountId,
    _places: (Place, Permit),
) -> (AccountId, Latest) {
    let record = || importer.mail.directory().read().account_migration(account).cloned().unwrap_or_default();
    let finishing_ms = importer.mail.directory().read().awaits_last_collection(account);
    if let Some(requested_ms) = finishing_ms {
        let waited = Duration::from_millis(now_ms().saturating_sub(requested_ms));
        sleep(LAST_DELAY.saturating_sub(waited)).await;
    }
    let progress = Mutex::default();
    let mut attempts = finishing_ms.map_or(1, |_| LAST_ATTEMPTS);
    let (error, is_rejected) = loop {
        attempts -= 1;
        match add_new_mail(&importer, account, &progress).await {
            Ok(None) => break (None, false),
            Ok(problem) if attempts == 0 => break (problem, false),
            Err(error) if attempts == 0 || !is_temporary(&error) => {
                break (Some(error.to_string()), matches!(error, Error::Login(_)));
            }
            _ => {}
        }
        sleep(INTERVAL_MIN).await;
    };
    let added = progress.into_inner().added;
    let row = record();
    // The text of a lasting error can differ each time, so only its beginning and its end are recorded.
    let has_changed = is_rejected || error.is_some() != row.progress.error.is_some();
    if added > 0 || finishing_ms.is_some() || has_changed {
        let step = MoveStep::Collected { finishing_ms, added, error };
        if let Err(error) = importer.move_step(account, row.run, step).await {
            tracing::debug!(account = account.0, %error, "cannot record a collection");
        }
    }
    let at = Instant::now();
    let updated_ms = record().updated_ms;
    (account, if is_rejected { Latest::Rejected { at, updated_ms } } else { Latest::Ended(at) })
}

/// Runs a pass that only adds mail, and returns the first problem of a folder. The last collection also
/// carries over the changes of calendars and contacts.
async fn add_new_mail(
    importer: &Importer,
    account: AccountId,
    progress: &Mutex<ImapProgress>,
) -> Result<Option<String>, Error> {
    let (source, password) = importer.old_account(account)?;
    let transfer = Transfer { importer, account, source: &source, password: &password };
    let passed = timeout(COLLECTION_TIMEOUT, Box::pin(transfer.pass(Mode::AddOnly, progress))).await;
    passed.map_err(std::io::Error::from)??;
    importer.learn(transfer).await;
    let is_last = importer.mail.directory().read().awaits_last_collection(account).is_some();
    let lost = if is_last { importer.copy_collections(account, true).await?.problems } else { Vec::new() };
    let progress = progress.lock();
    let mut all = progress.folders.iter().chain(&lost);
    Ok(all.find_map(|one| Some(format!("{}: {}", one.name, one.error.as_ref()?))))
}
