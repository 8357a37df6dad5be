//! Keeps a copy of a data directory, such as a cloned virtual machine, from changing the original's packs.
//!
//! A copy has the cluster's marker, and would take every newer pack for unused. Each node therefore
//! writes the time to its data directory and to the bucket. A copy finds a later time in the bucket.
//!
//! Invariants:
//! - A time is durable in the data directory before it is sent to the bucket.
//! - A running original writes a heartbeat before a started copy writes one, deletes a pack that the
//!   original uses, or supersedes it.
//! - A cluster deletes no pack while one of its running nodes is a copy.

use crate::objects::{Heartbeat, PROBE_TIMEOUT};
use crate::{ColdTier, Error, millis, random};
use estafette_directory::{Change, ColdTierChange, ColdTierRecord};
use estafette_node::job::{Done, JobResult, NotDue};
use estafette_node::{Channel, PeerCall};
use estafette_storage::now_ms;
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep_until};

/// The file in the store's folder that has the time of the last heartbeat in ms, a space, and its ID.
const FILE: &str = "cold-heartbeat";
const INTERVAL_MAX: Duration = Duration::from_secs(30);
/// An original counts as stopped after so many intervals without a heartbeat.
const SILENT_INTERVALS: u32 = 2;

/// Asks a node whether it is a copy. The response says so in words.
const CHECK: PeerCall<ColdTierRecord, Option<String>> =
    PeerCall::new("cold-tier-check-copy", Channel::Entries, PROBE_TIMEOUT);
/// Makes a node replace its original, if it is a copy. The response is the failure.
const TAKE_OVER: PeerCall<ColdTierRecord, Option<String>> =
    PeerCall::new("cold-tier-take-over", Channel::Entries, PROBE_TIMEOUT.saturating_mul(2));

/// The content of [`FILE`].
#[derive(Clone, Copy)]
struct LastHeartbeat {
    time_ms: u64,
    id: u64,
}

impl LastHeartbeat {
    fn parse(text: &str, default_id: u64) -> Option<LastHeartbeat> {
        let mut numbers = text.split(' ').map(|number| number.parse().ok());
        Some(LastHeartbeat { time_ms: numbers.next()??, id: numbers.next().unwrap_or(Some(default_id))? })
    }
}

pub(crate) fn serve(tier: &Arc<ColdTier>) {
    tier.mail.peers().serve(CHECK, tier, |tier, _, record| async move {
        let error = tier.require_original(record).await.err();
        error.filter(|error| matches!(error, Error::Copied)).map(|error| tier.named(&error))
    });
    tier.mail.peers().serve(TAKE_OVER, tier, |tier, _, record| async move {
        tier.replace_original(record).await.err().map(|error| tier.named(&error))
    });
}

/// Writes a heartbeat, unless the node has just started or must change nothing in the bucket.
pub(crate) async fn run(tier: Arc<ColdTier>, runs: &mut u32) -> JobResult {
    *runs = runs.saturating_add(1);
    let owned = tier.record().filter(|record| record.borrowed_ms.is_none());
    let Some(record) = owned.filter(|_| *runs >= SILENT_INTERVALS) else { return Ok(NotDue) };
    let has_problem = tier.problem.lock().is_some();
    match tier.require_original(record).await {
        // A node that starts from an old copy of its disk catches up with its cluster.
        Err(Error::Copied) if tier.others_are_originals(record).await => {
            tier.replace_original(record).await?
        }
        Err(Error::Copied) => tier.note(Err(Error::Copied))?,
        // The probe reports it.
        _ if has_problem => return Ok(NotDue),
        Ok(()) => tier.beat(record, 0).await?,
        Err(error) => return Err(error.into()),
    }
    Ok(Done)
}

impl ColdTier {
    pub(crate) fn heartbeat_interval(&self) -> Duration {
        INTERVAL_MAX.min(self.mail.store().gc_grace() / (2 * SILENT_INTERVALS))
    }

    /// The time by which every node that started its jobs before this one has written a heartbeat.
    pub(crate) fn startup_end(&self) -> Instant {
        let started = self.started.lock().unwrap_or_else(Instant::now);
        started + self.heartbeat_interval() * (SILENT_INTERVALS + 1)
    }

    /// Fails if the writer of a heartbeat may still be running.
    pub(crate) fn require_silent(&self, heartbeat_ms: u64) -> Result<(), Error> {
        let is_recent =
            now_ms().abs_diff(heartbeat_ms) < millis(self.heartbeat_interval() * SILENT_INTERVALS);
        if is_recent { Err(Error::OriginalRuns) } else { Ok(()) }
    }

    /// Returns `None` on a new or rebuilt node, and if the file is damaged.
    async fn last_heartbeat(&self) -> Result<Option<LastHeartbeat>, Error> {
        let path = self.mail.store().dir().join(FILE);
        let node = self.mail.peers().id();
        let read = move || match std::fs::read(&path) {
            Ok(bytes) => Ok(LastHeartbeat::parse(&String::from_utf8_lossy(&bytes), node.0)),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(source) => Err(estafette_node::Error::File { path, source }.into()),
        };
        spawn_blocking(read).await.map_err(|_| Error::Interrupted)?
    }

    /// Returns the time of the original's last heartbeat, if this node is a copy.
    async fn original(&self, record: ColdTierRecord) -> Result<Option<u64>, Error> {
        let objects = self.objects()?;
        let cluster = record.id;
        let in_bucket = match self.last_heartbeat().await? {
            Some(LastHeartbeat { id, .. }) => objects.get_heartbeat(Heartbeat { cluster, id }).await?,
            // Only peers can have filled an emptied store, and they know whether they are copies.
            None if self.mail.peers().members().len() > 1 => return Ok(None),
            None => objects.all_heartbeats(cluster).await?.into_iter().max(),
        };
        // The file is read again, so that a concurrent heartbeat of this process does not count.
        let own = self.last_heartbeat().await?.map(|last| last.time_ms);
        Ok(in_bucket.filter(|_| in_bucket > own))
    }

    /// Fails if another process has run as this node since this data directory last did.
    pub(crate) async fn require_original(&self, record: ColdTierRecord) -> Result<(), Error> {
        self.original(record).await?.map_or(Ok(()), |_| Err(Error::Copied))
    }

    /// Fails unless this node may delete packs. The original of a single node may have been down.
    pub(crate) async fn require_owner(&self, record: ColdTierRecord) -> Result<(), Error> {
        match self.probe(record).await {
            Err(Error::JustRecovered) => {
                sleep_until(self.startup_end()).await;
                self.probe(record).await?;
            }
            result => result?,
        }
        if record.borrowed_ms.is_some() {
            return Err(Error::Borrowed);
        }
        self.ask_others(CHECK, record).await
    }

    /// Writes a heartbeat that is later than the last one of this data directory, and than `after_ms`.
    async fn beat(&self, record: ColdTierRecord, after_ms: u64) -> Result<(), Error> {
        let _beating = self.beating.lock().await;
        let last = self.last_heartbeat().await?;
        let id = last.map_or_else(random, |last| Ok(last.id))?;
        let last_ms = last.map_or(0, |last| last.time_ms).max(after_ms);
        let time_ms = now_ms().max(last_ms.saturating_add(1));
        let path = self.mail.store().dir().join(FILE);
        let write = move || estafette_node::write_private(&path, format!("{time_ms} {id}").as_bytes());
        spawn_blocking(write).await.map_err(|_| Error::Interrupted)??;
        self.objects()?.put_heartbeat(Heartbeat { cluster: record.id, id }, time_ms).await
    }

    async fn replace_original(&self, record: ColdTierRecord) -> Result<(), Error> {
        let Some(original_ms) = self.original(record).await? else { return Ok(()) };
        self.require_silent(original_ms)?;
        if self.last_heartbeat().await?.is_none() {
            // The original's ID is unknown, so every earlier writer must find a later time than its own.
            self.objects()?
                .put_all_heartbeats(record.id, now_ms().max(original_ms.saturating_add(1)))
                .await?;
        }
        tracing::warn!("this copy of the data directory replaces the original in the cold tier");
        self.beat(record, original_ms).await?;
        self.probe(record).await
    }

    /// Lets the running nodes that are copies replace their originals, and this cluster replace the other
    /// side of a recovery or a restore. Passes then delete the packs that only those know.
    ///
    /// # Errors
    /// [`Error::OriginalRuns`], [`Error::NotStarted`], [`Error::Bucket`], or [`Error::Peer`] with one of them.
    #[crate::boxed]
    pub async fn take_over(&self) -> Result<(), Error> {
        let mut record = self.record().ok_or(Error::NotStarted)?;
        self.replace_owner(record).await?;
        if record.borrowed_ms.take().is_some() {
            self.mail.peers().system_change(Change::ColdTier(ColdTierChange::TakeOver)).await?;
        }
        self.replace_original(record).await?;
        self.ask_others(TAKE_OVER, record).await
    }
}
