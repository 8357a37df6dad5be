//! The job that sends the daily digests of quarantines (decision 132).
//!
//! A digest covers the 24 hours before [`DAY_START_MS`], so the job stores nothing: a new leader of a
//! shard repeats the day, and the mailboxes ignore the digests that they have. The quarantine's index
//! names the accounts with new messages, and the others cost nothing.

use super::{DIGEST_ENTRIES_MAX, DigestEntry, Notifier};
use crate::quarantined;
use estafette_directory::{AccountHome, Directory};
use estafette_mailstore::{MailStore, QuarantineEntry, QuarantineOrder, QuarantinePosition};
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue};
use estafette_spam_checks::Message;
use estafette_storage::now_ms;
use estafette_types::{AccountId, ShardId};
use futures_util::future::join_all;
use std::sync::Arc;

const DAY_MS: u64 = 24 * 3600 * 1000;
/// The time of day at which digests are sent: 06:00 UTC.
const DAY_START_MS: u64 = 6 * 3600 * 1000;
/// The most digests of one shard that are written at once.
const CONCURRENT_MAX: usize = 16;

/// The start of the day whose digests this node has sent, and the accounts for which that has failed.
type Sent = Option<(u64, Vec<AccountId>)>;

pub(super) fn start(notifier: &Arc<Notifier>, jobs: &mut Jobs) {
    let job = Job::hourly("quarantine-digests");
    jobs.add_per_shard(job, notifier, |notifier, shard, sent| Box::pin(run(notifier, shard, sent)));
}

async fn run(notifier: Arc<Notifier>, shard: ShardId, sent: &mut Sent) -> JobResult {
    let today = now_ms().saturating_sub(DAY_START_MS) / DAY_MS;
    let start_ms = today.saturating_sub(1) * DAY_MS + DAY_START_MS;
    let accounts = match sent.as_ref().filter(|(done_ms, _)| *done_ms == start_ms) {
        Some((_, failed)) if failed.is_empty() => return Ok(NotDue),
        Some((_, failed)) => failed.clone(),
        None => with_news(&notifier.mail, shard, start_ms).await?,
    };
    let mut failed = Vec::new();
    for some in accounts.chunks(CONCURRENT_MAX) {
        let mut writing = Vec::new();
        for account in some {
            writing.push(write(&notifier, *account, start_ms));
        }
        let results = join_all(writing).await;
        failed
            .extend(some.iter().zip(results).filter_map(|(account, is_done)| (!is_done).then_some(*account)));
    }
    let count = failed.len();
    *sent = Some((start_ms, failed));
    if count == 0 { Ok(Done) } else { Err(format!("cannot store the digests of {count} accounts").into()) }
}

/// The accounts of a shard that want a digest, and have messages from `start_ms` on.
async fn with_news(
    mail: &MailStore,
    shard: ShardId,
    start_ms: u64,
) -> Result<Vec<AccountId>, estafette_mailstore::Error> {
    if !mail.directory().read().has_quarantine_digests() {
        return Ok(Vec::new());
    }
    let counts = mail.shard_quarantine_counts(shard).await?;
    let recent = counts.into_iter().filter(|count| count.newest_ms >= start_ms).map(|count| count.account);
    Ok(recent.filter(|account| gets_digest(&mail.directory().read(), *account, shard)).collect())
}

/// Mail in the inbox of an account that has not moved yet would take a UID of its old server.
fn gets_digest(directory: &Directory, id: AccountId, shard: ShardId) -> bool {
    directory.wants_quarantine_digest(id)
        && directory.account(id).is_some_and(|account| {
            account.shard == Some(shard)
                && account.services.mailbox
                && !account.disabled
                && directory.account_home(account) == AccountHome::Here
        })
}

/// Returns false if the digest is to be tried again.
async fn write(notifier: &Notifier, account: AccountId, start_ms: u64) -> bool {
    let before = QuarantinePosition { time_ms: start_ms.saturating_sub(1), account, uid: u32::MAX };
    let order = QuarantineOrder { oldest_first: true, after: Some(before) };
    let found = notifier.mail.quarantine_entries(&[(account, u64::MAX)], order, DIGEST_ENTRIES_MAX + 1).await;
    if !found.unreachable.is_empty() {
        return false;
    }
    let is_of_day = |entry: &&QuarantineEntry| entry.position.time_ms < start_ms + DAY_MS;
    let entries: Vec<DigestEntry> = found.value.iter().filter(is_of_day).map(entry).collect();
    if entries.is_empty() {
        return true;
    }
    let is_stored = notifier.store_digest(account, start_ms, &entries).await.is_ok();
    metrics::counter!("estafette_quarantine_digests_total").increment(u64::from(is_stored));
    is_stored
}

fn entry(entry: &QuarantineEntry) -> DigestEntry {
    let message = Message::read(&entry.header, false);
    let field = |name| message.field(name).map(|value| quarantined::line(&value)).unwrap_or_default();
    let (reason, _) = quarantined::reason(&field("x-spam-status"), message.has("x-denylist-reason"));
    DigestEntry {
        sender: quarantined::sender(&message).unwrap_or_default(),
        subject: field("subject"),
        reason,
    }
}
