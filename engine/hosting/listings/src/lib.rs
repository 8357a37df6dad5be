//! Shares the node's list index among requests, and refreshes the activity in it.
//!
//! A request sees every change of the directory that preceded it. The activity is read from the
//! shards in batches at a bounded rate, so it is as old as one pass over all accounts.
#![forbid(unsafe_code)]

mod journals;
mod overcommit;

use estafette_boxed::boxed;
use estafette_directory_index::{AccountSort, Activity, Index, Query};
use estafette_mailbox::AccountRef;
use estafette_mailstore::MailStore;
use estafette_node::job::{Job, JobResult, Jobs, NotDue, Pause};
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{RwLock, RwLockReadGuard};
use tokio::task::spawn_blocking;

/// The number of accounts that the background refresh reads at once.
const BATCH: usize = 1_000;
/// The pause between batches in the first pass, before which the index knows no activity.
const FIRST_PAUSE: Duration = Duration::from_millis(250);
/// The pause between batches in later passes.
const PAUSE: Duration = Duration::from_secs(3);
/// The pause between passes.
const REST: Duration = Duration::from_secs(30);
/// The most accounts that a request refreshes before it sorts or sums their activity.
const FEW: usize = 200;
/// How often a reader finds the index locked before it joins the queue of the lock.
const READ_ATTEMPTS: usize = 8;

/// The node's index of domains, accounts and aliases.
pub struct Listings {
    mail: Arc<MailStore>,
    index: Arc<RwLock<Index>>,
}

impl Listings {
    /// Creates an index, which is built at its first use.
    pub fn new(mail: Arc<MailStore>) -> Arc<Listings> {
        Arc::new(Listings { mail, index: Arc::default() })
    }

    /// Starts refreshing the activity of all accounts, and comparing the use of overcommitted plans with
    /// their storage. Without `preload`, the refresh begins only after a request has built the index.
    pub fn start(self: &Arc<Self>, preload: bool, jobs: &mut Jobs) {
        let job = Job::every("account-list-refresh", FIRST_PAUSE);
        jobs.add_with_state(job, self, move |lists, pass| Box::pin(refresh_batch(lists, preload, pass)));
        overcommit::start(self, jobs);
        journals::start(self, jobs);
    }

    /// Locks the index, after it has caught up with the directory. Drop the guard before an await.
    pub async fn read(&self) -> RwLockReadGuard<'_, Index> {
        {
            let index = read_when_free(&self.index).await;
            if index.is_current(&self.mail.directory().read()) {
                return index;
            }
        }
        let directory = self.mail.directory().clone();
        self.change(move |index| index.catch_up(|| directory.read())).await;
        read_when_free(&self.index).await
    }

    /// Changes the index on a blocking thread, which finishes even if the request is cancelled.
    async fn change(&self, change: impl FnOnce(&mut Index) + Send + 'static) {
        let index = Arc::clone(&self.index);
        // A task waits for the lock, because a request may have to wait for its turn once it has the lock.
        let changing = tokio::spawn(async move {
            let mut index = index.write_owned().await;
            spawn_blocking(move || change(&mut index)).await
        });
        // The task fails only by a panic, which has been logged.
        let _ = changing.await;
    }

    /// Refreshes the activity in these domains now, unless they have more than 200 accounts.
    #[crate::boxed]
    pub async fn refresh_if_few(&self, domains: Option<&BTreeSet<DomainId>>) {
        let query = Query::first(AccountSort::Created, FEW);
        let found = self.read().await.accounts(&query, domains, None, None, None);
        if found.next.is_none() {
            refresh(self, found.ids).await;
        }
    }

    /// The total size of the messages in these domains, in bytes.
    async fn used_bytes(&self, domains: &[DomainId]) -> u64 {
        let index = self.read().await;
        domains.iter().map(|domain| index.usage(*domain).used_bytes).sum()
    }
}

/// Locks the index for reading. A task waits in the queue of the lock instead of the caller. A request
/// that was granted the lock there would hold it until its customer's next turn, and so keep the next
/// change and all later readers waiting.
async fn read_when_free(index: &Arc<RwLock<Index>>) -> RwLockReadGuard<'_, Index> {
    for _ in 0..READ_ATTEMPTS {
        if let Ok(guard) = index.try_read() {
            return guard;
        }
        let index = Arc::clone(index);
        // The task fails only at a shutdown.
        let _ = tokio::spawn(async move { drop(index.read().await) }).await;
    }
    index.read().await
}

/// Reads the activity of these accounts into the index. Those on an unreachable shard keep theirs.
async fn refresh(lists: &Listings, ids: Vec<u64>) {
    let at: Vec<AccountRef> =
        ids.into_iter().filter_map(|id| lists.mail.account_ref(AccountId(id))).collect();
    let read = lists.mail.activity(&at).await;
    let known = at.into_iter().zip(read).filter_map(|(at, read)| {
        let read = read?;
        let activity = Activity {
            used_bytes: read.bytes,
            last_sign_in_ms: read.last_sign_in_ms.unwrap_or(0),
            last_received_ms: read.last_received_ms.unwrap_or(0),
        };
        Some((at.account, activity))
    });
    let known: Vec<_> = known.collect();
    lists.change(move |index| index.set_activity(&known)).await;
}

/// The position of the background refresh, and its pause between batches.
type Pass = Option<(Query<AccountSort>, Duration)>;

async fn refresh_batch(lists: Arc<Listings>, preload: bool, pass: &mut Pass) -> JobResult {
    if !preload && !lists.index.read().await.is_built() {
        return Ok(NotDue);
    }
    let (query, pause) = pass.get_or_insert_with(|| (Query::first(AccountSort::Created, BATCH), FIRST_PAUSE));
    let found = lists.read().await.accounts(query, None, None, None, None);
    refresh(&lists, found.ids).await;
    query.after = found.next;
    if query.after.is_some() {
        return Ok(Pause(*pause));
    }
    *pause = PAUSE;
    Ok(Pause(REST + PAUSE))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::pin::pin;
    use std::task::{Context, Waker};

    #[tokio::test]
    async fn a_reader_that_waits_for_its_turn_does_not_hold_the_lock() {
        let index = Arc::new(RwLock::new(Index::default()));
        let changing = index.write().await;
        let mut reading = pin!(read_when_free(&index));
        assert!(reading.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        drop(changing);
        tokio::task::yield_now().await;
        assert!(index.try_write().is_ok());
        drop(reading.await);
    }
}
