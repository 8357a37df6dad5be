//! Makes the queue follow the holds on accounts.
//!
//! The directory says which accounts are held, and the sender checks it before each attempt. This
//! module also marks their waiting entries, which stops them from expiring, and unmarks them after
//! a release. An operator's request does so at once; the leader of each shard repairs what such a
//! request missed, and releases the entries of accounts whose suspension has ended.
//!
//! Invariant: an entry that an operator holds by itself, or whose account was deleted, is never
//! released here. The held mail of a purged account is deleted, because nobody can release it any more.
//! Mail that detection has held for `limits.max_hold_time` returns to its sender.

use crate::machine::Command as UsageCommand;
use crate::{Limiter, Subject};
use estafette_mailstore::{Error, PAGE_MAX, QueueClient};
use estafette_node::job::{Done, Job, JobResult, Jobs, Postponed};
use estafette_queue::{ACCOUNT_HOLD, Command, EntryId, EntryInfo, EntryKey, Filter, read};
use estafette_types::{AccountId, ShardId};
use std::sync::Arc;
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The minimum interval between repeated scans of a shard, as a multiple of a scan's duration.
const SCAN_BACKOFF_FACTOR: u32 = 100;
/// The longest interval between searches of a shard for mail that was held for too long.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(600);
/// The reason in the DSN for such mail.
const EXPIRED: &str =
    "Message not sent: the outgoing mail of this account is held, and nobody has released it";

/// The result of changing an account's queue entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QueueUpdate {
    /// The number of entries that were changed.
    pub entries: u64,
    /// The shards that were unavailable.
    pub missing_shards: Vec<ShardId>,
}

impl QueueUpdate {
    fn and(mut self, other: QueueUpdate) -> QueueUpdate {
        self.entries += other.entries;
        self.missing_shards.extend(other.missing_shards);
        self.missing_shards.sort_unstable();
        self.missing_shards.dedup();
        self
    }
}

/// What the leader of a shard knew at its last scan.
struct Scanned {
    /// The held accounts, each with the start of its hold.
    holds: Vec<(AccountId, u64)>,
    held_entries: u64,
    /// The revision of the directory, any change of which may end a suspension.
    revision: u64,
    next_scan: Instant,
}

/// Starts repairing the shards that this node leads.
pub(crate) fn start(limiter: &Arc<Limiter>, jobs: &mut Jobs) {
    let job = Job::every("sending-holds", POLL_INTERVAL);
    jobs.add_per_shard(job, limiter, |limiter, shard, last| Box::pin(run(limiter, shard, last)));
    let job = Job::every("sending-hold-expiry", POLL_INTERVAL);
    jobs.add_per_shard(job, limiter, |limiter, shard, last| Box::pin(expire(limiter, shard, last)));
}

/// Returns the mail that was held for too long. The hold itself stays.
async fn expire(limiter: Arc<Limiter>, shard: ShardId, last: &mut Option<Instant>) -> JobResult {
    let Some(now_ms) = limiter.mail.peers().confirmed_time_ms() else { return Ok(Postponed) };
    let settings = limiter.settings();
    if last.is_some_and(|last| last.elapsed() < EXPIRY_INTERVAL.min(settings.max_hold_time.get())) {
        return Ok(Done);
    }
    *last = Some(Instant::now());
    let command = |id, entry: &EntryInfo| {
        let directory = limiter.directory().read();
        let hold = directory.sending_hold(AccountId(entry.submitter?))?;
        let own = entry.hold.as_ref().filter(|own| own.reason == ACCOUNT_HOLD)?;
        let held_ms = now_ms.saturating_sub(hold.since_ms.max(own.since_ms).max(entry.created_ms));
        (held_ms >= settings.hold_time_ms(hold)?).then(|| Command::Cancel {
            id,
            domain: None,
            bounce: true,
            reason: EXPIRED.to_owned(),
        })
    };
    if read::counters(limiter.mail.store(), shard)?.held > 0 {
        limiter.sweep(shard, &Filter { held: Some(true), ..Filter::default() }, &command, &mut 0).await?;
    }
    Ok(Done)
}

async fn run(limiter: Arc<Limiter>, shard: ShardId, last: &mut Option<Scanned>) -> JobResult {
    if let Some(scanned) = limiter.repair(shard, last.as_ref()).await? {
        *last = Some(scanned);
    }
    Ok(Done)
}

/// A new hold covers mail for other servers, and not the copies that already wait for local mailboxes.
fn hold(id: EntryId, entry: &EntryInfo) -> Option<Command> {
    let is_remote = entry.recipients.iter().any(|to| to.account.is_none() && to.next_ms.is_some());
    is_remote.then(|| Command::Hold { id, reason: ACCOUNT_HOLD.to_owned() })
}

fn delete(id: EntryId) -> Command {
    Command::Cancel { id, domain: None, bounce: false, reason: "purged".to_owned() }
}

fn of_account(account: AccountId, held: Option<bool>) -> Filter {
    Filter { account: Some(account), held, ..Filter::default() }
}

fn forwarded_by(account: AccountId) -> Filter {
    Filter { forwarder: Some(account), ..Filter::default() }
}

impl Limiter {
    /// Marks the waiting entries of an account that the directory holds.
    #[crate::boxed]
    pub async fn hold_queued(&self, account: AccountId) -> QueueUpdate {
        self.sweep_all(&of_account(account, Some(false)), hold).await
    }

    /// Releases the entries of an account whose hold has ended, and retries its forwards.
    #[crate::boxed]
    pub async fn release_queued(&self, account: AccountId) -> QueueUpdate {
        let own = self.sweep_all(&of_account(account, Some(true)), |id, entry| self.release(id, entry)).await;
        own.and(self.sweep_all(&forwarded_by(account), |id, _| Some(Command::RetryNow { id })).await)
    }

    /// Forgets the last 24 hours of an account, so that a hijacker's mail neither uses up the owner's
    /// limits nor becomes the account's history.
    ///
    /// # Errors
    /// [`Error::Raft`] if the shared-state group is unavailable.
    #[crate::boxed]
    pub async fn forget(&self, account: AccountId) -> Result<(), Error> {
        let enclosing = Subject::Account(account).enclosing(&self.directory().read());
        self.flush().await?;
        Ok(self.propose(&UsageCommand::Forget { account, enclosing }).await?)
    }

    /// Deletes the queued mail of an account without DSNs. The mail of others that it has yet to
    /// forward returns to its owner, because no other copy may exist.
    #[crate::boxed]
    pub async fn purge(&self, account: AccountId) -> QueueUpdate {
        let own = self.sweep_all(&of_account(account, None), |id, _| Some(delete(id))).await;
        let bounce = |id, _: &EntryInfo| Some(Command::CancelForwards { id, account });
        own.and(self.sweep_all(&forwarded_by(account), bounce).await)
    }

    fn drop_if_purged(&self, id: EntryId, entry: &EntryInfo) -> Option<Command> {
        let is_purged = !self.directory().read().is_kept(AccountId(entry.submitter?));
        (is_purged && entry.hold.as_ref()?.reason == ACCOUNT_HOLD).then(|| delete(id))
    }

    fn release(&self, id: EntryId, entry: &EntryInfo) -> Option<Command> {
        let account = AccountId(entry.submitter?);
        let directory = self.directory().read();
        let is_released = directory.account(account).is_some() && !directory.is_sending_stopped(account);
        (is_released && entry.hold.as_ref()?.reason == ACCOUNT_HOLD).then_some(Command::Unhold { id })
    }

    /// Scans a shard if the holds have changed, or, less eagerly, the directory or the number of the
    /// held entries.
    async fn repair(&self, shard: ShardId, last: Option<&Scanned>) -> Result<Option<Scanned>, Error> {
        let revision = self.directory().revision();
        let holds: Vec<_> =
            self.directory().read().sending_holds().map(|(account, hold)| (account, hold.since_ms)).collect();
        let started = Instant::now();
        let held_entries = read::counters(self.mail.store(), shard)?.held;
        if last.is_some_and(|last| {
            let is_unchanged = (last.held_entries, last.revision) == (held_entries, revision);
            last.holds == holds && (is_unchanged || started < last.next_scan)
        }) {
            return Ok(None);
        }
        for (account, _) in holds.iter().filter(|hold| last.is_none_or(|last| !last.holds.contains(hold))) {
            let is_held = || self.directory().read().sending_hold(*account).is_some();
            let command = |id, entry: &EntryInfo| hold(id, entry).filter(|_| is_held());
            self.sweep(shard, &of_account(*account, Some(false)), &command, &mut 0).await?;
        }
        if held_entries > 0 {
            let held = Filter { held: Some(true), ..Filter::default() };
            let command =
                |id, entry: &EntryInfo| self.release(id, entry).or_else(|| self.drop_if_purged(id, entry));
            self.sweep(shard, &held, &command, &mut 0).await?;
        }
        let next_scan = started + started.elapsed().saturating_mul(SCAN_BACKOFF_FACTOR);
        Ok(Some(Scanned { holds, held_entries, revision, next_scan }))
    }

    async fn sweep_all(
        &self,
        filter: &Filter,
        command: impl Fn(EntryId, &EntryInfo) -> Option<Command> + Sync,
    ) -> QueueUpdate {
        let shards = self.directory().read().shards().to_vec();
        let mut swept = QueueUpdate::default();
        for shard in shards {
            if let Err(error) = self.sweep(shard, filter, &command, &mut swept.entries).await {
                tracing::warn!(%shard, %error, "cannot change the queue entries of an account");
                swept.missing_shards.push(shard);
            }
        }
        swept
    }

    /// Executes a command for each matching entry of a shard, one page at a time.
    async fn sweep(
        &self,
        shard: ShardId,
        filter: &Filter,
        command: &(dyn Fn(EntryId, &EntryInfo) -> Option<Command> + Sync),
        changed: &mut u64,
    ) -> Result<(), Error> {
        let queue = QueueClient::new(self.mail.shards().clone());
        let mut after = None;
        loop {
            let page = self.mail.queue_select(shard, filter.clone(), after, PAGE_MAX).await?;
            if !page.entries.is_empty() {
                // Another node may have marked these entries for a hold that this node has not seen.
                self.mail.peers().directory_barrier().await?;
                let of_entry = |entry: &EntryInfo| command(entry.id.parse::<EntryKey>().ok()?.id, entry);
                let commands = page.entries.iter().filter_map(of_entry).collect();
                *changed += queue.execute(shard, commands).await?;
            }
            after = page.next;
            if after.is_none() {
                return Ok(());
            }
        }
    }
}
