//! The record of the cold tier: the cluster's prefix in the bucket, and the operator's requests.
//!
//! Invariant: two clusters never own the same prefix. A restored cluster forgets the record or borrows the
//! prefix, a recovered one claims it with a later time, and no image contains the record.

use super::ClusterOptions;
use crate::decide::Draft;
use crate::store::tables::{Directory, Record};
use crate::{Error, Refusal, Reply, Rows};
use estafette_record::{Decode, Encode};

/// The state of the cold tier that all shards share.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ColdTierRecord {
    /// A random ID, which is part of the name of every object of this cluster.
    #[n(0)] pub id: u64,
    /// The time in the name of this cluster's owner marker, in milliseconds since the Unix epoch.
    #[n(1)] pub owner_ms: u64,
    /// Whether all mail is to be brought back and kept on the nodes.
    #[n(2)] pub is_recalled: bool,
    /// The number of the latest request for a pass. The first is 1.
    #[n(3)] pub request: u64,
    /// The log time of the latest request to verify all packs, in milliseconds since the Unix epoch, or 0.
    #[n(4)] pub verify_ms: u64,
    /// The time since which a restored cluster has read the packs of the one that was backed up, in
    /// milliseconds since the Unix epoch. It changes nothing in the bucket until an operator takes it over.
    #[n(5)] pub borrowed_ms: Option<u64>,
}

/// The argument of [`crate::Change::ColdTier`]. All other changes are refused before `Init`.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ColdTierChange {
    /// Creates the record, unless it exists. Only the system may, after it has written the owner marker.
    #[n(0)] Init {
        /// See [`ColdTierRecord::id`].
        #[n(0)] id: u64,
        /// See [`ColdTierRecord::owner_ms`].
        #[n(1)] owner_ms: u64,
    },
    /// Requests a pass over every shard.
    #[n(1)] Run {
        /// Whether the pass reads and verifies every pack.
        #[n(0)] verify: bool,
    },
    /// Stops moving mail, and requests a pass that brings all of it back.
    #[n(2)] Recall,
    /// Ends a recall, and requests a pass.
    #[n(3)] Resume,
    /// Makes a borrowed prefix this cluster's own, and requests a pass.
    #[n(4)] TakeOver,
}

impl ColdTierChange {
    pub(crate) fn code(self) -> &'static str {
        match self {
            ColdTierChange::Init { .. } => "cold-tier.init",
            ColdTierChange::Run { .. } => "cold-tier.run",
            ColdTierChange::Recall => "cold-tier.recall",
            ColdTierChange::Resume => "cold-tier.resume",
            ColdTierChange::TakeOver => "cold-tier.take-over",
        }
    }
}

impl Directory {
    /// The record of the cold tier; `None` until the cluster has first reached a bucket.
    pub fn cold_tier(&self) -> Option<ColdTierRecord> {
        self.options.cold_tier
    }

    /// Removes and returns the record of a restored directory, outside any log. The cluster that was
    /// backed up may still use its prefix.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn forget_cold_tier(&mut self, rows: &mut impl Rows) -> Result<Option<ColdTierRecord>, Error> {
        let Some(record) = self.cold_tier() else { return Ok(None) };
        self.put(self.options_with(None), rows)?;
        Ok(Some(record))
    }

    /// Raises the time of the owner marker of a recovered directory, outside any log. The rest of the
    /// former cluster stops writing to the bucket once it sees that marker.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn claim_cold_tier(&mut self, now_ms: u64, rows: &mut impl Rows) -> Result<(), Error> {
        let Some(record) = self.cold_tier() else { return Ok(()) };
        let owner_ms = now_ms.max(record.owner_ms.saturating_add(1));
        self.put(self.options_with(Some(ColdTierRecord { owner_ms, ..record })), rows)
    }

    /// Lets a restored directory read the packs without owning them, and requests their verification. It
    /// works outside any log.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn borrow_cold_tier(&mut self, now_ms: u64, rows: &mut impl Rows) -> Result<(), Error> {
        self.claim_cold_tier(now_ms, rows)?;
        let Some(record) = self.cold_tier() else { return Ok(()) };
        let record = ColdTierRecord { verify_ms: now_ms, borrowed_ms: Some(now_ms), ..record };
        self.put(self.options_with(Some(record)), rows)
    }

    fn options_with(&self, cold_tier: Option<ColdTierRecord>) -> Record {
        Record::Options(ClusterOptions { cold_tier, ..self.options.clone() })
    }
}

impl Draft<'_> {
    pub(crate) fn change_cold_tier(&mut self, change: ColdTierChange) -> Result<Reply, Refusal> {
        let mut record = match (change, self.directory.cold_tier()) {
            (ColdTierChange::Init { .. }, Some(_)) => return Ok(Reply::Done),
            (ColdTierChange::Init { id, owner_ms }, None) => ColdTierRecord {
                id,
                owner_ms,
                is_recalled: false,
                request: 0,
                verify_ms: 0,
                borrowed_ms: None,
            },
            (_, None) => return Err(Refusal::NotAllowed),
            (ColdTierChange::Run { verify: false }, Some(old)) => old,
            (ColdTierChange::Run { verify: true }, Some(old)) => {
                ColdTierRecord { verify_ms: self.time_ms, ..old }
            }
            (ColdTierChange::Recall, Some(old)) => ColdTierRecord { is_recalled: true, ..old },
            (ColdTierChange::Resume, Some(old)) => ColdTierRecord { is_recalled: false, ..old },
            (ColdTierChange::TakeOver, Some(old)) => ColdTierRecord { borrowed_ms: None, ..old },
        };
        record.request = record.request.saturating_add(1);
        self.put(self.directory.options_with(Some(record)));
        Ok(Reply::Done)
    }
}
