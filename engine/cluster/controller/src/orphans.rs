//! Orphan cleanup: finishes deletions and shard moves that a crash or a leader change interrupted.
//!
//! An account is deleted from the directory first, and its rows are then removed in batches. So the
//! rows of any account that the directory does not keep must go. Likewise, a shard's move
//! state follows from the directory ([`estafette_mailstore::AccountLocator::reconcile`]).
//!
//! The leader of a shard scans it after becoming leader, after the control group's leader changed,
//! and hourly.

use estafette_mailbox::AccountState;
use estafette_mailbox::read::{FoundAccount, next_account};
use estafette_mailstore::{Error, MailStore};
use estafette_node::job::{Done, Due, Job, JobResult, Jobs, NotDue};
use estafette_raft::{NodeId, blocking};
use estafette_types::ShardId;
use std::sync::Arc;
use std::time::Duration;

/// The interval between checks of the leaderships.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// The interval between the starts of two scans of a shard.
const SCAN_INTERVAL: Duration = Duration::from_secs(3600);

pub(crate) fn start(mail: &Arc<MailStore>, jobs: &mut Jobs) {
    let job = Job::every("orphan-cleanup", POLL_INTERVAL).at_once();
    jobs.add_per_shard(job, mail, |mail, shard, state| Box::pin(scan(mail, shard, state)));
}

/// Checks every account of a shard once, if that is due.
async fn scan(
    mail: Arc<MailStore>,
    shard: ShardId,
    (control_leader, due): &mut (Option<NodeId>, Due<Option<NodeId>>),
) -> JobResult {
    *control_leader = mail.peers().control().group().status().leader.or(*control_leader);
    if !due.begin(*control_leader, SCAN_INTERVAL) {
        return Ok(NotDue);
    }
    // The barrier keeps the scan from missing recent accounts. Without a leader, the local rows are
    // scanned.
    let _ = mail.shards().read_barrier(shard).await;
    let mut after = None;
    let mut result = Ok(Done);
    loop {
        let store = mail.store().clone();
        let Some(found) = blocking(mail.store(), move || next_account(&store, shard, after)).await?? else {
            return result;
        };
        after = Some(found.at.account);
        if let Err(error) = clean_up(&mail, found).await {
            result = Err(format!("account {}: {error}", found.at.account).into());
        }
    }
}

async fn clean_up(mail: &MailStore, found: FoundAccount) -> Result<(), Error> {
    let known = mail.peers().directory().read().is_kept(found.at.account);
    match found.state {
        AccountState::Gone | AccountState::Moved => Ok(()),
        AccountState::Live if known && found.unfinished => Ok(mail.locator().purge(found.at).await?),
        AccountState::Live if known => Ok(()),
        // `settle` waits for the directory, which may be behind the shard.
        _ => Ok(mail.locator().reconcile(found.at).await?),
    }
}
