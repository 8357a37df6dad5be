//! Gives the cluster its prefix in the bucket, and watches whether the bucket is reachable and its own.
//!
//! A marker under the prefix shows that a node's settings lead to the right bucket. A recovered cluster
//! adds a later one, which keeps its former members from deleting the packs that it needs. If they have
//! run since the recovery, it may have been a rehearsal, and only an operator can add that marker. A
//! restored cluster always needs the operator, because it may be a drill beside an original that is down.

use crate::objects::PROBE_TIMEOUT;
use crate::{ColdTier, Error, random};
use estafette_directory::{Change, ColdTierChange, ColdTierRecord, FORMAT_COLD_TIER};
use estafette_node::job::{Done, Due, JobResult, NotDue};
use estafette_node::{Channel, PeerCall};
use estafette_storage::now_ms;
use std::sync::Arc;
use std::time::Duration;

/// The interval between probes while no request fails.
const PROBE_INTERVAL: Duration = Duration::from_secs(30);
/// The time for which a fetched message stays in the cache.
const CACHE_TIME: Duration = Duration::from_secs(600);

/// Makes a node probe the bucket. The response is its problem.
const PROBE: PeerCall<ColdTierRecord, Option<String>> =
    PeerCall::new("cold-tier-probe", Channel::Entries, PROBE_TIMEOUT.saturating_mul(2));

pub(crate) fn serve(tier: &Arc<ColdTier>) {
    tier.mail.peers().serve(PROBE, tier, |tier, _, record| async move {
        tier.probe(record).await.err().map(|error| tier.named(&error))
    });
}

/// Probes the bucket, and does so at every run while it fails.
pub(crate) async fn watch(tier: Arc<ColdTier>, due: &mut Due<Option<ColdTierRecord>>) -> JobResult {
    tier.record_metrics();
    let record = tier.record();
    let starts = record.is_none()
        && tier.mail.directory().read().format() >= FORMAT_COLD_TIER
        && tier.mail.peers().control().group().is_leader();
    let is_failing = tier.objects()?.has_failed() || tier.problem.lock().is_some();
    if !due.begin(record, PROBE_INTERVAL) && !is_failing && !starts {
        return Ok(NotDue);
    }
    let store = tier.mail.store().clone();
    tokio::task::spawn_blocking(move || store.expire_cached_blobs(CACHE_TIME)).await?;
    match record {
        Some(record) => tier.probe(record).await?,
        None if starts => tier.note(tier.choose_prefix().await)?,
        None => tier.note(tier.objects()?.probe(0).await.map(drop))?,
    }
    Ok(Done)
}

/// Checks, without a server, that the bucket of `settings` has the packs of a record.
///
/// # Errors
/// [`Error::NotConfigured`], [`Error::Bucket`] or [`Error::NoMarker`].
#[crate::boxed]
pub async fn find_packs(
    settings: &crate::Settings,
    net: &estafette_egress::Net,
    record: ColdTierRecord,
) -> Result<(), Error> {
    let objects = crate::objects::Objects::new(settings, net)?.ok_or(Error::NotConfigured)?;
    objects.probe(record.id).await?.map(drop).ok_or(Error::NoMarker)
}

impl ColdTier {
    async fn choose_prefix(&self) -> Result<(), Error> {
        self.mail.peers().directory_barrier().await?;
        if self.record().is_none() {
            let id = random()?;
            let owner_ms = now_ms();
            self.objects()?.put_marker(id, owner_ms).await?;
            self.mail.peers().system_change(Change::ColdTier(ColdTierChange::Init { id, owner_ms })).await?;
        }
        Ok(())
    }

    /// Writes this cluster's marker, by which an operator confirms that an emptied bucket is the right one.
    ///
    /// # Errors
    /// [`Error::NotConfigured`], [`Error::NotStarted`], [`Error::Bucket`], or another cluster has the packs.
    #[crate::boxed]
    pub async fn write_marker(&self) -> Result<(), Error> {
        let record = self.record().ok_or(Error::NotStarted)?;
        match self.probe(record).await {
            Err(Error::NoMarker) if record.borrowed_ms.is_some() => return Err(Error::Borrowed),
            Err(Error::NoMarker) => self.require_original(record).await?,
            result => return result,
        }
        self.objects()?.put_marker(record.id, record.owner_ms).await
    }

    /// Makes this cluster's marker the newest, if the present owner has stopped.
    pub(crate) async fn replace_owner(&self, record: ColdTierRecord) -> Result<(), Error> {
        let objects = self.objects()?;
        // Without any marker, a copy must first replace its original, and can then write one.
        if objects.probe(record.id).await?.is_none_or(|newest| newest == record.owner_ms) {
            return Ok(());
        }
        // Only the nodes of the owner write heartbeats.
        objects.all_heartbeats(record.id).await?.into_iter().try_for_each(|one| self.require_silent(one))?;
        tracing::warn!("this cluster replaces the owner of the cold tier");
        objects.put_marker(record.id, record.owner_ms).await?;
        objects.delete_markers_after(record.id, record.owner_ms).await
    }

    /// Adds the marker of a recovered cluster, whose `owner_ms` is the time of the recovery.
    async fn supersede(&self, record: ColdTierRecord) -> Result<(), Error> {
        if tokio::time::Instant::now() < self.startup_end() {
            return Err(Error::JustRecovered);
        }
        if self.objects()?.all_heartbeats(record.id).await?.iter().any(|time_ms| *time_ms > record.owner_ms) {
            return Err(Error::FormerCluster);
        }
        self.objects()?.put_marker(record.id, record.owner_ms).await
    }

    /// Fails if the latest probe has failed.
    pub(crate) fn require_no_problem(&self) -> Result<(), Error> {
        if self.problem.lock().is_some() { Err(Error::Down) } else { Ok(()) }
    }

    pub(crate) fn named(&self, error: &Error) -> String {
        format!("node {}: {error}", self.mail.peers().id())
    }

    pub(crate) fn note(&self, result: Result<(), Error>) -> Result<(), Error> {
        *self.problem.lock() = result.as_ref().err().map(Error::to_string);
        metrics::gauge!("estafette_cold_store_up").set(u8::from(result.is_ok()));
        result
    }

    /// Succeeds if this node reaches the bucket, and the packs there are this cluster's or borrowed.
    pub(crate) async fn probe(&self, record: ColdTierRecord) -> Result<(), Error> {
        let objects = self.objects()?;
        let check = async {
            let newest = objects.probe(record.id).await?.ok_or(Error::NoMarker)?;
            if record.borrowed_ms.is_some() {
                return Ok(());
            }
            if newest > record.owner_ms {
                return Err(Error::Superseded);
            }
            // A copy on which a recovery is rehearsed must not supersede its original.
            self.require_original(record).await?;
            if newest < record.owner_ms {
                self.supersede(record).await?;
            }
            Ok(())
        };
        self.note(check.await)
    }

    /// Fails if a node that responds could not read the mail that moves now.
    pub(crate) async fn probe_others(&self, record: ColdTierRecord) -> Result<(), Error> {
        self.ask_others(PROBE, record).await
    }

    /// Whether all other nodes may use the packs. No other cluster can then have had a quorum.
    pub(crate) async fn others_are_originals(&self, record: ColdTierRecord) -> bool {
        let peers = self.mail.peers();
        let mut others = self.mail.peers().members();
        others.retain(|node| *node != peers.id());
        let (problems, silent) = peers.call_all(PROBE, others, &record).await;
        silent.is_empty() && !problems.is_empty() && problems.iter().all(Option::is_none)
    }

    /// Fails with the first problem that another node reports.
    pub(crate) async fn ask_others(
        &self,
        call: PeerCall<ColdTierRecord, Option<String>>,
        record: ColdTierRecord,
    ) -> Result<(), Error> {
        let peers = self.mail.peers();
        let mut others = self.mail.peers().members();
        others.retain(|node| *node != peers.id() && peers.reaches(*node));
        let (problems, _) = peers.call_all(call, others, &record).await;
        problems.into_iter().flatten().next().map_or(Ok(()), |problem| Err(Error::Peer(problem)))
    }
}
