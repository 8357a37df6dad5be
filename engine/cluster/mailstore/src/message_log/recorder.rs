//! Proposes the records that no delivery or queue command carries, such as rejections.
//!
//! They wait in memory for [`BATCH_DELAY`], so a crash can lose the last ones. While a shard is
//! unavailable its records are kept, up to [`WAITING_MAX`] recipients in all.

use crate::Shards;
use estafette_message_log::{Command, Record, RejectionLimit, Settings};
use estafette_node::job::{Done, Job, Jobs};
use estafette_storage::now_ms;
use estafette_types::ShardId;
use futures_util::future::join_all;
use parking_lot::{Mutex, RwLock};
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;

/// The time for which records are collected into one proposal.
const BATCH_DELAY: Duration = Duration::from_millis(100);
/// The most recipients and updates that wait. This also bounds the size of a proposal.
const WAITING_MAX: usize = 5000;

/// The records of one node that wait to be proposed, and the log's settings.
#[derive(Default)]
pub struct Recorder {
    settings: RwLock<Settings>,
    waiting: Mutex<Waiting>,
    rejections: Mutex<RejectionLimit>,
    added: Arc<Notify>,
    /// Held during a flush, so that a second one ends only after all earlier records are stored.
    flushing: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Waiting {
    records: BTreeMap<Option<ShardId>, Vec<Record>>,
    len: usize,
}

impl Recorder {
    /// The `[message_log]` settings.
    pub fn settings(&self) -> Settings {
        self.settings.read().clone()
    }

    /// Applies new settings.
    pub fn reload(&self, settings: Settings) {
        *self.settings.write() = settings;
    }

    /// Stores a record soon, in `shard` or else in any. Does not block.
    pub fn record(&self, shard: Option<ShardId>, record: Record) {
        let mut waiting = self.waiting.lock();
        if waiting.len >= WAITING_MAX {
            return count_dropped("backlog");
        }
        waiting.len += record.len();
        waiting.records.entry(shard).or_default().push(record);
        self.added.notify_one();
    }

    /// Stores the record of a rejection of `recipients` addresses, within the hourly limit.
    pub fn record_rejection(&self, client: IpAddr, recipients: usize, record: impl FnOnce() -> Record) {
        let limit = self.settings.read().max_rejections_per_hour;
        let is_admitted = self.rejections.lock().admit(client, recipients, now_ms(), limit);
        if is_admitted { self.record(None, record()) } else { count_dropped("rejection_limit") }
    }
}

fn count_dropped(reason: &'static str) {
    metrics::counter!("estafette_message_log_records_dropped_total", "reason" => reason).increment(1);
}

pub(super) fn start(shards: &Shards, jobs: &mut Jobs) {
    // Each run begins with a pause, so a retry needs no other.
    let job =
        Job::on_wakeup("message-log-flush", &shards.recorder().added).backoff(Duration::ZERO, Duration::ZERO);
    jobs.add(job, shards, |shards| async move {
        tokio::time::sleep(BATCH_DELAY).await;
        if shards.flush_log().await {
            Ok(Done)
        } else {
            Err("records are waiting for an unavailable shard".into())
        }
    });
}

impl Shards {
    /// Proposes all waiting records, and returns whether all were stored. Those that fail wait for the
    /// next flush.
    #[crate::boxed]
    pub async fn flush_log(&self) -> bool {
        let _turn = self.recorder().flushing.lock().await;
        let waiting = std::mem::take(&mut *self.recorder().waiting.lock());
        let proposals = waiting.records.into_iter().map(|(shard, records)| self.record_now(shard, records));
        !join_all(proposals).await.contains(&false)
    }

    /// Stores records before it returns, in `shard` or else in any. If the shard is unavailable,
    /// they are left to the [`Recorder`], and the result is false.
    #[crate::boxed]
    pub async fn record_now(&self, shard: Option<ShardId>, records: Vec<Record>) -> bool {
        let command = Command::Record(records);
        let mut again = shard;
        if let Some(chosen) = shard.or_else(|| self.nearest()) {
            let Err(error) = self.log(chosen, &command, self.deadline().without_leader_wait()).await else {
                return true;
            };
            if error.is_set_aside() {
                // These records would make every later batch fail.
                count_dropped("failed_command");
                return true;
            }
            tracing::debug!(shard = %chosen, %error, "cannot store records of the message log, will retry");
            // Only the same shard recognizes a repetition.
            again = error.is_uncertain().then_some(chosen).or(shard);
        }
        if let Command::Record(records) = command {
            records.into_iter().for_each(|record| self.recorder().record(again, record));
        }
        false
    }

    /// A shard that this node leads, or else one that has a leader, or else any.
    fn nearest(&self) -> Option<ShardId> {
        let distance = |shard: &ShardId| match self.group(*shard) {
            Ok(group) if group.is_leader() => 0,
            Ok(group) if group.status().leader.is_some() => 1,
            Err(_) => 2,
            Ok(_) => 3,
        };
        self.all_known().into_iter().min_by_key(distance)
    }
}
