//! Makes the queue follow the holds on accounts.
//!
//! The directory says which accounts are held, and the sender checks it before each attempt. This
//! module also marks their waiting entries, which stops them from expiring, and unmarks them after
//! a release. An operator's request does so at once; the leader of each shard repairs what such a
//! request missed.
//!
//! Invariant: an entry that an operator holds by itself, or whose account was deleted, is never
//! released here.

use crate::Limiter;
use crate::machine::Command as UsageCommand;
use estafette_mailstore::{Error, PAGE_MAX, QueueClient};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_queue::{ACCOUNT_HOLD, Command, EntryId, EntryInfo, EntryKey, Filter, read};
use estafette_types::{AccountId, ShardId};
use std::sync::Arc;
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The minimum interval between repeated scans of a shard, as a multiple of a scan's duration.
const SCAN_BACKOFF_FACTOR: u32 = 100;

/// The result of changing an account's queue entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QueueUpdate {
    /// The number of entries that were changed.
    pub entries: u64,
    /// The shards that were unavailable.
    pub missing_shards: Vec<ShardId>,
}

/// What the leader of a shard knew at its last scan.
struct Scanned {
    /// The held accounts, each with the start of its hold.
    holds: Vec<(AccountId, u64)>,
    held_entries: u64,
    next_scan: Instant,
}

/// Starts repairing the shards that this node leads.
pub(crate) fn start(limiter: &Arc<Limiter>, jobs: &mut Jobs) {
    let job = Job::every("sending-holds", POLL_INTERVAL);
    jobs.add_per_shard(job, limiter, |limiter, shard, last| Box::pin(run(limiter, shard, last)));
}

async fn run(limiter: Arc<Limiter>, shard: ShardId, last: &mut Option<Scanned>) -> JobResult {
    if let Some(scanned) = limiter.repair(shard, last.as_ref()).await? {
        *last = Some(scanned);
    }
    Ok(Done)
}

fn hold(id: EntryId, _: &EntryInfo) -> Option<Command> {
    Some(Command::Hold { id, reason: ACCOUNT_HOLD.to_owned() })
}

fn of_account(account: AccountId, held: Option<bool>) -> Filter {
    Filter { account: Some(account), held, ..Filter::default() }
}

impl Limiter {
    /// Marks the waiting entries of an account that the directory holds.
    #[crate::boxed]
    pub async fn hold_queued(&self, account: AccountId) -> QueueUpdate {
        self.sweep_all(&of_account(account, Some(false)), hold).await
    }

    /// Releases the entries of an account whose hold has ended.
    #[crate::boxed]
    pub async fn release_queued(&self, account: AccountId) -> QueueUpdate {
        self.sweep_all(&of_account(account, Some(true)), |id, entry| self.release(id, entry)).await
    }

    /// Deletes all queued mail of an account without DSNs. Its last 24 hours are forgotten, so that
    /// the hijacker's mail neither uses up the owner's limits nor becomes the account's history.
    ///
    /// # Errors
    /// [`Error::Raft`] if the shared-state group is unavailable. Nothing was deleted then.
    #[crate::boxed]
    pub async fn purge(&self, account: AccountId) -> Result<QueueUpdate, Error> {
        let domain = self.directory().read().account(account).and_then(|account| account.domain);
        self.flush().await?;
        self.propose(&UsageCommand::Forget { account, domain }).await?;
        let reason = "purged by an operator";
        let delete = |id, _: &EntryInfo| {
            Some(Command::Cancel { id, domain: None, bounce: false, reason: reason.to_owned() })
        };
        Ok(self.sweep_all(&of_account(account, None), delete).await)
    }

    fn release(&self, id: EntryId, entry: &EntryInfo) -> Option<Command> {
        let (account, directory) = (AccountId(entry.submitter?), self.directory().read());
        let is_released = directory.account(account).is_some() && directory.sending_hold(account).is_none();
        (is_released && entry.hold.as_ref()?.reason == ACCOUNT_HOLD).then_some(Command::Unhold { id })
    }

    /// Scans a shard if the holds have changed, or, less eagerly, the number of its held entries.
    async fn repair(&self, shard: ShardId, last: Option<&Scanned>) -> Result<Option<Scanned>, Error> {
        let holds: Vec<_> =
            self.directory().read().sending_holds().map(|(account, hold)| (account, hold.since_ms)).collect();
        let (started, held_entries) = (Instant::now(), read::counters(self.mail.store(), shard)?.held);
        if last.is_some_and(|last| {
            last.holds == holds && (last.held_entries == held_entries || started < last.next_scan)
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
            self.sweep(shard, &held, &|id, entry| self.release(id, entry), &mut 0).await?;
        }
        let next_scan = started + started.elapsed().saturating_mul(SCAN_BACKOFF_FACTOR);
        Ok(Some(Scanned { holds, held_entries, next_scan }))
    }

    async fn sweep_all(
        &self,
        filter: &Filter,
        command: impl Fn(EntryId, &EntryInfo) -> Option<Command> + Sync,
    ) -> QueueUpdate {
        let (shards, mut swept) = (self.directory().read().shards().to_vec(), QueueUpdate::default());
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
        let (queue, mut after) = (QueueClient::new(self.mail.shards().clone()), None);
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
